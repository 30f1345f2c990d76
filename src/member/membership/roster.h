// Decides which senders count as members. The transport only proves a sender's name, and a client
// or a removed member can prove a name too.
//
// A member trusts its leader, the members in its log's newest configuration, and the members that
// an operator is adding. Its log may lack the newest members. So while it has no leader, it also
// trusts:
//
// 1. A name for which a trusted member vouches. A leader, or a member without a leader, vouches by
//    its probe. A follower vouches for its leader when asked. All releases do both.
// 2. A name in its static list, if it has no configuration yet.
// 3. A name in its static list that it has never seen in a configuration, once all trusted members
//    have been without a leader for a while. That is how an operator vouches.
// 4. Any name, if the transport admits plain text. A sender can choose its name there. So a refusal
//    would protect nothing, and could cost the cluster its majority.
#ifndef TENURE_MEMBER_MEMBERSHIP_ROSTER_H_
#define TENURE_MEMBER_MEMBERSHIP_ROSTER_H_

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "member/access/gate.h"
#include "member/bootstrap/handshake.h"
#include "member/host.h"
#include "member/membership/members.h"
#include "tenure/transport.h"

namespace tenure::member {

class Roster final : private Part {
 public:
  // `names_proved`: the transport admits only senders whose certificate has their name.
  Roster(Host* host, const Members* members, Gate* gate, bool names_proved);

  // False if the member must ignore this message, which is no handshake.
  bool Admit(const Envelope& envelope);
  // The same for a handshake. May strip a stranger's down to its harmless part.
  bool Admit(const ClusterId& cluster, const MemberId& from, DecodedHandshake& handshake);
  // Call once a turn. Logs and audits the senders that stay untrusted ("strangers"), and updates
  // the state for rule 3.
  void Advance();
  // The ignored senders. Absent if this member knows a leader, or has reported no stranger lately.
  std::optional<Condition> Advice(Instant now) const;
  // The strangers that have lately spoken as members of this member's cluster.
  std::vector<std::string> IgnoredCallers() const;

 private:
  struct Caller {
    Instant heard;
    Instant report_at;
    bool reported = false;
    bool same_cluster = false;
  };

  bool Trusts(const std::string& name) const;
  bool HasConfiguration() const { return has_core() && !core().configuration().voters.empty(); }
  void Vouch(const std::string& name);
  void AskWhoLeads();
  void AnswerWhoLeads(const MemberId& asker);
  void HandleAnswer(const ForwardedReplies& answer);
  void NoteStranger(const ClusterId& cluster, const std::string& name);
  void NoteConfiguration();
  void Report(const std::string& who);

  const Members& members_;
  Gate& gate_;
  const bool names_proved_;
  // Names for which a trusted member has vouched (rule 1), and when each vouching expires.
  std::map<std::string, Instant> vouched_;
  std::set<std::string>
      only_listed_;  // listed names that this process never saw in a configuration
  Index noted_ = 0;  // the log index of the configuration that `only_listed_` reflects
  // From this time on, the names in `only_listed_` are trusted (rule 3). Any sign of a leader
  // postpones it.
  Instant trust_listed_from_ = Instant::InfiniteFuture();
  std::map<std::string, Caller> strangers_;
  Instant ask_at_;
  // The earliest time for the next log line about strangers that `strangers_` has no room for.
  Instant report_others_at_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBERSHIP_ROSTER_H_
