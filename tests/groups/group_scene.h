// A simulated cluster, and the workers of one group. It checks at each grant that
// no other worker validly owns the partition, and that the token has risen.
#ifndef TENURE_TESTS_GROUPS_GROUP_SCENE_H_
#define TENURE_TESTS_GROUPS_GROUP_SCENE_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tenure/member.h"
#include "tenure/testing/world.h"
#include "tenure/work_group.h"
#include "tests/support/status.h"

namespace tenure::groups_test {

using for_testing::VirtualNode;

inline constexpr absl::Duration kTtl = absl::Seconds(5);

struct Worker {
  // The work on one partition.
  struct Job {
    Partition partition;
    std::optional<std::stop_callback<std::function<void()>>> on_stop;
    TimerHandle drained;
    std::optional<absl::Duration> fails_at;  // for the test's own use
  };

  bool in_group() const { return node->alive() && !leave.stop_requested() && !result.has_value(); }
  // The partitions that it validly owns, and is not told to give up.
  std::vector<std::uint32_t> Owned() const {
    std::vector<std::uint32_t> owned;
    for (const Job& job : jobs) {
      if (job.partition.Valid() && !job.partition.stop().stop_requested())
        owned.push_back(job.partition.number());
    }
    return owned;
  }

  VirtualNode* node = nullptr;
  Coordinator coordinator;
  absl::Duration drain;  // how long its work goes on after the stop token has fired
  // If set, the work on a partition ends at once when this returns an error.
  std::function<absl::Status(std::uint32_t number)> fails;
  std::stop_source leave;
  std::list<Job> jobs;
  std::vector<absl::Status> errors;
  std::optional<absl::Status> result;
};

class GroupScene {
 public:
  for_testing::World world;  // first, so that it is destroyed last
  const std::uint32_t partitions;

  explicit GroupScene(std::uint32_t count, std::uint64_t seed = 1, int members = 3)
      : world(seed), partitions(count), grants_(count), tokens_(count) {
    for (int i = 1; i <= members; ++i) {
      nodes_.push_back(&world.AddNode(absl::StrCat("n", i), {.disk = {.durable = members > 1}}));
      absl::StrAppend(&list_, i > 1 ? ",n" : "n", i, "=n", i, ":1");
      absl::StrAppend(&uri_, i > 1 ? ",n" : "tenure://n", i, ":1");
    }
    members_.resize(nodes_.size());
    for (std::size_t i = 0; i < nodes_.size(); ++i) StartMember(i, /*is_new=*/true);
    admin_ = Connect(world.AddNode("admin"));
    EXPECT_OK(admin_.CheckReady(absl::Minutes(1)));
  }
  ~GroupScene() {
    for (Worker& worker : workers_) Kill(worker);
    for (VirtualNode* node : nodes_) node->Kill();
  }

  Coordinator& admin() { return admin_; }
  WorkGroup group() const { return {admin_, "g"}; }
  std::list<Worker>& workers() { return workers_; }
  VirtualNode& member_node(std::size_t i) { return *nodes_[i]; }
  void RestartMember(std::size_t i) {
    nodes_[i]->Kill();
    members_[i] = nullptr;
    nodes_[i]->Restart();
    StartMember(i, /*is_new=*/false);
  }

  // What each member of the cluster says of itself.
  std::string Diagnosis() {
    std::string text;
    for (const std::unique_ptr<Member>& member : members_) {
      const absl::StatusOr<ClusterStatus> status = member->coordinator().Status();
      absl::StrAppend(&text, member->id().ToString(), ": ",
                      status.ok() ? status->message : status.status().ToString(), "\n");
    }
    return text;
  }

  Worker& Join(WorkOptions options = {}, absl::Duration drain = absl::Milliseconds(1)) {
    Worker& worker = workers_.emplace_back();
    worker.node = &world.AddNode(absl::StrCat("w", workers_.size()));
    worker.coordinator = Connect(*worker.node);
    worker.drain = drain;
    if (options.partitions == 0) options.partitions = partitions;
    options.session = {.ttl = kTtl, .label = worker.node->name()};
    options.cancel = worker.leave.get_token();
    options.on_error = [&worker](const absl::Status& why) { worker.errors.push_back(why); };
    WorkGroup(worker.coordinator, "g")
        .Run(
            std::move(options),
            [this, &worker](Partition partition) { Work(worker, std::move(partition)); },
            [&worker](absl::Status result) { worker.result = std::move(result); });
    return worker;
  }
  static void Kill(Worker& worker) {
    if (worker.node->alive()) worker.node->Kill();
    worker.jobs.clear();
    worker.coordinator = Coordinator();
  }

  // Whether the workers in the group own all partitions, with shares that differ by at most
  // `spread`.
  bool Balanced(std::size_t spread = 1) const {
    std::size_t total = 0, least = partitions, most = 0;
    for (const Worker& worker : workers_) {
      if (!worker.in_group()) continue;
      const std::size_t owned = worker.Owned().size();
      total += owned;
      least = std::min(least, owned);
      most = std::max(most, owned);
    }
    return total == partitions && most - least <= spread;
  }
  // Runs until no worker has got a partition for two seconds. Returns the grants meanwhile.
  std::uint32_t Settle() {
    const std::uint32_t before = total_grants_;
    for (std::uint32_t seen = ~0U; std::exchange(seen, total_grants_) != total_grants_;)
      world.RunFor(absl::Seconds(2));
    return total_grants_ - before;
  }
  // How often each partition was granted since the last call.
  std::vector<int> TakeGrants() { return std::exchange(grants_, std::vector<int>(partitions)); }

 private:
  void StartMember(std::size_t i, bool is_new) {
    members_[i] =
        *nodes_[i]->StartMember({.id = nodes_[i]->name(), .cluster = list_, .assert_new = is_new});
  }
  Coordinator Connect(VirtualNode& node) {
    return *node.Open(uri_, {.seed = 1 + world.RandomBelow(1ULL << 60)});
  }

  void Work(Worker& worker, Partition partition) {
    const std::uint32_t number = partition.number();
    ++grants_.at(number);
    ++total_grants_;
    // A grant can arrive after its lease has ended. Only a valid one makes an owner.
    if (partition.Valid()) {
      EXPECT_GT(partition.token(), std::exchange(tokens_[number], partition.token()));
      for (const Worker& other : workers_) {
        for (const Worker::Job& job : other.jobs) {
          EXPECT_FALSE(job.partition.number() == number && job.partition.Valid())
              << "two owners of " << number;
        }
      }
    }
    if (const absl::Status why = worker.fails ? worker.fails(number) : absl::OkStatus(); !why.ok())
      return partition.Fail(why);
    const auto job = worker.jobs.emplace(worker.jobs.end());
    job->partition = std::move(partition);
    job->on_stop.emplace(job->partition.stop(), [&worker, job] {
      Loop& loop = worker.node->loop();
      job->drained = loop.At(loop.Now() + worker.drain, [&worker, job] { worker.jobs.erase(job); });
    });
  }

  std::string list_, uri_;
  std::vector<VirtualNode*> nodes_;
  std::vector<std::unique_ptr<Member>> members_;
  Coordinator admin_;
  std::list<Worker> workers_;
  std::vector<int> grants_;
  std::uint32_t total_grants_ = 0;
  std::vector<Revision> tokens_;
};

}  // namespace tenure::groups_test

#endif  // TENURE_TESTS_GROUPS_GROUP_SCENE_H_
