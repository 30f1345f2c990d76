// The state of one gRPC call, which an Http2Session and a stream share.
#ifndef TENURE_TRANSPORT_HTTP2_HTTP2_CALL_H_
#define TENURE_TRANSPORT_HTTP2_HTTP2_CALL_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "transport/http2/grpc_protocol.h"
#include "transport/streams/frame_queue.h"

namespace tenure::net {

struct Http2Call {
  class Listener {
   public:
    // The call may have new frames, or may have ended.
    virtual void OnInput() = 0;
    // True while the listener takes no frames.
    virtual bool IsPaused() const = 0;

   protected:
    ~Listener() = default;
  };

  // ---- The stream sets these
  Listener* listener = nullptr;
  FrameQueue* outgoing = nullptr;  // null: no further frame is sent

  // ---- The session sets these, and the stream reads them
  std::string method;  // on a server
  FrameReader reader;
  std::uint64_t received_bytes = 0;  // all that `reader` has got
  // On a server: the request's headers are complete, and no stream has the call yet.
  bool is_new = false;
  bool sending = false;  // frames wait for HTTP/2's flow control or for the socket
  // Set once the other side sends no more: a server's final status, or why the call broke.
  std::optional<absl::Status> end;
  bool closed = false;  // neither side sends any more

  // ---- Only the session uses these
  std::int32_t id = 0;
  FrameWriter writer;
  std::size_t unconsumed_bytes = 0;  // received, and not yet returned to the sender's window
  bool discards = false;             // further incoming data is dropped
  bool responded = false;
  std::optional<absl::Status> final_status;  // on a server: to be sent after the current frame
  // The values of these headers.
  std::string http_method;
  std::string http_status;
  std::string content_type;
  std::string grpc_status;
  std::string grpc_message;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_HTTP2_HTTP2_CALL_H_
