// Answers RequestKind::kGreet: tells clients the cluster's id and its members.
#ifndef TENURE_MEMBER_REPLIES_GREETER_H_
#define TENURE_MEMBER_REPLIES_GREETER_H_

#include <cstdint>
#include <memory>

#include "member/host.h"
#include "member/replies/requesters.h"
#include "member/replies/responder.h"
#include "tenure/transport.h"

namespace tenure::member {

// On the Loop only.
class Greeter : private Part {
 public:
  Greeter(Host* host, Responder* responder) : Part(host), responder_(*responder) {}

  // Answers with the view. The answer is empty if the requester has the view already. Refuses
  // more than a few greetings a second.
  void Greet(const RequestRef& asked);
  // Call once a turn. If the members have changed, sends the view to all clients that have greeted.
  void AnnounceChanges();
  // True if the requester greeted this member while it was in another cluster, or in none. Such a
  // client has not checked the present cluster, so its commands must not run here.
  bool ExpectsAnotherCluster(RequesterRef ref);

 private:
  void SendView(const RequestRef& asked);
  void UpdateView();
  Index MembersIndex() const { return has_core() ? core().configuration_index() : 0; }

  Responder& responder_;
  std::shared_ptr<const ClusterView> view_;
  std::uint64_t view_number_ = 0;  // counts the changes of view_
  Index announced_index_ = 0;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_REPLIES_GREETER_H_
