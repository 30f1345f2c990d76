#include "transport/grpc/forked/socket_call.h"

#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/require.h"
#include "base/start_thread.h"
#include "tenure/loop.h"
#include "transport/net/resolver.h"

namespace tenure::grpc_transport {
namespace {

constexpr std::size_t kUnhandledBytesMax = 4 << 20;

}  // namespace

SocketCall::SocketCall(std::vector<std::string> targets, Options options, Handlers handlers)
    : targets_(std::move(targets)),
      options_(std::move(options)),
      handlers_(std::move(handlers)),
      wake_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  const absl::Status started = StartThread(&thread_, [this] { Run(); });
  if (!started.ok()) {
    handlers_.on_closed(
        absl::UnavailableError(absl::StrCat(options_.address, ": ", started.message())));
  }
}

SocketCall::~SocketCall() {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    ending_ = true;
  }
  Wake();
  if (thread_.joinable()) thread_.join();
  close(wake_);
}

void SocketCall::Send(std::string frame) {
  const std::lock_guard<std::mutex> lock(mutex_);
  frames_.push_back(std::move(frame));
  if (answered_) Wake();
}

void SocketCall::Handled(std::size_t bytes) {
  const std::lock_guard<std::mutex> lock(mutex_);
  const bool was_full = unhandled_bytes_ > kUnhandledBytesMax;
  Require(unhandled_bytes_ >= bytes, "only received bytes are handled");
  unhandled_bytes_ -= bytes;
  if (was_full && unhandled_bytes_ <= kUnhandledBytesMax) Wake();
}

void SocketCall::Wake() const {
  const std::uint64_t one = 1;
  static_cast<void>(write(wake_, &one, sizeof(one)));
}

// ---- On the call's thread

void SocketCall::Run() {
  // Blocks the application's signals on this thread, and the SIGPIPE of a broken connection.
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, nullptr);
  absl::Status why;
  for (const std::string& target : targets_) {
    const absl::Status ended = Attempt(target);
    const std::lock_guard<std::mutex> lock(mutex_);
    if (ending_) return;
    // Keeps a kPermissionDenied from an earlier IP address, unless the server at this address has
    // answered. The refusal is a more useful error than a later timeout.
    if (answered_ || !absl::IsPermissionDenied(why)) why = ended;
    if (answered_) break;
  }
  handlers_.on_closed(
      absl::Status(why.code(), absl::StrCat(options_.address, ": ", why.message())));
}

absl::Status SocketCall::Attempt(const std::string& target) {
  const absl::StatusOr<std::unique_ptr<Socket>> socket =
      Socket::Connect(target, options_.tls, HostOf(options_.address));
  if (!socket.ok()) return socket.status();
  if (!Wait(**socket, POLLOUT, ReadMonotonicClocks() + options_.connect_timeout)) {
    return absl::UnavailableError("no answer");
  }
  if (absl::Status connected = (*socket)->Connected(); !connected.ok()) return connected;
  (*socket)->SetUserTimeout(options_.dead_after);
  return RunCall(**socket);
}

absl::Status SocketCall::RunCall(Socket& socket) {
  Http2Call call(options_.method, options_.address, options_.tls != nullptr,
                 [this](absl::string_view frame) { OnFrame(frame); });
  call.Send(options_.hello);
  Instant last_sent = ReadMonotonicClocks();
  std::vector<std::string> frames;
  while (PopFrames(&frames)) {
    const Instant now = ReadMonotonicClocks();
    if (absl::Status current = socket.Recheck(now); !current.ok()) return current;
    const Instant silent_until =
        last_sent + (answered_ ? options_.keep_alive : options_.dead_after);
    if (frames.empty() && now.Reached(silent_until)) {
      if (!answered_) return absl::UnavailableError("no answer");
      frames.emplace_back();  // an empty frame, as a keep-alive
    }
    if (!frames.empty()) last_sent = now;
    for (const std::string& frame : std::exchange(frames, {})) call.Send(frame);
    const absl::StatusOr<bool> moved = Exchange(socket, call);
    if (!moved.ok()) return moved.status();
    if (*moved) continue;
    const int events = (socket.full() ? POLLOUT : 0) | (MayRead() ? POLLIN : 0);
    Wait(socket, static_cast<short>(events), silent_until);
  }
  return absl::CancelledError("closed");
}

absl::StatusOr<bool> SocketCall::Exchange(Socket& socket, Http2Call& call) {
  const absl::StatusOr<std::size_t> written = socket.Write(call.outgoing());
  if (written.ok()) call.Written(*written);
  if (absl::IsPermissionDenied(written.status()))
    // A TLS refusal already gives the reason, so there is no need to read on.
    return written.status();
  const absl::StatusOr<std::size_t> read = MayRead() ? Read(socket, call) : 0;
  if (!read.ok()) return read.status();
  // A failed write is reported only once nothing is left to read, because the server's final status
  // explains more than the errno.
  if (!written.ok() && *read == 0) return written.status();
  return *read > 0 || *written > 0;
}

absl::StatusOr<std::size_t> SocketCall::Read(Socket& socket, Http2Call& call) {
  std::array<char, 64 << 10> bytes;
  absl::StatusOr<std::size_t> read = socket.Read(bytes.data(), bytes.size());
  if (!read.ok()) return read;
  bytes_received_.fetch_add(*read, std::memory_order_relaxed);
  const absl::Status open = call.Receive({bytes.data(), *read});
  return open.ok() ? read : open;
}

bool SocketCall::MayRead() {
  const std::lock_guard<std::mutex> lock(mutex_);
  return unhandled_bytes_ <= kUnhandledBytesMax;
}

void SocketCall::OnFrame(absl::string_view frame) {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    answered_ = true;
    unhandled_bytes_ += frame.size();
  }
  handlers_.on_frame(frame);
}

bool SocketCall::PopFrames(std::vector<std::string>* frames) {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (answered_) frames->swap(frames_);
  return !ending_;
}

bool SocketCall::Wait(const Socket& socket, short events, Instant until) const {
  const std::int64_t left_ns = until.LeaderElapsedNs(ReadMonotonicClocks());
  // Omits the socket if no event is wanted, because poll would keep reporting a hang-up.
  const int descriptor = events == 0 ? -1 : socket.descriptor();
  std::array<pollfd, 2> polled = {{{descriptor, events, 0}, {wake_, POLLIN, 0}}};
  const int ready =
      left_ns <= 0 ? 0
                   : poll(polled.data(), polled.size(), static_cast<int>(left_ns / 1'000'000) + 1);
  std::uint64_t count = 0;
  if (polled[1].revents != 0) static_cast<void>(read(wake_, &count, sizeof(count)));
  return ready > 0;
}

}  // namespace tenure::grpc_transport
