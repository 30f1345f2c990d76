#include "backends/etcd/rules/grants.h"

#include <algorithm>
#include <utility>

#include "backends/etcd/rules/checks.h"
#include "backends/etcd/rules/holds.h"
#include "backends/etcd/rules/retention.h"
#include "backends/etcd/rules/room.h"
#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/txn.h"

namespace tenure::etcd {
namespace {

// Adds what the reply says about one hold.
void Report(const Claim& hold, LockGranted& granted) {
  if (hold.part == 0) granted.fence = hold.fence;
  if (!hold.seats.empty()) granted.seat = hold.seats[0].first;
  if (hold.permits > 1) granted.seats = hold.seats;
  if (hold.parts < 2 || hold.parts > kLocksAtOnceMax || hold.part >= hold.parts) return;
  granted.fences.resize(hold.parts);
  granted.fences[hold.part] = hold.fence;
}

// A reader joins the fence of the readers that hold. One of them must still do so: otherwise a
// resource would go on admitting readers that were lost before this one came. That also proves that
// nothing keeps readers out, so readers that join at once do not disturb each other.
void JoinReaders(const Queue& queue, const Scales& scales, Claim& reader, Txn& txn) {
  const Claim& newest = *queue.AllHolders().back();
  reader.fence = newest.fence != 0 ? newest.fence : scales.RevisionOf(newest.created);
  txn.compare.push_back(CreatedAt(queue.keys().Holder(newest.id), newest.created));
}

AttemptStarted StartAttempt(const Request& request, const Facts& facts, Txn& txn) {
  const Begin& begin = *request.begin;
  const Queue& queue = *facts.queues.back();
  Record record;
  if (const Record* const earlier = LiveRecord(queue, facts.scales)) record = *earlier;
  record.fingerprint = begin.fingerprint;
  // A Begin that has waited keeps the retention that other waiters have asked for.
  const bool waited = facts.queues[0]->FindWaiter(request.id) != nullptr ||
                      facts.queues[0]->FindChosen(request.id) != nullptr;
  record.retention_s = std::max(CeilSeconds(begin.retention_ns), waited ? record.retention_s : 0);
  record.settled = false;
  AttemptStarted started{0, record.point, ++record.attempts};
  WriteRecord(facts.keys, facts.scales, queue, std::move(record), txn);
  return started;
}

}  // namespace

Decision Grant(const Request& request, const Facts& facts, Txn txn) {
  LockGranted granted;
  for (std::size_t i = 0; i < facts.queues.size(); ++i) {
    const Queue& queue = *facts.queues[i];
    const NameKeys& keys = queue.keys();
    // An attempt with a lock has one claim for both its names.
    Claim hold = request.claims[std::min(i, request.claims.size() - 1)];
    hold.since_unix_ms = facts.scales.unix_ms;
    if (hold.mode == LockMode::kShared && !queue.holders().empty()) {
      JoinReaders(queue, facts.scales, hold, txn);
    } else {
      // Not the revision of the read: this way an exclusive grant is safe even if a watch has
      // missed an event.
      txn.compare.push_back(NoneModifiedAfter(keys.held(), queue.HeldModified()));
    }
    if (hold.mode == LockMode::kPermits) hold.seats = FreeSeats(queue, hold.permits);
    if (request.begin.has_value()) SetDeadline(hold, request.begin->deadline_ns, facts.scales);
    txn.success.push_back(Write(keys.Holder(request.id), Encode(hold), facts.caller.lease));
    if (keys.has_tickets())
      txn.success.push_back(Write(keys.Ticket(request.id), hold.value, facts.caller.lease));
    if (hold.delay_ns > 0)
      txn.success.push_back(Write(keys.delay(), Encode(Delay{.delay_ns = hold.delay_ns})));
    Report(hold, granted);
  }
  if (!request.begin.has_value()) return Commit(std::move(txn), std::move(granted));
  AttemptStarted started = StartAttempt(request, facts, txn);
  return Commit(std::move(txn), std::move(started));
}

std::optional<ReplyResult> EarlierGrant(const ClaimId& id, const Facts& facts,
                                        const std::vector<Notice>& lost) {
  LockGranted granted;
  std::optional<AttemptStarted> started;
  const auto report = [&](const Claim& hold, Revision token) {
    granted.token = token;
    Report(hold, granted);
    if (!hold.operation.name.empty()) started = AttemptStarted{token};
  };
  for (const Notice& notice : lost) report(notice.hold, notice.token);
  for (const Queue* queue : facts.queues) {
    if (const Claim* const hold = queue->FindHolder(id))
      report(*hold, facts.scales.RevisionOf(hold->created));
  }
  if (granted.token == 0) return std::nullopt;
  if (!started.has_value()) return granted;
  for (const Queue* queue : facts.queues) {
    if (!queue->record().has_value()) continue;
    started->point = queue->record()->point;
    started->attempts = queue->record()->attempts;
  }
  return *std::move(started);
}

}  // namespace tenure::etcd
