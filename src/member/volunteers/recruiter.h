// The leader's part under dns://. It keeps the replicas' notices, and carries out what the policy
// makes of them.
#ifndef TENURE_MEMBER_VOLUNTEERS_RECRUITER_H_
#define TENURE_MEMBER_VOLUNTEERS_RECRUITER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "member/host.h"
#include "member/membership/changes.h"
#include "member/membership/members.h"
#include "member/replies/responder.h"
#include "member/volunteers/copy_time.h"
#include "member/volunteers/policy.h"
#include "tenure/command.h"

namespace tenure::member {

// A member with a list keeps no notice, and changes nothing. Use it only on the Loop.
class Recruiter final : private Part {
 public:
  Recruiter(Host* host, Members* members, Responder* responder)
      : Part(host), members_(*members), responder_(*responder) {}

  // Answers a request with MemberAction::kVolunteer. This member leads.
  void OnNotice(const RequestRef& asked, ChangeMembers notice);
  // Call it at each heartbeat. A replica needs `required_version` to become a member.
  void Advance(std::uint32_t required_version, const Changes& changes);
  void OnLeadershipLost();

  std::vector<Peer> Invited() const;
  // The volunteers that no message has reached yet. This leader greets them.
  const std::vector<Peer>& unreached() const { return unreached_; }
  bool Leaves(const std::string& name) const;
  // The newest machine version that each recent replica allows. std::nullopt: there is no bound.
  // 0: this leader is too new to know.
  std::optional<std::uint32_t> VersionBound() const;
  // The replicas that are no members, and allow only versions below `version`.
  std::vector<std::string> OlderThan(std::uint32_t version) const;
  // Adds the places, the volunteers and the conditions that concern them.
  void AddTo(ClusterStatus& status) const;
  // Extends the refusal of a new key, if the keys have used up their memory.
  void AddAdviceTo(Reply& refusal) const;

 private:
  struct Heard {
    std::string address;
    VolunteerNotice says;
    Instant at;
    RequestRef asked;
    int failures = 0;
  };
  struct Program {
    std::uint32_t machine_version = 0;
    std::uint32_t version_hold = 0;
    Instant heard_at;
  };
  struct Invitation {
    std::string address;
    Instant since;  // the invitation, and later the first Hello
    bool has_answered = false;
  };

  absl::Duration LedFor() const;
  LimitUse KeyMemory() const;
  const Heard* Find(const std::string& name) const;
  bool IsVolunteer(const std::string& name, const Heard& heard) const;
  bool IsTooOld(const Heard& heard) const { return heard.says.machine_version < required_version_; }
  void UpdateInvitations();
  void GreetUnreached();
  void AddVolunteersTo(ClusterStatus& status) const;

  policy::Facts GatherFacts(const Changes& changes) const;
  policy::Member FactsOf(const std::string& name, const Changes& changes) const;
  absl::Duration SilenceOf(const MemberId& id) const;

  void Invite(const std::string& name);
  void Transfer(const std::string& name);
  void Reconfigure(const policy::Change& change, const policy::Facts& facts);

  Members& members_;
  Responder& responder_;
  CopyTime copy_time_;
  // The last that a replica has announced, or else the default of Replica::Shutdown.
  absl::Duration shutdown_limit_ = absl::Seconds(20);
  std::optional<Instant> led_since_;
  Instant may_transfer_from_;
  std::uint32_t required_version_ = 0;
  std::vector<Peer> unreached_;
  std::map<std::string, Program> programs_;        // by name; they outlast the notices
  std::map<std::string, Heard> notices_;           // by name
  std::map<std::string, Invitation> invitations_;  // by name, until that one is a learner
  std::map<std::string, Instant> member_since_;    // by name: when this leader first saw it
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_VOLUNTEERS_RECRUITER_H_
