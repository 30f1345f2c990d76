// Answers RequestKind::kGreet: tells clients the cluster's id and its members.
#ifndef TENURE_MEMBER_REPLIES_GREETER_H_
#define TENURE_MEMBER_REPLIES_GREETER_H_

#include <cstdint>
#include <memory>

#include "member/member_view.h"
#include "member/replies/requesters.h"
#include "member/replies/responder.h"
#include "tenure/transport.h"

namespace tenure::member {

// Use this class only on the Loop's thread.
class Greeter : private ReadingPart {
 public:
  Greeter(const MemberView* host, Responder* responder)
      : ReadingPart(host), responder_(*responder) {}

  // Answers a greeting with the ClusterView: the cluster's id, leader and members. The answer is
  // empty if the requester already has the current view. Refuses more than 16 greetings a second
  // from one requester.
  void Greet(const RequestRef& asked);
  // Call once a turn. If the members have changed, sends the view to all clients that have greeted.
  void AnnounceChanges();
  // True if the client's first greeting on this connection was answered while this member was in
  // another cluster, or in none. Such a client has not checked the present cluster, so its commands
  // must not run here.
  bool ExpectsAnotherCluster(RequesterRef ref);
  ClusterView View() const;

 private:
  void SendView(const RequestRef& asked);
  void UpdateView();
  // The cluster that a client takes for this member's. Empty: none.
  ClusterId BegunCluster() const {
    return host_.RestoredAndWaiting() ? ClusterId() : host_.cluster();
  }
  Index MembersIndex() const { return has_core() ? core().configuration_index() : 0; }

  Responder& responder_;
  std::shared_ptr<const ClusterView> view_;
  std::uint64_t view_number_ = 0;  // counts the changes of view_
  Index announced_index_ = 0;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_REPLIES_GREETER_H_
