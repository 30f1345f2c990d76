// The client's end of the in-process transport: a connection to a member, without sockets.
#ifndef TENURE_TRANSPORT_INPROCESS_H_
#define TENURE_TRANSPORT_INPROCESS_H_

#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "tenure/loop.h"
#include "tenure/transport.h"

namespace tenure {

// Receives the events of an InProcessClient. The client calls these methods on its Loop only, and
// never from inside ConnectInProcess or Send.
class InProcessClientSink {
 public:
  virtual ~InProcessClientSink() = default;
  virtual void OnConnected() = 0;
  virtual void OnMessage(ServerMessage message) = 0;
  // The last call to the sink. The member may or may not have received the unanswered requests.
  virtual void OnClosed(absl::Status why) = 0;
};

// Created, used and destroyed on its Loop. Destroying the client closes the connection without a
// call to the sink. The InProcessNetwork must outlive the client.
class InProcessClient {
 public:
  virtual ~InProcessClient() = default;
  // May be called before OnConnected.
  virtual void Send(std::vector<ClientRequest> requests) = 0;
};

// Connects a client with the address `from` to the member with the address `to`. OnConnected or
// OnClosed follows. If SetLink cuts the link between them, the connection closes when the next
// frame is sent in the cut direction.
std::unique_ptr<InProcessClient> ConnectInProcess(InProcessNetwork& network, Loop& loop,
                                                  absl::string_view from, absl::string_view to,
                                                  InProcessClientSink* sink);

}  // namespace tenure

#endif  // TENURE_TRANSPORT_INPROCESS_H_
