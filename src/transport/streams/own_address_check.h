// Notices that a member's listed address leads to another process, as after a blue-green
// deployment.
//
// The member dials that address, and greets with its own name and a random incarnation. Members of
// all releases refuse such a hello with kFailedPrecondition. If that refusal comes although this
// member has not seen the hello, another member has sent it. Any other end proves nothing, because
// NAT or a firewall can keep a member from its own address.
#ifndef TENURE_TRANSPORT_STREAMS_OWN_ADDRESS_CHECK_H_
#define TENURE_TRANSPORT_STREAMS_OWN_ADDRESS_CHECK_H_

#include <cstdint>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "protocol/conditions/cause_tracker.h"
#include "tenure/transport.h"
#include "tenure/wire.h"
#include "transport/streams/client_stream.h"
#include "transport/streams/stream_loop.h"

namespace tenure::net {

// Used on its loop only.
class OwnAddressCheck {
 public:
  OwnAddressCheck(StreamLoop* loop, Identity self, ClientStream::Options options,
                  TransportSink* sink);
  OwnAddressCheck(const OwnAddressCheck&) = delete;
  ~OwnAddressCheck();

  // Call it for each hello that arrives from a member.
  void OnHello(const wire::PeerHello& hello) { has_arrived_ |= hello.from_incarnation == nonce_; }
  // By the last dial. Empty if all is well.
  const std::vector<Condition>& warnings() const { return warnings_; }

 private:
  void DialLater();
  void Dial();
  void OnClosed(const absl::Status& why);

  StreamLoop* const loop_;
  const Identity self_;
  ClientStream::Options options_;
  TransportSink* const sink_;
  const std::uint64_t nonce_;  // not the incarnation, which a copy of the disk would have too
  std::shared_ptr<ClientStream> stream_;
  bool has_arrived_ = false;
  std::vector<Condition> warnings_;
  CauseTracker log_;
  TimerHandle timer_;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_STREAMS_OWN_ADDRESS_CHECK_H_
