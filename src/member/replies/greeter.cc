#include "member/replies/greeter.h"

#include <algorithm>
#include <utility>

namespace tenure::member {

namespace {

// The most greetings a second from one requester. They need their own limit, because no rule or
// quota covers them. A client uses them as pings, four times a second at most.
constexpr int kGreetingsPerSecond = 16;

}  // namespace

void Greeter::Greet(const RequestRef& asked) {
  Requester* const requester = responder_.requesters().Find(asked.requester);
  if (requester == nullptr) return;
  if (Now().Reached(requester->greetings_until)) {
    requester->greetings_until = Now() + absl::Seconds(1);
    requester->greetings = 0;
  }
  if (requester->greetings == kGreetingsPerSecond) {
    return responder_.Refuse(asked, Busy::kOtherLimit, "too many greetings");
  }
  ++requester->greetings;
  SendView(asked);
}

void Greeter::SendView(const RequestRef& asked) {
  Requester* const requester = responder_.requesters().Find(asked.requester);
  if (requester == nullptr) return;
  UpdateView();
  const bool current = requester->view_number == view_number_;
  if (requester->view_number == 0) requester->greeted_cluster = BegunCluster();
  requester->view_number = view_number_;
  requester->greeting = asked.id;
  std::shared_ptr<const ClusterView> view = current ? nullptr : view_;
  if (!current && requester->kind != Requester::Kind::kConnection) {
    view = std::make_shared<ClusterView>(ClusterView{view_->member, view_->leader});
  }
  responder_.AnswerGreeting(asked, std::move(view));
}

void Greeter::AnnounceChanges() {
  if (std::exchange(announced_index_, MembersIndex()) == MembersIndex()) return;
  responder_.requesters().ForEach([this](RequesterRef ref, const Requester& requester) {
    if (requester.kind == Requester::Kind::kConnection && requester.view_number != 0) {
      SendView({ref, requester.greeting});
    }
  });
}

bool Greeter::ExpectsAnotherCluster(RequesterRef ref) {
  const Requester* const requester = responder_.requesters().Find(ref);
  return requester != nullptr && requester->kind == Requester::Kind::kConnection &&
         requester->view_number != 0 && requester->greeted_cluster != BegunCluster();
}

ClusterView Greeter::View() const {
  ClusterView view{.member = self().name,
                   .leader = leader().name,
                   .leader_address = host_.LeaderAddress(),
                   .cluster = host_.cluster(),
                   .members_index = MembersIndex(),
                   .restored_and_waiting = host_.RestoredAndWaiting()};
  if (has_core()) {
    const raft::Configuration& configuration = core().configuration();
    view.ancestors = configuration.line;
    for (const auto* part :
         {&configuration.voters, &configuration.voters_outgoing, &configuration.learners}) {
      for (const raft::Server& server : *part) {
        if (!std::ranges::contains(view.members, server)) {
          view.members.push_back(server);
        }
      }
    }
  }
  return view;
}

void Greeter::UpdateView() {
  ClusterView view = View();
  if (view_ != nullptr && *view_ == view) return;
  view_ = std::make_shared<const ClusterView>(std::move(view));
  ++view_number_;
}

}  // namespace tenure::member
