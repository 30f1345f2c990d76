#include "tests/checker/lock_history.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace tenure::checker {
namespace {

using Kind = LockOperation::Kind;

// The most configurations (see Search) that the linearizability search may visit for one lock.
// Beyond that, the check fails as undecided.
constexpr std::uint64_t kBudget = 200'000;

std::int64_t Ns(absl::Duration time) { return absl::ToInt64Nanoseconds(time); }

// Describes the call that could not be linearized, and the calls close to it in time.
std::string Around(const std::vector<Call<LockOperation>>& calls, std::size_t stuck) {
  const auto show = [](const Call<LockOperation>& call) {
    static constexpr const char* kNames[] = {"granted",     "ends",   "read held by",
                                             "not held by", "shared", "downgraded"};
    return absl::StrCat(
        kNames[static_cast<int>(call.operation.kind)], " ", call.operation.token,
        absl::StrJoin(call.operation.shared, "+"), " [",
        absl::FormatDuration(absl::Nanoseconds(call.start)), " to ",
        call.optional ? "unknown" : absl::FormatDuration(absl::Nanoseconds(call.end)), "]");
  };
  std::string text = absl::StrCat("; cannot linearize: ", show(calls[stuck]), "; nearby calls:");
  int shown = 0;
  for (const Call<LockOperation>& call : calls) {
    if (call.start > calls[stuck].end || call.end < calls[stuck].start - 200'000'000) continue;
    if (call.optional && call.operation.token != calls[stuck].operation.token) continue;
    if (++shown <= 30) absl::StrAppend(&text, " ", show(call), ",");
  }
  return text;
}

}  // namespace

LockHistory::Id LockHistory::Asked(const std::string& lock, SessionId session, absl::Duration now,
                                   bool to_share) {
  waits_.push_back({lock, session, Ns(now), 0, to_share});
  return waits_.size() - 1;
}

void LockHistory::Granted(Id wait, Revision token, bool shared, absl::Duration now) {
  Wait& asked = waits_[wait];
  asked.token = token;
  const Kind kind = shared ? Kind::kShare : Kind::kAcquire;
  calls_of_[asked.lock].push_back({{kind, token}, asked.asked, Ns(now), false});
}

LockHistory::Id LockHistory::BeginChange(const std::string& lock, const LockOperation& operation,
                                         absl::Duration now) {
  open_.push_back({lock, operation.token, Ns(now)});
  calls_of_[lock].push_back({operation, Ns(now), kNeverEnds, true});
  open_.back().place = calls_of_[lock].size() - 1;
  return open_.size() - 1;
}

LockHistory::Id LockHistory::Unlocking(const std::string& lock, Revision token,
                                       absl::Duration now) {
  return BeginChange(lock, {Kind::kEnd, token}, now);
}

LockHistory::Id LockHistory::Downgrading(const std::string& lock, Revision token,
                                         absl::Duration now) {
  return BeginChange(lock, {Kind::kDowngrade, token}, now);
}

void LockHistory::Unlocked(Id unlock, bool held, absl::Duration now) {
  const Open& open = open_[unlock];
  Call<LockOperation>& call = calls_of_[open.lock][open.place];
  if (held) {
    call.end = Ns(now);
    call.optional = false;
  } else if (Ns(now) > open.start) {
    // Records a "not held" answer only if it took time. An instant answer came from the client
    // library itself, whose lease had expired, and says nothing about the cluster's state.
    calls_of_[open.lock].push_back({{Kind::kNotHeld, open.token}, open.start, Ns(now), false});
  }
}

void LockHistory::MayEnd(const std::string& lock, Revision token, absl::Duration now) {
  calls_of_[lock].push_back({{Kind::kEnd, token}, Ns(now), kNeverEnds, true});
}

void LockHistory::AllMayEnd(absl::Duration now) { wipes_.push_back(Ns(now)); }

LockHistory::Id LockHistory::Reading(const std::string& lock, absl::Duration now) {
  open_.push_back({lock, 0, Ns(now)});
  return open_.size() - 1;
}

void LockHistory::Read(Id read, Revision holder, SessionId session, absl::Duration now) {
  const Open& open = open_[read];
  calls_of_[open.lock].push_back({{Kind::kRead, holder}, open.start, Ns(now), false});
  if (holder != 0) seen_[open.lock][holder].push_back({session, false, Ns(now)});
}

