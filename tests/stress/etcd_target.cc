// The targets with real etcd processes. They have disks, so any number may die.
#include <chrono>
#include <cstdint>
#include <memory>
#include <numeric>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "tenure/tenure.h"
#include "tests/etcd/etcd_cluster.h"
#include "tests/stress/actor.h"
#include "tests/stress/target.h"
#include "tests/support/watch.h"

namespace tenure::stress {
namespace {

class EtcdTarget final : public Target {
 public:
  EtcdTarget(int members, bool etcd_tokens)
      : cluster_({.members = members}),
        path_(etcd_tokens ? "stress?tokens=etcd" : "stress"),
        inspector_(Open(cluster_.Uri(path_)).value()) {}

  Client Connect(Actor& actor, const std::string& label, absl::Duration ttl) override {
    const CoordinatorOptions options{.session = {.ttl = ttl, .label = label}};
    // Sessions of one backend share its watches and what it has read.
    if (actor.OneIn(4))
      return {.coordinator = Coordinator(inspector_.backend(), options), .label = label};
    return {.coordinator = Open(UriFrom(AnyMember(actor)), options).value(), .label = label};
  }
  Coordinator inspector() override { return inspector_; }
  bool is_native() const override { return false; }

  std::vector<Action> disturbances() override {
    const auto then_serve = [this](void (EtcdTarget::*disturb)(Actor&)) {
      return [this, disturb](Actor& actor) {
        (this->*disturb)(actor);
        actor.Expect(process::Eventually([this] { return inspector_.ListLocks().ok(); }),
                     "etcd does not serve again");
        ExpectRunning(actor);
        actor.Expect(!::testing::UnitTest::GetInstance()->Failed(), "a process did not obey");
      };
    };
    return {
        {"etcd's leader killed", 1, then_serve(&EtcdTarget::Kill)},
        {"etcd's leader paused", 1, then_serve(&EtcdTarget::Pause)},
        {"etcd compacted", 1, then_serve(&EtcdTarget::Compact)},
    };
  }

 private:
  int AnyMember(Actor& actor) const { return static_cast<int>(actor.Below(cluster_.size())); }

  // The URI that names all members, beginning with `first`.
  std::string UriFrom(int first) const {
    std::vector<std::string> endpoints;
    for (int i = 0; i < cluster_.size(); ++i)
      endpoints.push_back(cluster_.endpoint((first + i) % cluster_.size()));
    return absl::StrCat("etcd://", absl::StrJoin(endpoints, ","), "/", path_);
  }

  std::vector<int> LeaderOrAll(Actor& actor) {
    if (!actor.OneIn(4)) return {cluster_.Leader()};
    std::vector<int> all(cluster_.size());
    std::iota(all.begin(), all.end(), 0);
    return all;
  }

  void Kill(Actor& actor) {
    const std::vector<int> victims = LeaderOrAll(actor);
    for (const int i : victims) cluster_.Kill(i);
    for (const int i : victims) cluster_.Start(i);
    actor.Succeeded();
  }

  void Pause(Actor& actor) {
    const std::vector<int> victims = LeaderOrAll(actor);
    for (const int i : victims) cluster_.Pause(i);
    // sleep: keeps the members paused for up to 3 s, which can outlast an election and any lease
    std::this_thread::sleep_for(std::chrono::milliseconds(actor.Below(3000)));
    for (const int i : victims) cluster_.Resume(i);
    actor.Succeeded();
  }

  // Discards all revisions but the newest, several times, so that some watch or read is overtaken.
  void Compact(Actor& actor) {
    for (int i = 0; i < 4; ++i) {
      if (cluster_.Ctl({"compact", absl::StrCat(NewestRevision())}).status == 0) actor.Succeeded();
    }
  }

  // 0 if etcd does not answer.
  std::int64_t NewestRevision() const {
    const std::string fields = cluster_.Ctl({"--write-out=fields", "get", "none"}).out;
    std::int64_t revision = 0;
    for (absl::string_view line : absl::StrSplit(fields, '\n')) {
      if (absl::ConsumePrefix(&line, "\"Revision\" : ") && absl::SimpleAtoi(line, &revision)) break;
    }
    return revision;
  }

  void ExpectRunning(Actor& actor) {
    for (int i = 0; i < cluster_.size(); ++i) {
      if (cluster_.member(i).running()) continue;
      actor.round().stage.verdict.Violated("a member of etcd died", cluster_.member(i).err());
    }
  }

  etcd::EtcdCluster cluster_;
  const std::string path_;  // the prefix and the settings
  Coordinator inspector_;
};

}  // namespace

std::unique_ptr<Target> NewEtcdTarget(int members, bool etcd_tokens) {
  if (!etcd::EtcdCluster::IsInstalled()) return nullptr;
  return std::make_unique<EtcdTarget>(members, etcd_tokens);
}

}  // namespace tenure::stress
