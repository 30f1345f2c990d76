// The part of a member's transport that speaks HTTP/2: it turns accepted sockets into
// ServerStreams. GrpcServer and Http2Server implement it.
#ifndef TENURE_TRANSPORT_STREAMS_STREAM_SERVER_H_
#define TENURE_TRANSPORT_STREAMS_STREAM_SERVER_H_

#include <memory>

#include "absl/status/status.h"
#include "transport/net/acceptor.h"
#include "transport/streams/server_stream.h"
#include "transport/streams/stream_loop.h"

namespace tenure::net {

class StreamServer {
 public:
  virtual ~StreamServer() = default;

  // The loop, which the server owns.
  virtual StreamLoop& loop() = 0;
  // Called when the member has its certificate, and not on the loop. It is called again if the
  // transport's start fails and is retried. An error if the server cannot serve.
  virtual absl::Status Start() = 0;
  // From now on, `owner` gets the incoming streams. Called once, on the loop. Both arguments stay
  // valid until the loop has stopped.
  virtual void Serve(Acceptor* acceptor, ServerStream::Owner* owner) = 0;
  // Takes ownership of an accepted socket. Called on the acceptor's thread.
  virtual void HandOver(int socket, std::shared_ptr<Connection> connection) = 0;
  // Called once after the acceptor has stopped, and not on the loop.
  virtual void Stop() {}
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_STREAMS_STREAM_SERVER_H_
