#include "transport/http2/http2_connection.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <utility>

namespace tenure::net {
namespace {

// One write takes about this much from the session. The rest stays in the streams' queues, where
// it counts toward their limits.
constexpr std::size_t kWriteBytes = 64 << 10;
// An idle connection keeps at most this much memory in each buffer.
constexpr std::size_t kIdleBufferBytesMax = 16 << 10;
constexpr std::uint32_t kEndEvents = EPOLLRDHUP | EPOLLHUP | EPOLLERR;

void ReleaseIfLarge(std::string& buffer) {
  if (buffer.capacity() > kIdleBufferBytesMax) buffer.shrink_to_fit();
}

}  // namespace

Http2Connection::Http2Connection(EpollLoop* loop, OnCall on_call)
    : loop_(loop),
      on_call_(std::move(on_call)),
      session_(on_call_ == nullptr ? Http2Session::Role::kClient : Http2Session::Role::kServer) {}

void Http2Connection::Start(Descriptor socket, std::unique_ptr<TlsChannel> tls) {
  self_ = shared_from_this();
  socket_ = std::move(socket);
  tls_ = std::move(tls);
  loop_->Add(this);
  events_ = EPOLLIN | EPOLLRDHUP;
  absl::Status started = loop_->Watch(socket_.get(), events_, this);
  if (started.ok() && tls_ != nullptr) started = Receive("");  // begins the handshake
  if (!started.ok()) return Close(started);
  Flush();
}

void Http2Connection::Close(const absl::Status& why) {
  session_.EndAll(why);
  DispatchSoon();
  if (self_ == nullptr) return;
  loop_->Unwatch(socket_.get(), this);
  if (tls_ != nullptr && unsent_.empty()) {
    tls_->SayGoodbye(&unsent_);
    Write();
  }
  // Ends the connection even if the acceptor or a forked child has a duplicate of the socket.
  shutdown(socket_.get(), SHUT_RDWR);
  socket_.Close();
  loop_->Remove(this);
  self_ = nullptr;  // DispatchSoon keeps this object alive
}

void Http2Connection::SetUserTimeout(absl::Duration time) {
  // The kernel takes an int, which holds 24 days.
  const auto ms = static_cast<int>(absl::ToInt64Milliseconds(std::min(time, absl::Hours(24 * 24))));
  if (socket_.open()) setsockopt(socket_.get(), IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof(ms));
}

absl::Status Http2Connection::NoteSocketError() {
  timed_out_ |= errno == ETIMEDOUT;
  return absl::UnavailableError(std::strerror(errno));
}

// ---- Receiving

void Http2Connection::OnReady(std::uint32_t events) {
  if ((events & EPOLLOUT) != 0) Flush();
  if (!socket_.open() || (events & (EPOLLIN | kEndEvents)) == 0) return;
  // The kernel's buffer bounds what can arrive before an end, so a pause does not hold that back.
  if ((events & kEndEvents) != 0 || !AllCallsPaused()) return Read();
  reading_ = false;
  UpdateEvents();
}

// Reads only once, so that a fast sender cannot keep the loop from the other connections.
void Http2Connection::Read() {
  const absl::Span<char> buffer = loop_->read_buffer();
  const ssize_t size = recv(socket_.get(), buffer.data(), buffer.size(), 0);
  if (size < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (size <= 0) {
    write_error_.Update(size == 0 ? absl::UnavailableError("closed the connection")
                                  : NoteSocketError());
    return Close(write_error_);
  }
  bytes_received_ += static_cast<std::uint64_t>(size);
  if (const absl::Status status = Receive({buffer.data(), static_cast<std::size_t>(size)});
      !status.ok()) {
    if (!session_.status().ok()) Collect();
    Write();  // a GOAWAY or a TLS alert, if the socket has room
    return Close(status);
  }
  Dispatch();
}

absl::Status Http2Connection::Receive(absl::string_view bytes) {
  const auto to_session = [this](absl::string_view plain) {
    return session_.Receive(plain, ReadMonotonicClocks);
  };
  if (tls_ == nullptr) return to_session(bytes);
  return tls_->Decrypt(bytes, loop_->decrypt_buffer(), to_session, &unsent_);
}

void Http2Connection::DispatchSoon() {
  if (std::exchange(dispatch_pending_, true)) return;
  loop_->Post([self = shared_from_this()] {
    self->dispatch_pending_ = false;
    self->Dispatch();
  });
}

void Http2Connection::Dispatch() {
  // No listener adds or removes a call of this connection.
  for (const std::shared_ptr<Http2Call>& call : session_.calls()) {
    if (std::exchange(call->is_new, false)) on_call_(shared_from_this(), call);
    if (call->listener != nullptr) call->listener->OnInput();
  }
  session_.RemoveClosed();
  reading_ = reading_ || !AllCallsPaused();
  if (session_.wants_write() || has_unsent() || !session_.status().ok()) return Flush();
  UpdateEvents();
}

bool Http2Connection::AllCallsPaused() const {
  const auto& calls = session_.calls();
  return !calls.empty() && std::ranges::all_of(calls, [](const auto& call) {
    return call->listener != nullptr && call->listener->IsPaused();
  });
}

// ---- Sending

void Http2Connection::Flush() {
  if (!socket_.open()) return;
  for (bool more = true; more;) {
    const bool was_behind = unsent_.size() >= kWriteBytes;
    if (!was_behind) Collect();
    const bool full = was_behind || unsent_.size() >= kWriteBytes;
    more = Write() && full;
  }
  ReleaseIfLarge(plain_);
  if (unsent_.empty()) ReleaseIfLarge(unsent_);
  if (const absl::Status status = session_.status(); !status.ok()) return Close(status);
  const auto& calls = session_.calls();
  if (std::ranges::any_of(calls, [](const auto& call) { return call->closed; })) DispatchSoon();
  UpdateEvents();
}

void Http2Connection::Collect() {
  if (tls_ == nullptr) return session_.Collect(&unsent_, kWriteBytes);
  if (!tls_->established()) return;
  session_.Collect(&plain_, kWriteBytes);
  if (plain_.empty()) return;
  const absl::Status encrypted = tls_->Encrypt(plain_, &unsent_);
  plain_.clear();
  if (!encrypted.ok()) StopWriting(encrypted);
}

bool Http2Connection::Write() {
  if (unsent_.empty() || !write_error_.ok()) {
    unsent_.clear();
    return false;
  }
  // On a socket that is still connecting, send() fails with EAGAIN or with the connection's error.
  const ssize_t size = send(socket_.get(), unsent_.data(), unsent_.size(), MSG_NOSIGNAL);
  if (size >= 0) {
    unsent_.erase(0, static_cast<std::size_t>(size));
    return unsent_.empty();
  }
  if (errno != EAGAIN && errno != EINTR) StopWriting(NoteSocketError());
  return false;
}

// The shutdown makes epoll report the socket, whatever the error was. Read then closes it.
void Http2Connection::StopWriting(const absl::Status& why) {
  write_error_.Update(why);
  unsent_.clear();
  shutdown(socket_.get(), SHUT_RDWR);
}

void Http2Connection::UpdateEvents() {
  std::uint32_t events = EPOLLRDHUP;
  if (reading_) events |= EPOLLIN;
  if (has_unsent()) events |= EPOLLOUT;
  if (socket_.open() && std::exchange(events_, events) != events)
    loop_->ChangeEvents(socket_.get(), events, this);
}

}  // namespace tenure::net
