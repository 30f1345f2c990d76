// The implementation of Machine, shared by machine.cc and the snapshot code.
#ifndef TENURE_MACHINE_MACHINE_IMPL_H_
#define TENURE_MACHINE_MACHINE_IMPL_H_

#include <cstdint>
#include <vector>

#include "absl/types/span.h"
#include "codec/fields.h"
#include "machine/core.h"
#include "machine/locks/locks.h"
#include "machine/machine.h"
#include "machine/sessions.h"

namespace tenure::machine {

// Dispatches commands to the tables and does the work common to all commands. To add a table, add a
// member here and keep the table's per-session state in Session.
class Machine::Impl {
 public:
  Impl() : sessions(&core), locks(&core, &sessions) {}
  Impl(const Impl&) = delete;
  ~Impl() {
    if (core.frozen != nullptr) core.frozen->Abandon();
  }

  void PassTime(std::int64_t stamp_ns);
  TENURE_INLINE inline void Run(const Command& command, Reply& reply);
  // Recounts quota usage from scratch. Machine's comment gives the cost. The bytes of the
  // prefixes in `known` are taken from there.
  void RecountUsage(absl::Span<const QuotaUse> known = {});

  // Call when a cluster begins. Observers may have seen changes of an earlier cluster that this
  // state lacks, and would show them for ever. So they get a gap.
  void ForgetEarlierChanges();

  // Starts the hash from the present state, so that it shows differences that arose earlier. Linear
  // in the number of sessions, holds and waits. Keys count only by their sums, because a visit to
  // each would block the member for seconds.
  void RestartHash();

  std::vector<LimitUse> ListLimits() const;
  void HashLimits();
  void Read(const ReadHistory& read, Reply& reply) const;

  Core core;
  Sessions sessions;
  Locks locks;

 private:
  TENURE_INLINE inline void RunInSession(const Command& command, Reply& reply);
  TENURE_INLINE inline void RunOnce(Session& session, const Command& command, Reply& reply);
  bool HasOutcome(const Operation& operation) const;
  void Execute(Session& session, const Command& command, Reply& reply);
  void Run(Session& session, Sequence sequence, const CancelWait& cancel, Reply& reply);
  void Run(const SetQuota& set, Reply& reply);
  void Run(const Command& command, const SetLimits& set, Reply& reply);
  void Run(const Command& command, const InitCluster& init, Reply& reply);
  void Run(const Command& command, const SetHistory& set, Reply& reply);
  void AnswerForDead(const Session& session, const Command& command, Reply& reply) const;
  void CleanUp();
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_MACHINE_IMPL_H_
