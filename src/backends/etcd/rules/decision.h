// The input and the output of the rules. A rule is a pure function from Facts to a Decision.
//
// The facts may be a guess, or out of date. So each write compares all that its safety rests on,
// and an answer without a write needs fresh facts. A Txn may also arrive late, or twice.
#ifndef TENURE_BACKENDS_ETCD_RULES_DECISION_H_
#define TENURE_BACKENDS_ETCD_RULES_DECISION_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "backends/etcd/rules/queue.h"
#include "backends/etcd/schema/api.h"
#include "backends/etcd/schema/key_space.h"
#include "tenure/reply.h"

namespace tenure::etcd {

// What turns stored values into those of replies.
struct Scales {
  Revision base = 0;
  std::int64_t unix_ms = 0;
  // The retention clock has shown `clock_min_s`, and shows at most `clock_max_s` now.
  std::int64_t clock_min_s = 0;
  std::int64_t clock_max_s = 0;

  Revision RevisionOf(EtcdRevision revision) const {
    return base + static_cast<Revision>(revision);
  }
  EtcdRevision EtcdRevisionOf(Revision revision) const {
    return static_cast<EtcdRevision>(revision - base);
  }
};

// The session for which a rule decides.
struct Caller {
  SessionId session = 0;
  std::string instance;
  std::string label;
  LeaseId lease = 0;
};

struct Facts {
  const KeySpace& keys;
  const Caller& caller;
  Scales scales;
  std::vector<const Queue*> queues;  // of the command's names, in their order
  bool fresh = false;                // all was read together, after the command began
  int conflicts = 0;                 // how often the command's compares have failed
  // For CancelWait, if fresh: the receipt of the command to cancel.
  std::optional<Reply> cancelled = {};
};

// In a Put of a Decision: the lease of Decision::new_lease_s.
inline constexpr LeaseId kNewLease = -1;

struct Decision {
  enum class Kind : std::uint8_t {
    kRead,   // decide again, with fresh facts
    kStep,   // run `txn`, and decide again
    kFinal,  // run `txn` if it has an operation; if its compares hold, the answer is `reply`
  };
  Kind kind = Kind::kRead;
  Txn txn = {};  // has no failure branch
  // A grant with token 0 gets the revision of `txn`.
  Reply reply = {};
  std::int64_t new_lease_s = 0;
  bool leaves_keys = false;  // a step writes keys of the request, which a later decision removes
};

inline Decision Step(Txn txn) { return {Decision::Kind::kStep, std::move(txn)}; }
inline Decision Commit(Txn txn, ReplyResult result) {
  return {Decision::Kind::kFinal, std::move(txn), {.result = std::move(result)}};
}
inline Decision Answer(const Facts& facts, Reply reply) {
  return facts.fresh ? Decision{Decision::Kind::kFinal, {}, std::move(reply)} : Decision();
}
inline Decision Answer(const Facts& facts, ReplyResult result) {
  return Answer(facts, Reply{.result = std::move(result)});
}
template <typename... Why>
Reply Refusal(ReplyCode code, const Why&... why) {
  return {.code = code, .message = absl::StrCat(why...)};
}

// `reply` with what only the revision of its write can say.
inline Reply Stamped(Reply reply, Revision revision) {
  reply.revision = revision;
  if (auto* granted = std::get_if<LockGranted>(&reply.result); granted && granted->token == 0)
    granted->token = revision;
  if (auto* started = std::get_if<AttemptStarted>(&reply.result); started && started->token == 0)
    started->token = revision;
  if (auto* written = std::get_if<ValueWritten>(&reply.result)) written->revision = revision;
  return reply;
}

inline bool IsGrant(const Reply& reply) {
  return std::holds_alternative<LockGranted>(reply.result) ||
         std::holds_alternative<AttemptStarted>(reply.result);
}

inline constexpr std::int64_t kSecondNs = 1'000'000'000;
// Rounds up to whole seconds, which etcd's leases have.
inline std::int64_t CeilSeconds(std::int64_t ns) {
  return ns / kSecondNs + (ns % kSecondNs > 0 ? 1 : 0);
}

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RULES_DECISION_H_
