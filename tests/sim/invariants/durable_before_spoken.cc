// The term, vote, log and snapshot that a message reports are durable before it is sent. A
// complete, durable snapshot counts as the log up to its index. Ongaro's dissertation, section 3.8
// ("before responding to RPCs").
#include <variant>

#include "absl/strings/str_cat.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

class DurableBeforeSpoken final : public Invariant {
 public:
  explicit DurableBeforeSpoken(Scene& scene) : Invariant(scene, "durable before spoken") {}

  void OnSend(const Actor& actor, const Envelope& envelope) override {
    const auto* message = std::get_if<raft::Message>(&envelope.body);
    if (message == nullptr) return;
    const IncarnationFacts& facts = *actor.facts;
    const raft::HardState& durable = facts.durable.hard_state();
    const auto sent_too_early = [&](absl::string_view what, Term term) {
      Fail(absl::StrCat(facts.id.ToString(), " says ", what, " in term ", term, ", but has term ",
                        durable.term, " with a vote for ",
                        durable.vote.empty() ? "nobody" : durable.vote.ToString(),
                        " and a log up to ", facts.durable.last_index(), " on its disk"));
    };
    if (const auto* ask = std::get_if<raft::VoteRequest>(message)) {
      if (ask->pre_vote) return;
      if (durable.term < ask->term || (durable.term == ask->term && durable.vote != facts.id))
        sent_too_early("\"vote for me\"", ask->term);
    } else if (const auto* vote = std::get_if<raft::VoteResponse>(message)) {
      if (vote->pre_vote || !vote->granted) return;
      if (durable.term < vote->request_term ||
          (durable.term == vote->request_term && durable.vote != envelope.to))
        sent_too_early(absl::StrCat("\"my vote is ", envelope.to.ToString(), "'s\""),
                       vote->request_term);
    } else if (const auto* append = std::get_if<raft::AppendRequest>(message)) {
      if (durable.term < append->term) sent_too_early("\"I lead\"", append->term);
    } else if (const auto* now = std::get_if<raft::TimeoutNow>(message)) {
      if (durable.term < now->term) sent_too_early("\"campaign\"", now->term);
    } else if (const auto* chunk = std::get_if<raft::SnapshotRequest>(message)) {
      if (durable.term < chunk->term) return sent_too_early("\"I lead\"", chunk->term);
      if (facts.durable.snapshot_index() < chunk->snapshot.index)
        sent_too_early(absl::StrCat("\"my snapshot is ", chunk->snapshot.index, "\""), chunk->term);
    } else if (const auto* wants = std::get_if<raft::SnapshotResponse>(message)) {
      if (durable.term < wants->term) return sent_too_early("\"go on\"", wants->term);
      if (facts.durable.BytesOf(wants->index) < wants->offset)
        sent_too_early(
            absl::StrCat("\"I have snapshot ", wants->index, " up to byte ", wants->offset, "\""),
            wants->term);
    } else if (const auto* answer = std::get_if<raft::AppendResponse>(message)) {
      // Checked in any term: applied entries are committed, so a later leader cannot have truncated
      // them.
      if (facts.durable.last_index() < answer->applied)
        return sent_too_early(absl::StrCat("\"I have applied ", answer->applied, "\""),
                              answer->term);
      if (!answer->accepted) return;
      if (durable.term < answer->term) return sent_too_early("\"accepted\"", answer->term);
      // Checked only while the term is unchanged, because a later leader may have truncated the
      // entries since. Such an outdated acknowledgement is as harmless as one that the network
      // delayed.
      if (durable.term == answer->term && facts.durable.last_index() < answer->match_index)
        sent_too_early(absl::StrCat("\"I have all up to ", answer->match_index, "\""),
                       answer->term);
    }
  }
};

}  // namespace

std::unique_ptr<Invariant> NewDurableBeforeSpoken(Scene& scene) {
  return std::make_unique<DurableBeforeSpoken>(scene);
}

}  // namespace tenure::sim
