#include "member/membership/restart_check.h"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace tenure::member {
namespace {

// The first this many queries to a silent member are sent one heartbeat interval apart, so that its
// answer arrives before this member may vote. Later queries are rarer.
constexpr int kFrequentQueries = 20;
constexpr int kRareQueryHeartbeats = 10;  // heartbeat intervals between the later queries

}  // namespace

void RestartCheck::Record(const MemberId& from, const raft::Message& message) {
  if (core().configuration().Find(from) == nullptr) return;
  records_.Heard(from, message, self(), [this](Term term, Index index) {
    return leading() && core().term() == term ? core().TermAt(index) : 0;
  });
}

void RestartCheck::Begin(const Recovered& recovered) {
  records_ = Attestations(recovered.attested);
  asking_.emplace(recovered);
  asking_->ask_all_until = Now() + host_.options().election_timeout_max;
}

// A new Raft message would overwrite the peer's record of this member. That record may be the only
// evidence that this member's storage lost data.
bool RestartCheck::MaySpeakTo(const MemberId& to) {
  if (!asking_.has_value() || asking_->answered.contains(to.name)) return true;
  host_.Send({to.name, 0}, Handshake(AttestationQuery{process_}));
  return false;
}

std::vector<Peer> RestartCheck::NotYetAnswered() const {
  std::vector<Peer> missing;
  const raft::Configuration& now =
      asking_->newest_end > host_.log_end() ? *asking_->newest : core().configuration();
  const auto add = [&missing](const std::vector<raft::Server>& servers) {
    for (const raft::Server& server : servers) missing.push_back({server.id.name, server.address});
  };
  add(now.voters);
  add(now.voters_outgoing);
  // The other members may have become voters since. But they may be gone, so they are waited for
  // only while this member gives no vote anyway.
  if (!Now().Reached(asking_->ask_all_until)) {
    add(now.learners);
    missing.insert(missing.end(), members_.listed().begin(), members_.listed().end());
  }
  // Members are asked by name, because the current incarnation may have records even if this
  // member's old log names an earlier one. A member that is in no cluster or in another one has no
  // records, and is not waited for.
  std::erase_if(missing, [this](const Peer& peer) {
    return peer.name == self().name || asking_->answered.contains(peer.name) ||
           peers().IsElsewhere(peer.name, Now());
  });
  return missing;
}

void RestartCheck::Advance() {
  if (!asking_.has_value() || !Now().Reached(asking_->ask_at)) return;
  std::set<std::string> missing;
  for (const Peer& peer : NotYetAnswered()) {
    missing.insert(peer.name);
    if (asking_->newest_end > host_.log_end()) members_.directory().Introduce(peer);
  }
  if (missing.empty()) {
    asking_.reset();
    if (host_.options().strict_restart)
      Log(LogLevel::kInfo, "all other members confirmed its data: it may vote",
          {{"event", "data_confirmed"}});
    host_.Step(raft::AllowVotes{});
    return;
  }
  if (host_.options().strict_restart && asking_->asked == kFrequentQueries) {
    Log(LogLevel::kWarning,
        absl::StrCat("does not vote until ", absl::StrJoin(missing, ", "),
                     " confirmed its data: --strict-restart"),
        {{"event", "data_unconfirmed"}, {"peers", absl::StrJoin(missing, ",")}});
  }
  const bool often = ++asking_->asked <= kFrequentQueries;
  asking_->ask_at = Now() + (often ? 1 : kRareQueryHeartbeats) * heartbeat();
  const std::uint64_t question = host_.hellos().NewQuestion();
  for (const std::string& name : missing) {
    host_.Send({name, 0}, Handshake(AttestationQuery{process_}));
    host_.hellos().Ask(name, question);  // finds out whether it left the cluster
  }
}

// Even a member that this log does not name gets an answer.
void RestartCheck::OnQuery(const ClusterId& cluster, const MemberId& from,
                           const AttestationQuery& query) {
  if (!has_core() || cluster != host_.cluster()) return;
  // Tells the core only once that the peer has restarted, although the peer's process may repeat
  // its query.
  if (std::exchange(asked_by_[from.name], query.process) != query.process)
    host_.Step(raft::PeerRestarted{from});
  const LogEnd end = host_.log_end();
  auto configuration = std::make_shared<const raft::Configuration>(core().configuration());
  host_.Send(from, Handshake(Attestation{records_.Of(from), query.process, std::move(configuration),
                                         end.term, end.index}));
}

void RestartCheck::OnAnswer(const ClusterId& cluster, const MemberId& from,
                            const Attestation& attestation) {
  if (!has_core() || cluster != host_.cluster()) return;
  if (!asking_.has_value() || attestation.what.who != self()) return;
  if (attestation.process != process_) return;  // an answer to an earlier process
  // Ignores a second answer. This member has sent that peer Raft messages since the first, so the
  // peer's record is newer than the state at the start.
  if (asking_->answered.contains(from.name)) return;
  const std::string missing = asking_->found.Missing(attestation.what);
  if (!missing.empty()) {
    return life_.EraseAndStop(absl::StrCat("its storage went back: ", from.name,
                                           " heard it attest ", missing,
                                           ". It starts over without data, and is replaced: "
                                           "never restore an older copy of a member's data"));
  }
  asking_->answered.insert(from.name);
  const LogEnd end{attestation.last_term, attestation.last_index};
  if (attestation.configuration != nullptr && end > asking_->newest_end) {
    asking_->newest_end = end;
    asking_->newest = attestation.configuration;
  }
  if (NotYetAnswered().empty()) asking_->ask_at = Now();
}

}  // namespace tenure::member
