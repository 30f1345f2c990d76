#include "backends/etcd/backend/feeds.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "backends/etcd/rpc/signal.h"
#include "backends/etcd/rpc/watcher.h"
#include "backends/etcd/rules/describe.h"
#include "backends/etcd/schema/txn.h"

namespace tenure::etcd {
namespace {

// An observer that is further behind than either of these gets a gap.
constexpr std::size_t kChangesKept = 1024;
constexpr std::size_t kEventsPendingMax = 4096;
// A feed without observers stays for one or two of these. Later it starts again from etcd's
// history.
constexpr absl::Duration kKeptUnused = absl::Seconds(15);

}  // namespace

// Has each change after `since_` that its watch has reported.
class Feeds::Feed {
 public:
  struct Waiter {
    Revision after = 0;
    std::function<void()> notify;
  };

  Feed(Context& context, Subject subject) : context_(context), subject_(std::move(subject)) {}

  // The answer, or nothing if changes after `after` are no longer kept.
  std::optional<Reply> Observe(Revision after, Revision base) {
    used = true;
    if (!watch_.has_value() || base != scales_.base || (after < since_ && !has_gap_)) {
      scales_.base = base;
      Restart(after, /*has_gap=*/false);
    }
    if (after < since_) return std::nullopt;
    const auto first = std::ranges::partition_point(
        changes_, [after](const Change& change) { return change.revision <= after; });
    if (first == changes_.end()) return Reply{.revision = after, .result = Observing{}};
    return Reply{.revision = changes_.back().revision,
                 .result = Observed{.changes = {first, changes_.end()}}};
  }

  std::map<std::uint64_t, Waiter> waiters;
  bool used = false;

 private:
  void Restart(Revision since, bool has_gap) {
    since_ = since;
    has_gap_ = has_gap;
    changes_.clear();
    pending_.clear();
    foreign_terms_ = {};
    ++starts_;
    watch_.emplace(
        context_.watcher,
        WatchOptions{.keys = WatchedKeys(context_.keys, subject_),
                     .after = scales_.EtcdRevisionOf(since),
                     .on_events = [this](std::vector<Event>& events) { OnEvents(events); },
                     .on_compacted = [this](EtcdRevision revision) { SkipTo(revision); }});
  }

  void SkipTo(EtcdRevision revision) {
    Restart(scales_.RevisionOf(revision), /*has_gap=*/true);
    Notify();
  }

  void OnEvents(std::vector<Event>& events) {
    if (pending_.size() + events.size() > kEventsPendingMax)
      return SkipTo(events.back().kv.mod_revision);
    std::ranges::move(events, std::back_inserter(pending_));
    if (tasks_.empty()) tasks_.Spawn(FindChanges());
  }

  Task<> FindChanges() {
    while (!pending_.empty()) {
      const std::uint64_t start = starts_;
      const EtcdRevision last = pending_.back().kv.mod_revision;
      const ChangeFinder finder(context_.keys, subject_, std::exchange(pending_, {}));
      const absl::StatusOr<std::vector<OpResponse>> results = co_await ReadAll(finder.reads());
      if (start != starts_) continue;
      if (!results.ok()) {  // compacted meanwhile, or no longer allowed
        SkipTo(std::max(last, context_.client.revision()));
        continue;
      }
      for (Change& change : finder.Find(*results, scales_)) {
        foreign_terms_.Correct(change);
        changes_.push_back(std::move(change));
      }
      for (; changes_.size() > kChangesKept; changes_.pop_front()) {
        since_ = changes_.front().revision;
        has_gap_ = true;
      }
      Notify();
    }
  }

  Task<absl::StatusOr<std::vector<OpResponse>>> ReadAll(const std::vector<Op>& reads) {
    std::vector<OpResponse> results;
    while (results.size() < reads.size()) {
      const auto first = reads.begin() + static_cast<std::ptrdiff_t>(results.size());
      Txn txn;
      txn.success.assign(first, first + std::min<std::ptrdiff_t>(reads.end() - first, kTxnOpsMax));
      RetryState retry;
      absl::StatusOr<TxnResponse> response = co_await context_.client.Run(txn, retry);
      if (!response.ok()) co_return response.status();
      std::ranges::move(response->responses, std::back_inserter(results));
    }
    co_return results;
  }

