// Sends this member's Hellos and numbered questions. PeerTable has the answers.
#ifndef TENURE_MEMBER_BOOTSTRAP_HELLOS_H_
#define TENURE_MEMBER_BOOTSTRAP_HELLOS_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "member/bootstrap/bootstrap_context.h"
#include "member/bootstrap/formation.h"
#include "member/bootstrap/handshake.h"
#include "member/bootstrap/peer_directory.h"
#include "member/bootstrap/peer_table.h"
#include "tenure/transport.h"

namespace tenure::member {

class Hellos {
 public:
  Hellos(BootstrapContext* context, const PeerDirectory* directory, PeerTable* peers,
         const std::optional<Formation>* formation, Instant now)
      : context_(*context),
        directory_(*directory),
        peers_(*peers),
        formation_(*formation),
        last_question_(context->options().questions_from),
        announce_at_(now) {}

  // A number that is higher than all earlier ones of this process. A retry repeats its number.
  std::uint64_t NewQuestion() { return ++last_question_; }
  // Asks whichever incarnation runs under `name` for its Hello. Question 0 has no number.
  void Ask(const std::string& name, std::uint64_t question = 0);
  // The same for `names`, and for all listed or introduced members.
  void AskAll(std::uint64_t question, const std::set<std::string>& names);
  // Asks these incarnations to agree to a recovery from this member's log.
  void AskToAgree(std::uint64_t question, const std::vector<MemberId>& all);
  // Sends a Hello that needs no answer.
  void Tell(const MemberId& to);
  void Tell(const MemberId& to, const StateReport& report);

  // ---- For Bootstrap

  // `recovers`: this member wants to be recovered itself.
  void Answer(const Statement& question, bool recovers);
  // A member announces itself to all others, until a configuration admits it.
  Instant announce_at() const;
  void AnnounceIfDue();
  void AnnounceSoon() { announce_at_ = Instant::Earlier(announce_at_, context_.After(0, 1)); }
  void AnnounceAnew();

 private:
  Hello Own(std::uint64_t question = 0) const;
  void SendQuestion(const std::string& name, std::uint64_t question);

  BootstrapContext& context_;
  const PeerDirectory& directory_;
  PeerTable& peers_;
  const std::optional<Formation>& formation_;
  std::uint64_t last_question_;
  Instant announce_at_;
  int announcements_ = 0;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_BOOTSTRAP_HELLOS_H_
