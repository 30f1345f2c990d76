// The target with three members in this process. Clients use a member, or connect over the network.
#include <algorithm>
#include <array>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tenure/tenure.h"
#include "tests/process/cluster.h"
#include "tests/stress/ask.h"
#include "tests/stress/target.h"
#include "tests/support/scratch_directory.h"
#include "tests/support/transports.h"
#include "tests/support/watch.h"

namespace tenure::stress {
namespace {

class MembersTarget final : public Target {
 public:
  MembersTarget(Verdict& verdict, bool on_disk) : verdict_(verdict), on_disk_(on_disk) {
    std::vector<std::string> addresses;
    std::vector<std::string> list;
    for (const int port : process::FreePorts(kMembers)) {
      addresses.push_back(absl::StrCat("127.0.0.1:", port));
      list.push_back(absl::StrCat("n", addresses.size(), "=", addresses.back()));
    }
    list_ = absl::StrJoin(list, ",");
    uri_ = "tenure://" + absl::StrJoin(addresses, ",");
    for (std::size_t i = 0; i < kMembers; ++i) Start(i, /*is_new=*/true);
    AwaitAllVote();
    inspector_ = Open(uri_).value();
  }

  Client Connect(Actor& actor, const std::string& label, absl::Duration ttl) override {
    if (!actor.OneIn(4)) {
      const std::lock_guard lock(mutex_);
      if (const Place& place = places_[actor.Below(kMembers)]; place.member != nullptr) {
        return ClientOf(place, label, ttl);
      }
    }
    const std::string uri = actor.OneIn(4) ? uri_ + "?transport=grpc" : uri_;
    return {.coordinator = Open(uri, {.session = {.ttl = ttl, .label = label}}).value(),
            .label = label};
  }
  Coordinator inspector() override { return inspector_; }

  std::vector<Action> actions() override {
    std::vector<Action> all = ClusterActions();
    all.push_back(
        {"Member::leadership", 4, [this](Actor& actor) { AskLead(actor); }, /*blocks=*/true});
    return all;
  }
  std::vector<Action> disturbances() override {
    return {
        {"Member::Shutdown", 1, [this](Actor& actor) { Restart(actor, &MembersTarget::ShutDown); }},
        {"Member::Stop", 1, [this](Actor& actor) { Restart(actor, &MembersTarget::Stop); }},
        {"Member::HandOver", 1, [this](Actor& actor) { HandOver(actor); }},
        {"RemoveMember and AddMember", 1, [this](Actor& actor) { RemoveAndAdd(actor); }},
        {"ReplaceMember", 1, [this](Actor& actor) { AddReplaceAndRemove(actor); }},
    };
  }
  // Any call may get these codes when its member stops (see Member::Stop).
  Codes codes() const override { return {Code::kCancelled, Code::kUnknown}; }

 private:
  static constexpr std::size_t kMembers = 3;

  struct Place {
    std::unique_ptr<Member> member;
    std::string label;  // part of the labels of this member's clients, new at each start
  };

  static Client ClientOf(const Place& place, const std::string& label, absl::Duration ttl) {
    const std::string whole = label + place.label;
    return {.coordinator = place.member->coordinator({.session = {.ttl = ttl, .label = whole}}),
            .label = whole};
  }

  std::unique_ptr<Member> NewMember(const std::string& id, const std::string& list, bool is_new) {
    absl::StatusOr<std::unique_ptr<Member>> member;
    // Retries, because a test that runs beside this one may have drawn the port while it was free.
    const bool started = process::Eventually([&] {
      MemberOptions options = {.id = id, .cluster = list, .data = on_disk_ ? directory_ / id : ""};
      options.assert_new = is_new;
      options.wait_if_removed = true;
      options.on_stopped = [this](const absl::Status& why) {
        verdict_.Violated("a member stopped by itself", why.ToString());
      };
      // So a restart may change the member's transport.
      options.transport = for_testing::TransportOf(starts_);
      member = StartMember(std::move(options));
      return member.ok();
    });
    if (!started) verdict_.Violated("a member does not start", member.status().ToString());
    ++starts_;
    return std::move(member).value();
  }

  void Start(std::size_t i, bool is_new) {
    std::unique_ptr<Member> member = NewMember(absl::StrCat("n", i + 1), list_, is_new);
    const std::lock_guard lock(mutex_);
    places_[i] = {std::move(member), absl::StrCat("start", starts_, "/")};
  }

  // Waits until all members are voters again. Only then is it safe to restart another member, which
  // may lose its data.
  void AwaitAllVote() {
    std::string message;
    const auto votes = [&](const Place& place) {
      const auto answer = std::make_shared<std::promise<ClusterStatus>>();
      place.member->GetStatus(
          [answer](ClusterStatus status) { answer->set_value(std::move(status)); });
      const ClusterStatus status = answer->get_future().get();
      message = status.message;
      return status.may_stop_one &&
             std::any_of(status.members.begin(), status.members.end(),
                         [&](const MemberStatus& each) {
                           return each.id == place.member->id() &&
                                  (each.role == "leader" || each.role == "follower");
                         });
    };
    if (!process::Eventually([&] { return std::all_of(places_.begin(), places_.end(), votes); })) {
      verdict_.Violated("the members do not all vote again", message);
    }
  }

