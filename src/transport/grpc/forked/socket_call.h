// A call of a gRPC method without gRPC's library. The call has its own socket and thread.
#ifndef TENURE_TRANSPORT_GRPC_FORKED_SOCKET_CALL_H_
#define TENURE_TRANSPORT_GRPC_FORKED_SOCKET_CALL_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/types.h"
#include "transport/grpc/forked/http2_call.h"
#include "transport/grpc/forked/socket.h"
#include "transport/tls/tls.h"

namespace tenure::grpc_transport {

class SocketCall {
 public:
  struct Options {
    std::string address;  // used as :authority, for the TLS host check, and in errors
    std::string method;
    std::string hello;               // the first frame to send
    absl::Duration connect_timeout;  // the TCP connect timeout at each IP address
    // How long the server may take to answer the hello, or to acknowledge sent data.
    absl::Duration dead_after;
    // After this time without sending, the call sends an empty frame.
    absl::Duration keep_alive = absl::Seconds(3);
    std::shared_ptr<const Tls> tls;
  };
  // Both handlers run on the SocketCall's own thread. The exception: if that thread cannot start,
  // the constructor calls on_closed.
  struct Handlers {
    // The receiver must call Handled() for each frame once it has processed the frame.
    std::function<void(absl::string_view frame)> on_frame;
    std::function<void(absl::Status why)> on_closed;  // the last handler call
  };

  // Connects to the first of the IP addresses in `targets` that answers.
  SocketCall(std::vector<std::string> targets, Options options, Handlers handlers);
  // Ends the call. No handler is called any more.
  ~SocketCall();
  SocketCall(const SocketCall&) = delete;
  SocketCall& operator=(const SocketCall&) = delete;

  // Queues a frame. Frames are held back until the server has answered the hello.
  void Send(std::string frame);
  // Reports that a received frame of this size was processed. The call stops reading from the
  // socket while too many received bytes await this report.
  void Handled(std::size_t bytes);
  // The number of bytes read so far, including those of an incomplete frame.
  std::uint64_t bytes_received() const { return bytes_received_.load(std::memory_order_relaxed); }

 private:
  void Run();
  absl::Status Attempt(const std::string& target);
  absl::Status RunCall(Socket& socket);
  // Writes and reads once. True if any bytes were transferred.
  absl::StatusOr<bool> Exchange(Socket& socket, Http2Call& call);
  absl::StatusOr<std::size_t> Read(Socket& socket, Http2Call& call);
  void OnFrame(absl::string_view frame);
  // Moves the frames that Send has queued to `frames`, but only once the server has answered the
  // hello. False if the destructor has asked the thread to end.
  bool PopFrames(std::vector<std::string>* frames);
  bool MayRead();
  // Waits for `events` on the socket, or for Wake. False on a timeout.
  bool Wait(const Socket& socket, short events, Instant until) const;
  void Wake() const;

  const std::vector<std::string> targets_;
  const Options options_;
  const Handlers handlers_;
  const int wake_;  // an eventfd, which Wake() writes to interrupt Wait()
  std::atomic<std::uint64_t> bytes_received_{0};

  std::mutex mutex_;
  std::vector<std::string> frames_;
  bool ending_ = false;
  bool answered_ = false;
  std::size_t unhandled_bytes_ = 0;  // bytes of received frames that await Handled()

  std::thread thread_;  // declared last, because it uses the other fields
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_GRPC_FORKED_SOCKET_CALL_H_
