// The simulated cluster and client on which durations_test.cc makes one API call with one edge
// value.
#ifndef TENURE_TESTS_CLIENT_DURATIONS_SCENE_H_
#define TENURE_TESTS_CLIENT_DURATIONS_SCENE_H_

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tenure/coordinator.h"
#include "tenure/member.h"
#include "tenure/testing/world.h"

namespace tenure::durations_test {

// What the client talks to: the local backend, a cluster that answers, or an unreachable ("silent")
// cluster. In kAnswering and kSilent, the coordinator's implicit session is open before the call.
enum class Setting { kLocal, kAnswering, kSilent, kSilentWithoutSession };

inline std::string NameOf(Setting setting) {
  constexpr const char* kNames[] = {"Local", "Answering", "Silent", "SilentWithoutSession"};
  return kNames[static_cast<int>(setting)];
}

class Scene {
  // Declared first, so that it is destroyed after the members and handles that run in it.
  tenure::testing::World world_{1};

 public:
  Scene(Setting setting, absl::Duration value) : setting_(setting), value_(value) {
    if (!local()) AddMember(world_.AddNode("n1"), "n1=n1:1");
    c = *node_.Open(local() ? "memory:" : "tenure://n1:1", Options());
    if (setting == Setting::kAnswering || setting == Setting::kSilent) {
      c.mutex("first").Lock()->Unlock().IgnoreError();
    }
  }

  // The TTL is long enough for the session to survive while the cluster is unreachable.
  static CoordinatorOptions Options() { return {.session = {.ttl = absl::Minutes(1)}, .seed = 1}; }
  bool silent() const { return setting_ >= Setting::kSilent; }
  bool local() const { return setting_ == Setting::kLocal && members_.empty(); }

  // ---- Used by the call under test

  // Returns the edge value under test, and marks the start of the call for took(). If silent(),
  // also cuts the client off from the cluster.
  absl::Duration Edge() {
    start_ = world_.now();
    if (silent()) {
      for (const auto& member : members_) Cut(member->id().name);
    }
    return value_;
  }
  absl::Duration value() const { return value_; }
  tenure::testing::VirtualNode& node() { return node_; }
  IdempotencyStore store() const { return c.idempotency("i"); }
  Attempt Begin() const { return std::move(store().Begin("k", "")->attempt); }

  // Returns the coordinator, after another session has taken the lock "a", the permit of "s", the
  // leadership of "e" and the attempt at "k".
  Coordinator& Busy() {
    const Session rival = *c.OpenSession(Options().session);
    guards_.push_back(*rival.mutex("a").Lock());
    guards_.push_back(*rival.semaphore("s", 1).Acquire());
    lead_ = *rival.election("e").Campaign();
    attempt_ = std::move(rival.idempotency("i").Begin("k", "")->attempt);
    return c;
  }

  // Starts an additional cluster of three members, and returns the member that runs on the client's
  // node.
  Member& OneOfThree() {
    const std::string list = "client=client:1,m2=m2:1,m3=m3:1";
    AddMember(world_.AddNode("m2"), list);
    AddMember(world_.AddNode("m3"), list);
    AddMember(node_, list);
    members_.back()->coordinator({.seed = 2}).mutex("first").Lock()->Unlock().IgnoreError();
    return *members_.back();
  }

  absl::Status StartMember(MemberOptions options) {
    options.id = "client";
    options.cluster = "client=client:1";
    return node_.StartMember(std::move(options)).status();
  }

  Coordinator c;

  // ---- Used by the test

  // Runs `call` on a thread of the client, and returns its status. Returns nullopt if the call has
  // not returned `limit` after it called Edge().
  std::optional<absl::Status> Run(absl::Status (*call)(Scene&), absl::Duration limit) {
    node_.Run([this, call] { status_ = call(*this); });
    world_.RunUntil([this] { return start_.has_value(); }, absl::Minutes(1));
    return Await(limit);
  }
  absl::Duration took() const { return world_.now() - start_.value(); }

  // Restores the network, releases all that Busy() took, and waits for the call to return.
  std::optional<absl::Status> Unblock() {
    world_.network().MendAll();
    guards_.clear();
    lead_ = Leadership();
    attempt_.Complete("done", absl::InfiniteDuration(), [](const absl::Status& /*status*/) {});
    return Await(absl::Seconds(30));
  }

 private:
  void AddMember(tenure::testing::VirtualNode& node, const std::string& list) {
    members_.push_back(*node.StartMember({.id = node.name(), .cluster = list, .assert_new = true}));
  }
  void Cut(const std::string& name) {
    if (name == node_.name()) return;
    for (const std::string& from : {node_.name(), node_.name() + ":1"}) {
      world_.network().SetLinks(from, name + ":1", /*up=*/false);
    }
  }
  std::optional<absl::Status> Await(absl::Duration limit) {
    world_.RunUntil([this] { return status_.has_value(); }, limit);
    return status_;
  }

  const Setting setting_;
  const absl::Duration value_;
  tenure::testing::VirtualNode& node_ = world_.AddNode("client");
  std::vector<std::unique_ptr<Member>> members_;
  std::vector<LockGuard> guards_;
  Leadership lead_;
  Attempt attempt_;
  std::optional<absl::Duration> start_;
  std::optional<absl::Status> status_;
};

}  // namespace tenure::durations_test

#endif  // TENURE_TESTS_CLIENT_DURATIONS_SCENE_H_