void LockHistory::ReadShared(Id read, const std::vector<Sharer>& sharers, absl::Duration now) {
  const Open& open = open_[read];
  LockOperation operation{Kind::kRead};
  for (const Sharer& sharer : sharers) {
    operation.shared.push_back(sharer.token);
    seen_[open.lock][sharer.token].push_back({sharer.session, true, Ns(now)});
  }
  std::sort(operation.shared.begin(), operation.shared.end());
  calls_of_[open.lock].push_back({std::move(operation), open.start, Ns(now), false});
}

// A read must show each token with the session that it was granted to. A read may also show a token
// that no client received, because the client gave up its wait or died. Such a grant was never
// downgraded, so the read shows its original mode. For each such token, the session must have a
// separate unanswered acquire that began before the token was seen.
std::string LockHistory::AddUnreportedGrants(const std::string& lock, Calls* calls) const {
  std::map<Revision, SessionId> reported;
  std::map<Requester, std::vector<std::int64_t>> asked;  // start times of unanswered waits
  for (const Wait& wait : waits_) {
    if (wait.lock != lock) continue;
    if (wait.token == 0) {
      asked[{wait.session, wait.to_share}].push_back(wait.asked);
      continue;
    }
    reported.emplace(wait.token, wait.session);
    for (const std::int64_t wipe : wipes_) {
      if (wait.asked < wipe) calls->push_back({{Kind::kEnd, wait.token}, wipe, kNeverEnds, true});
    }
  }
  const auto seen = seen_.find(lock);
  if (seen == seen_.end()) return "";
  std::map<Requester, std::vector<std::int64_t>> unreported;  // when each token was first seen
  for (const auto& [token, sights] : seen->second) {
    const auto known = reported.find(token);
    const Seen& first = sights.front();
    for (const Seen& sight : sights) {
      if (sight.session != (known == reported.end() ? first.session : known->second))
        return absl::StrCat("session ", sight.session, " was seen to hold ", lock, " with token ",
                            token, ", which belongs to another session");
    }
    if (known != reported.end()) continue;
    const Requester requester{first.session, first.shares};
    const std::vector<std::int64_t>& waits = asked[requester];
    std::int64_t by = kNeverEnds;
    for (const Seen& sight : sights) by = std::min(by, sight.end);
    unreported[requester].push_back(by);
    const Kind kind = first.shares ? Kind::kShare : Kind::kAcquire;
    const std::int64_t since =
        waits.empty() ? kNeverEnds : *std::min_element(waits.begin(), waits.end());
    calls->push_back({{kind, token}, since, kNeverEnds, true});
    calls->push_back({{Kind::kEnd, token}, since, kNeverEnds, true});
  }
  for (auto& [requester, sights] : unreported) {
    std::vector<std::int64_t>& waits = asked[requester];
    std::sort(sights.begin(), sights.end());
    std::sort(waits.begin(), waits.end());
    for (std::size_t i = 0; i < sights.size(); ++i) {
      if (i < waits.size() && waits[i] <= sights[i]) continue;
      return absl::StrCat("session ", requester.first, " was seen to ",
                          requester.second ? "share " : "hold ", lock, " by ", i + 1,
                          " tokens that it never received, but had fewer unanswered waits");
    }
  }
  return "";
}

std::string LockHistory::Check(std::uint64_t* operations, std::uint64_t* slow) const {
  for (const auto& [lock, recorded] : calls_of_) {
    Calls calls = recorded;
    if (std::string wrong = AddUnreportedGrants(lock, &calls); !wrong.empty()) return wrong;
    const Result result = CheckLock(calls, kBudget);
    *operations += calls.size();
    *slow += result.fast ? 0 : 1;
    if (result.verdict == Verdict::kLinearizable) continue;
    return absl::StrCat(
        "the history of ", lock, ", of ", calls.size(), " calls, is ",
        result.verdict == Verdict::kViolated ? "not linearizable" : "not decided within the budget",
        " (", result.configurations, " configurations)",
        result.verdict == Verdict::kViolated ? Around(calls, result.stuck) : "");
  }
  return "";
}

}  // namespace tenure::checker