  void Restart(Actor& actor, void (MembersTarget::*end)(Actor&, const Place&)) {
    const std::size_t i = actor.Below(kMembers);
    // Gives the member a client with some activity, so that the shutdown has sessions to end.
    actor.round().Replace(
        actor, nullptr,
        std::make_shared<Client>(ClientOf(places_[i], actor.Name("last/"), absl::Seconds(1))));
    actor.BlockOnly();
    for (int step = 0; step < 10; ++step) actor.round().Act(actor);
    (this->*end)(actor, places_[i]);
    {
      std::unique_ptr<Member> ended;
      const std::lock_guard lock(mutex_);
      ended.swap(places_[i].member);
    }
    Start(i, /*is_new=*/false);
    AwaitAllVote();
  }

  void ShutDown(Actor& actor, const Place& place) {
    Calls::Call call(actor.round().stage.calls, actor.name(), place.label, kUnconfirmedCodes);
    absl::StatusOr<LockGuard> late;
    const absl::Status status = place.member->Shutdown(absl::Seconds(10), [&] {
      late = ClientOf(place, actor.Name("late/"), absl::Seconds(2))
                 .coordinator.mutex(actor.Name("late"))
                 .TryLock();
      for (int step = 0; step < 10; ++step) actor.round().agenda.RunNext();
    });
    call.Answer(status);
    if (status.ok()) actor.round().CheckShutDown(inspector_, place.label);
  }

  // Sometimes leaves the stop to the member's destructor.
  void Stop(Actor& actor, const Place& place) {
    if (!actor.OneIn(3)) place.member->Stop();
    actor.Succeeded();
  }

  void HandOver(Actor& actor) {
    for (const Place& place : places_) {
      Calls::Call(actor.round().stage.calls, actor.name(), place.label, {Code::kUnavailable})
          .Answer(place.member->HandOver());
    }
  }

  // Each change must succeed, because all members run. The other threads act meanwhile.
  void Changed(Actor& actor, const absl::StatusOr<ClusterStatus>& change) {
    if (!change.ok()) verdict_.Violated("a change of members fails", change.status().ToString());
    actor.BlockOnly();
    for (int step = 0; step < 10; ++step) actor.round().agenda.RunNext();
    actor.Succeeded();
  }

  // The member may be the leader, and has clients of its own.
  void RemoveAndAdd(Actor& actor) {
    const Member& member = *places_[actor.Below(kMembers)].member;
    Changed(actor, inspector_.RemoveMember(member.id().name));
    Changed(actor, inspector_.AddMember(member.id().name, member.address()));
    AwaitAllVote();
  }

  // A fourth member joins and leads. A fifth takes its place, leads, and is removed.
  void AddReplaceAndRemove(Actor& actor) {
    std::vector<std::unique_ptr<Member>> guests;
    for (const int port : process::FreePorts(2)) {
      const std::string name = absl::StrCat("guest", starts_);
      const std::string address = absl::StrCat("127.0.0.1:", port);
      guests.push_back(NewMember(name, absl::StrCat(list_, ",", name, "=", address), false));
      Changed(actor, guests.size() == 1
                         ? inspector_.AddMember(name, address)
                         : inspector_.ReplaceMember(guests[0]->id().name, name, address));
      // A member that has just joined may not lead yet.
      absl::StatusOr<ClusterStatus> led;
      std::ignore =
          process::Eventually([&] { return (led = inspector_.TransferLeadership(name)).ok(); });
      Changed(actor, led);
    }
    Changed(actor, inspector_.RemoveMember(guests[1]->id().name));
    AwaitAllVote();
  }

  void AskLead(Actor& actor) {
    std::vector<GroupLeadership> leads;
    {
      const std::lock_guard lock(mutex_);
      for (const Place& place : places_) {
        if (place.member != nullptr) leads.push_back(place.member->leadership());
      }
    }
    for (const GroupLeadership& lead : leads) {
      const Term term = lead.term();
      if (term == 0) continue;
      const auto claim =
          std::make_shared<Claim>(Claim{.name = "the members' lead",
                                        .token = term,
                                        .valid = [lead, term] { return lead.term() == term; },
                                        .reentrant = true});
      actor.round().holders.Follow(claim);
      actor.round().holders.Granted(*claim);
      actor.Keep(claim);
      actor.Succeeded();
    }
  }

  Verdict& verdict_;
  const bool on_disk_;
  const for_testing::ScratchDirectory directory_;
  std::string list_;
  std::string uri_;
  int starts_ = 0;
  // Guards `places_`; only the main thread changes `places_`, so that thread reads it without the
  // mutex.
  std::mutex mutex_;
  std::array<Place, kMembers> places_;
  Coordinator inspector_;
};

}  // namespace

std::unique_ptr<Target> NewMembersTarget(Verdict& verdict, bool on_disk) {
  return std::make_unique<MembersTarget>(verdict, on_disk);
}

}  // namespace tenure::stress
