// Actions of work_group.h, and the lists and observers by prefix that groups are built on.
#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tenure/work_group.h"
#include "tests/stress/action.h"
#include "tests/stress/ask.h"

namespace tenure::stress {
namespace {

constexpr std::uint32_t kGroupSize = 4;
// A member tries again after all other errors.
constexpr Codes kGroupRunCodes = {Code::kCancelled, Code::kFailedPrecondition};

WorkGroup AnyGroup(Actor& actor) {
  return WorkGroup(actor.client().coordinator, actor.Name("group", 2));
}

std::string LockOfPartition(const std::string& group, const Partition& partition) {
  return absl::StrCat(kGroupPrefix, group, ":", partition.number());
}

WorkOptions AnyWorkOptions(Actor& actor) {
  WorkOptions options{.partitions = kGroupSize,
                      .weight = actor.OneOf({1U, 3U}),
                      .value = "here",
                      .session = {.ttl = absl::Seconds(1), .label = actor.client().label},
                      .drain_timeout = actor.OneOf({absl::ZeroDuration(), actor.Within(2),
                                                    absl::Seconds(10), absl::InfiniteDuration()}),
                      .join_delay = actor.OneOf({absl::ZeroDuration(), actor.Within(2)}),
                      .restart_delay = actor.OneOf({actor.Within(8), absl::Seconds(1)}),
                      .tie_delay = actor.Within(16)};
  // Joining takes about ten commands. So most members stay for longer than Actor::Cancel allows.
  if (actor.OneIn(4)) {
    options.cancel = actor.Cancel();
  } else {
    std::stop_source leave;
    options.cancel = leave.get_token();
    const absl::Duration stay =
        actor.OneIn(3) ? absl::Milliseconds(actor.Below(500)) : actor.Within(64);
    actor.round().agenda.After(stay, [leave]() mutable { leave.request_stop(); });
  }
  return options;
}

// An exception in a partition's function.
struct WorkFailure : std::runtime_error {
  WorkFailure() : std::runtime_error("thrown by work") {}
};

// Runs on the partition's own thread.
void WorkOnThread(Actor& actor, const std::string& group, const Partition& partition) {
  actor.Succeeded();
  actor.Expect(partition.number() < kGroupSize, "a partition's number is out of range");
  const Claim claim{LockOfPartition(group, partition), partition.token(),
                    [&] { return partition.Valid(); }};
  actor.round().holders.Granted(claim);
  if (actor.OneIn(20)) throw WorkFailure();
  if (actor.OneIn(20)) return partition.Fail(absl::ResourceExhaustedError("no room"));
  if (actor.OneIn(4)) return;
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait(lock, partition.stop(), [] { return false; });
  actor.round().holders.Check(claim);
}

void RunGroupBlocking(Actor& actor) {
  WorkGroup group = AnyGroup(actor);
  const WorkOptions options = AnyWorkOptions(actor);
  Calls::Call call(actor.round().stage.calls, "the end of " + actor.name(), actor.Detail(),
                   kGroupRunCodes | Codes{Code::kResourceExhausted});
  std::mutex forking;
  std::atomic<int> working = 0;
  try {
    call.Answer(group.Run(options, [&](const Partition& partition) {
      std::unique_lock lock(forking);
      Actor own = actor.Fork(actor.name());
      lock.unlock();
      ++working;
      const std::shared_ptr<void> ends(nullptr, [&](void* /*none*/) { --working; });
      WorkOnThread(own, group.name(), partition);
    }));
  } catch (const WorkFailure&) {
    call.Answer(absl::OkStatus());
  }
  actor.Expect(working == 0, "Run returns while its work goes on");
}

// Keeps a partition for a moment, or until it should stop. Some other thread or callback drops it.
void KeepPartition(Actor& actor, const std::shared_ptr<Held<Partition>>& held) {
  actor.round().partitions.Put(held);
  if (actor.OneIn(4)) return actor.Keep(held);
  Actor waiting = actor.Fork("co::Stopped");
  AwaitThen<absl::Status>(
      co::Stopped(held->handle),
      Answer<absl::Status>(waiting, {},
                           [kept = held](Actor& after, absl::Status& /*stopped*/) mutable {
                             after.Keep(std::move(kept));
                           }));
}

void RunGroupWithCallbacks(Actor& actor) {
  WorkGroup group = AnyGroup(actor);
  WorkOptions options = AnyWorkOptions(actor);
  const bool throws = actor.OneIn(8);
  // Only the backend's Loop uses this.
  struct Given {
    bool over = false;
    std::vector<std::weak_ptr<Held<Partition>>> partitions;
  };
  const auto given = std::make_shared<Given>();
  auto work = [name = group.name(), after = actor.ForCallback(), throws,
               given](Partition partition) mutable {
    after.Expect(!given->over, "Run calls work after done");
    after.Expect(partition.number() < kGroupSize, "a partition's number is out of range");
    after.Succeeded();
    const std::string lock = LockOfPartition(name, partition);
    const auto held = after.Hold(std::move(partition), lock);
    after.Follow(held, {.name = lock});
    given->partitions.push_back(held);
    KeepPartition(after, held);
    after.Interfere();
    if (throws) throw WorkFailure();
  };
  Actor end = actor.Fork("the end of " + actor.name());
  std::function<void(absl::Status)> done =
      Answer<absl::Status>(end, throws ? kGroupRunCodes | Codes{Code::kUnknown} : kGroupRunCodes,
                           [given](Actor& after, absl::Status& /*status*/) {
                             given->over = true;
                             for (const auto& each : given->partitions) {
                               const auto held = each.lock();
                               after.Expect(held == nullptr || !held->handle.Valid(),
                                            "a partition is Valid() after done");
                             }
                           });
  if (actor.form() == Form::kCoroutine) {
    AwaitThen<absl::Status>(co::Run(group, options, work), std::move(done));
  } else {
    group.Run(std::move(options), std::move(work), std::move(done));
  }
}

void BreakPartition(Actor& actor) {
  const auto held = actor.Pick(actor.round().partitions);
  if (held == nullptr) return;
  Coordinator coordinator = actor.client().coordinator;
  const absl::Duration timeout = actor.Timeout();
  actor.round().holders.Excuse(held->token);
  Ask(actor, kRequestCodes | Codes{Code::kNotFound}, [&](auto... done) {
    return coordinator.BreakLock(held->name, held->token, "stress", timeout, std::move(done)...);
  });
}

// The member loses all its partitions, and joins again.
void CloseMembersSession(Actor& actor) {
  const auto held = actor.Pick(actor.round().partitions);
  if (held == nullptr) return;
  Session session = held->handle.session();
  const absl::Duration timeout = actor.Timeout();
  Ask(actor, kUnconfirmedCodes | Codes{Code::kNotFound, Code::kCancelled},
      [&](auto... done) { return session.Close(timeout, std::move(done)...); });
  actor.Expect(!held->handle.Valid() && !held->handle.status().ok(),
               "a partition is Valid() after its session's Close");
}

void CheckGroupDescription(const Actor& actor, const GroupDescription& group) {
  actor.Expect(group.owners.empty() || group.owners.size() == kGroupSize,
               "a group has another size than its members gave");
  std::size_t shares = 0, room = 0;
  for (const GroupMember& member : group.members) {
    shares += member.share;
    room += member.partitions_max;
  }
  actor.Expect(shares == std::min(room, group.owners.size()),
               "the shares do not add up to the partitions");
  for (const PartitionOwner& owner : group.owners) {
    actor.Expect(owner.session == 0 || (owner.value == "here" && owner.token <= group.revision),
                 "a partition has an owner that nobody was");
  }
}

void DescribeGroup(Actor& actor) {
  WorkGroup group = AnyGroup(actor);
  const absl::Duration timeout = actor.Timeout();
  Ask(
      actor, kRequestCodes,
      [&](auto... done) { return group.Describe(timeout, std::move(done)...); },
      [](Actor& after, absl::StatusOr<GroupDescription>& described) {
        if (described.ok()) CheckGroupDescription(after, *described);
      });
}

// Calls Next, and mostly again after the answer. The observer may be destroyed meanwhile.
void NextOfGroup(Actor& actor, const std::shared_ptr<GroupObserver>& observer,
                 const GroupDescription& before) {
  const WaitLimits limits = actor.Wait();
  Ask(
      actor, kLockCodes | kRequestCodes,
      [&](auto... done) { return observer->Next(limits.wait, limits.cancel, std::move(done)...); },
      [weak = std::weak_ptr(observer), before](Actor& after,
                                               absl::StatusOr<GroupDescription>& group) {
        if (!group.ok()) return;
        CheckGroupDescription(after, *group);
        after.Expect(group->revision >= before.revision, "a group's observer goes back in time");
        for (std::size_t i = 0; i < group->owners.size() && i < before.owners.size(); ++i) {
          const Revision token = group->owners[i].token;
          after.Expect(token == 0 || token >= before.owners[i].token, "a partition's token falls");
        }
        if (const auto alive = weak.lock(); alive != nullptr && !after.OneIn(8))
          NextOfGroup(after, alive, *group);
      },
      [&] { return co::Next(*observer, limits.wait, limits.cancel); });
}

void ObserveGroup(Actor& actor) {
  auto observer = std::make_shared<GroupObserver>(AnyGroup(actor).Observe());
  NextOfGroup(actor, observer, {});
  actor.round().agenda.After(actor.Within(32), [observer = std::move(observer)] {});
}

std::string AnyPrefix(Actor& actor) {
  if (actor.OneIn(3)) return kGroupPrefix + actor.Name("");
  return actor.Name(actor.OneOf({"", "lock", "semaphore"}));
}

void ListHoldersByPrefix(Actor& actor) {
  Coordinator coordinator = actor.client().coordinator;
  const HolderQuery query{.name = AnyPrefix(actor), .by_prefix = true, .limit = 5};
  const absl::Duration timeout = actor.Timeout();
  Ask(
      actor, kRequestCodes,
      [&](auto... done) { return coordinator.ListHolders(query, timeout, std::move(done)...); },
      [query](Actor& after, absl::StatusOr<HolderList>& page) {
        if (!page.ok()) return;
        after.Expect(page->holders.size() <= query.limit, "a page exceeds its limit");
        std::pair<std::string, Revision> last;
        for (const ListedHolder& listed : page->holders) {
          const std::pair place(listed.lock, listed.holder.token);
          after.Expect(listed.lock.starts_with(query.name), "a holder is outside the prefix");
          after.Expect(last < place, "holders are listed twice or out of order");
          last = place;
        }
      });
}

// `before` is the previous result. Only the changes of one fetch may share a revision.
void NextUnderPrefix(Actor& actor, const std::shared_ptr<Observer>& observer,
                     const std::string& prefix, const News& before) {
  const WaitLimits limits = actor.Wait();
  Ask(
      actor, kLockCodes,
      [&](auto... done) { return observer->Next(limits.wait, limits.cancel, std::move(done)...); },
      [weak = std::weak_ptr(observer), prefix, before](Actor& after, absl::StatusOr<News>& news) {
        after.Expect(news.ok() || !before.more, "Next fails after News::more");
        if (!news.ok()) return;
        const Change& change = news->change;
        if (!news->initial && !news->gap) {
          after.Expect(change.lock.starts_with(prefix), "a change is outside the prefix");
          after.Expect(change.revision > before.change.revision ||
                           (before.more && change.revision == before.change.revision &&
                            change.lock != before.change.lock),
                       "the observer of a prefix reports a change twice or out of order");
        }
        if (const auto alive = weak.lock(); alive != nullptr && !after.OneIn(8))
          NextUnderPrefix(after, alive, prefix, *news);
      },
      [&] { return co::Next(*observer, limits.wait, limits.cancel); });
}

void ObserveByPrefix(Actor& actor) {
  const std::string prefix = AnyPrefix(actor);
  const Revision after = actor.OneIn(4) ? 1 : 0;
  auto observer = std::make_shared<Observer>(
      actor.From([&](const auto& from) { return from.ObservePrefix(prefix, after); }));
  NextUnderPrefix(actor, observer, prefix, {});
  actor.Keep(std::move(observer));
}

}  // namespace

std::vector<Action> GroupActions() {
  return {
      {"WorkGroup::Run, blocking", 1, RunGroupBlocking, /*blocks=*/true},
      {"WorkGroup::Run, with callbacks", 2, RunGroupWithCallbacks},
      {"WorkGroup::Describe", 1, DescribeGroup},
      {"GroupObserver::Next", 2, ObserveGroup},
      {"Coordinator::BreakLock of a partition", 3, BreakPartition},
      {"Session::Close of a group's member", 1, CloseMembersSession},
      {"Coordinator::ListHolders", 1, ListHoldersByPrefix},
      {"Observer::Next of a prefix", 2, ObserveByPrefix},
  };
}

}  // namespace tenure::stress
