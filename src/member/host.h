// The interface through which a member's parts (Gate, Members, Requests and others) act on the
// Actor that owns them. Each part owns its own state.
#ifndef TENURE_MEMBER_HOST_H_
#define TENURE_MEMBER_HOST_H_

#include <optional>

#include "absl/status/status.h"
#include "member/bootstrap/hellos.h"
#include "member/member_view.h"
#include "raft/core.h"
#include "tenure/transport.h"

namespace tenure::member {

class Host : public MemberView {
 public:
  // Both request a turn. During a turn, Schedule() does nothing and ScheduleNext() requests the
  // next turn.
  virtual void Schedule() = 0;
  virtual void ScheduleNext() = 0;
  virtual void Send(const MemberId& to, PeerBody body) = 0;
  virtual Hellos& hellos() = 0;
  // Step() passes the event to the Raft core and carries out the output.
  struct StepResult {
    std::optional<raft::Output::Proposed> proposed;
    absl::Status refused;
  };
  virtual StepResult Step(raft::Event event) = 0;
  // Starts a leadership transfer to `target`. If `target` is empty, picks the voter that lags
  // least.
  virtual absl::Status BeginTransfer(const MemberId& target) = 0;

 protected:
  ~Host() = default;
};

using Part = PartOf<Host>;

}  // namespace tenure::member

#endif  // TENURE_MEMBER_HOST_H_
