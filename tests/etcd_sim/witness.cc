#include "tests/etcd_sim/witness.h"

#include <limits>
#include <utility>
#include <vector>

#include "backends/etcd/rpc/signal.h"
#include "tests/etcd_sim/pending.h"

namespace tenure::etcd {

Witness::Witness(Auditor& auditor, Loop& loop, const Coordinator& coordinator, Name name,
                 bool by_prefix)
    : auditor_(auditor),
      loop_(loop),
      name_(std::move(name)),
      by_prefix_(by_prefix),
      observer_(by_prefix                         ? coordinator.ObservePrefix(name_.name)
                : name_.kind == ObjectKind::kLock ? coordinator.mutex(name_.name).Observe()
                                                  : coordinator.election(name_.name).Observe()) {}

Task<> Witness::Run() {
  while (true) {
    Pending<absl::StatusOr<News>> next(loop_);
    observer_.Next(absl::InfiniteDuration(), next.Callback());
    const absl::StatusOr<News> news = co_await next.Get();
    if (news.ok()) {
      Hear(*news);
    } else {
      co_await Sleep(loop_, absl::Milliseconds(500));
    }
  }
}

void Witness::CheckComplete() {
  auditor_.Require(since_ != 0, "the observer of ", name_.name, " has heard nothing");
  CheckHeardBefore(std::numeric_limits<Revision>::max());
}

void Witness::Hear(const News& news) {
  const Change& change = news.change;
  if (news.initial || news.gap) {
    since_ = change.revision;
    return;
  }
  CheckHeardBefore(change.revision);
  if (change.label.starts_with("etcd lease")) return;  // a Go client
  const ChangeKind kind =
      change.kind == ChangeKind::kHandedOver ? ChangeKind::kReleased : change.kind;
  const std::vector<Auditor::Happened>& history = auditor_.history();
  for (std::size_t i = next_; i < history.size(); ++i) {
    const Auditor::Happened& one = history[i];
    if (one.revision == change.revision && one.token == change.token && Concerns(one.name) &&
        (!by_prefix_ || one.name.name == change.lock) && one.kind.value_or(kind) == kind &&
        heard_.insert(i).second)
      return;
  }
  auditor_.Require(false, "the observer of ", name_.name, " hears of a change of kind ",
                   static_cast<int>(kind), " that did not happen, ",
                   auditor_.Now() - change.revision, " revisions ago");
}

void Witness::CheckHeardBefore(Revision revision) {
  const std::vector<Auditor::Happened>& history = auditor_.history();
  for (; next_ < history.size() && history[next_].revision < revision; ++next_) {
    const Auditor::Happened& one = history[next_];
    auditor_.Require(one.revision <= since_ || !Concerns(one.name) || heard_.contains(next_),
                     "the observer of ", name_.name, " misses a change, ",
                     auditor_.Now() - one.revision, " revisions ago");
  }
}

bool Witness::Concerns(const Name& name) const {
  return by_prefix_ ? name.kind == name_.kind && name.name.starts_with(name_.name) : name == name_;
}

}  // namespace tenure::etcd
