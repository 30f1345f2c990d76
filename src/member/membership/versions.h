// Raises the machine version, which selects the state machine's behaviour. During a rolling
// upgrade, all members behave like the older program. When every member's program supports a newer
// version, the leader activates it with a log entry, unless a member holds the version back
// (MemberOptions::machine_version_hold). Also compares the members' permission rules.
#ifndef TENURE_MEMBER_MEMBERSHIP_VERSIONS_H_
#define TENURE_MEMBER_MEMBERSHIP_VERSIONS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "machine/machine.h"
#include "member/access/gate.h"
#include "member/host.h"
#include "member/volunteers/recruiter.h"

namespace tenure::member {

class Versions final : private Part {
 public:
  Versions(Host* host, const Gate* gate, const Recruiter* recruiter, std::uint32_t newest)
      : Part(host), gate_(*gate), recruiter_(*recruiter), newest_(newest) {}

  // The newest machine version that this program supports.
  std::uint32_t newest() const { return newest_; }
  // The machine version in force in the cluster. 0: entry 1 is not applied yet.
  std::uint32_t active() const { return state().version(); }
  // This member's hold. On a leader, the lowest that it has heard of any member. 0: none.
  std::uint32_t Hold() const;
  // The version that a joining member needs. It stays while the member loads a snapshot.
  std::uint32_t required() const { return required_; }
  // Whether a process of that name has lately shown a lower one.
  bool IsTooOld(const std::string& name, Instant now) const;

  // The leader asks the others for their versions, and for the digests of their permissions.
  void Ask();
  void MaybePropose();
  absl::Status Apply(const raft::Entry& entry, machine::Machine& machine);
  // Updates required(). Call it when the machine is replaced.
  void Publish();
  // Forgets a proposed version that is not committed, because the next leader may overwrite its
  // entry.
  void OnLeadershipLost() {
    proposed_ = 0;
    Publish();
  }

  // For the leader's status: the members whose older programs prevent a newer machine version.
  std::optional<Condition> HeldBack() const;
  // The members whose permissions differ from this one's.
  std::vector<std::string> WithOtherPermissions() const;

 private:
  // The newest machine version that the member reported recently. 0: no recent report.
  std::uint32_t VersionOf(const MemberId& id) const;

  const Gate& gate_;
  const Recruiter& recruiter_;
  const std::uint32_t newest_;
  std::uint32_t proposed_ = 0;
  std::uint32_t required_ = 0;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBERSHIP_VERSIONS_H_