  void Notify() {
    const Revision newest = changes_.empty() ? since_ : changes_.back().revision;
    std::vector<std::uint64_t> due;
    for (const auto& [id, waiter] : waiters) {
      if (waiter.after < newest) due.push_back(id);
    }
    for (const std::uint64_t id : due) {
      if (const auto waiter = waiters.extract(id)) waiter.mapped().notify();
    }
  }

  Context& context_;
  const Subject subject_;
  Scales scales_;
  Revision since_ = 0;
  bool has_gap_ = false;  // the changes up to `since_` were dropped, or compacted
  std::deque<Change> changes_;
  std::vector<Event> pending_;
  ForeignTerms foreign_terms_;
  std::uint64_t starts_ = 0;
  std::optional<Watcher::Watch> watch_;
  Tasks tasks_;
};

Feeds::Subscription::Subscription(Feeds& feeds, const Subject& subject, Revision after,
                                  std::function<void()> notify)
    : feed_(*feeds.feeds_.at(subject)), id_(++feeds.last_subscription_) {
  feed_.waiters.emplace(id_, Feed::Waiter{after, std::move(notify)});
}

Feeds::Subscription::~Subscription() { feed_.waiters.erase(id_); }

Feeds::Feeds(Context& context) : context_(context) {}
Feeds::~Feeds() = default;

Task<absl::StatusOr<Reply>> Feeds::Observe(const Subject& subject, Revision after, Revision base,
                                           RetryState& retry) {
  // A revision that is not of this prefix, or of before a restore, is a gap.
  if (after <= base) co_return co_await ReadState(subject, base, /*gap=*/after != 0, retry);
  if (after - base > static_cast<Revision>(context_.client.revision())) {
    absl::StatusOr<Reply> state = co_await ReadState(subject, base, /*gap=*/true, retry);
    if (!state.ok() || state->revision < after) co_return state;
  }
  std::unique_ptr<Feed>& feed = feeds_[subject];
  if (feed == nullptr) feed = std::make_unique<Feed>(context_, subject);
  if (tasks_.empty()) tasks_.Spawn(DropUnused());
  std::optional<Reply> reply = feed->Observe(after, base);
  if (reply.has_value()) co_return *std::move(reply);
  co_return co_await ReadState(subject, base, /*gap=*/true, retry);
}

Task<absl::StatusOr<Reply>> Feeds::ReadState(const Subject& subject, Revision base, bool gap,
                                             RetryState& retry) {
  Queue queue(context_.keys.Of(subject.name));
  const bool is_value = subject.name.kind == ObjectKind::kValue;
  Txn txn{.success = {Read(is_value ? queue.keys().all() : queue.keys().held())}};
  if (!subject.by_prefix && !is_value) txn.success.push_back(Read(queue.keys().foreign()));
  const absl::StatusOr<TxnResponse> response = co_await context_.client.Run(txn, retry);
  if (!response.ok()) co_return response.status();
  if (!subject.by_prefix) {
    for (const OpResponse& each : response->responses) queue.SetAll(each.range.kvs);
  }
  const Scales scales{base, context_.UnixMs()};
  Reply reply{.revision = scales.RevisionOf(response->header.revision)};
  reply.result = Observed{.holder = DescribeHolder(queue, scales), .gap = gap};
  co_return reply;
}

Task<> Feeds::DropUnused() {
  while (!feeds_.empty()) {
    co_await Sleep(context_.loop, kKeptUnused);
    std::erase_if(feeds_, [](const auto& entry) {
      return !std::exchange(entry.second->used, false) && entry.second->waiters.empty();
    });
  }
}

}  // namespace tenure::etcd
