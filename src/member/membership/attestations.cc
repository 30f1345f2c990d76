#include "member/membership/attestations.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"

namespace tenure::member {
namespace {

bool RecordTerm(raft::Attested& record, Term term) {
  if (term <= record.term) return false;
  // In a new term, entries that the member acknowledged but did not apply may be overwritten.
  record = {.who = std::move(record.who), .term = term, .applied = record.applied};
  return true;
}

bool RecordVote(raft::Attested& record, Term term, const MemberId& vote) {
  const bool newer = RecordTerm(record, term);
  if (term != record.term || record.vote == vote) return newer;
  record.vote = vote;
  return true;
}

bool RecordAppendResponse(raft::Attested& record, const raft::AppendResponse& answer,
                          TermOf term_of) {
  bool changed = false;
  if (answer.applied > record.applied) {
    // No new write is needed if the recorded match_index already covers the applied index.
    changed = answer.applied > record.match_index;
    record.applied = answer.applied;
  }
  if (!answer.accepted) return changed;
  changed |= RecordTerm(record, answer.term);
  if (answer.term != record.term || answer.match_index <= record.match_index) return changed;
  const Term term = term_of(answer.term, answer.match_index);
  if (term == 0) return changed;
  record.match_index = answer.match_index;
  record.match_term = term;
  return true;
}

// Records how much of its own log a leader has made durable. No entry term is needed (match_term
// 0), because a leader never overwrites its own log.
bool RecordAppendRequest(raft::Attested& record, const raft::AppendRequest& request) {
  const bool newer = RecordTerm(record, request.term);
  if (request.term != record.term || request.durable <= record.match_index) return newer;
  record.match_index = request.durable;
  record.match_term = 0;
  return true;
}

}  // namespace

bool Record(raft::Attested& record, const raft::Message& message, const MemberId& receiver,
            TermOf term_of) {
  if (const auto* answer = std::get_if<raft::AppendResponse>(&message))
    return RecordAppendResponse(record, *answer, term_of);
  if (const auto* request = std::get_if<raft::AppendRequest>(&message))
    return RecordAppendRequest(record, *request);
  if (const auto* ask = std::get_if<raft::VoteRequest>(&message))
    return !ask->pre_vote && RecordVote(record, ask->term, record.who);
  if (const auto* vote = std::get_if<raft::VoteResponse>(&message))
    return vote->granted && !vote->pre_vote && RecordVote(record, vote->request_term, receiver);
  if (const auto* now = std::get_if<raft::TimeoutNow>(&message))
    return RecordTerm(record, now->term);
  if (const auto* chunk = std::get_if<raft::SnapshotRequest>(&message))
    return RecordTerm(record, chunk->term);
  if (const auto* wants = std::get_if<raft::SnapshotResponse>(&message))
    return RecordTerm(record, wants->term);
  return false;
}

void Attestations::Heard(const MemberId& from, const raft::Message& message,
                         const MemberId& receiver, TermOf term_of) {
  auto record =
      std::ranges::find_if(records_, [&](const raft::Attested& each) { return each.who == from; });
  if (record != records_.end()) {
    changed_ |= Record(*record, message, receiver, term_of);
    return;
  }
  raft::Attested first{.who = from};
  if (!Record(first, message, receiver, term_of)) return;
  records_.push_back(std::move(first));
  changed_ = true;
}

raft::Attested Attestations::Of(const MemberId& who) const {
  for (const raft::Attested& record : records_) {
    if (record.who == who) return record;
  }
  return {.who = who};
}

void Attestations::Keep(const raft::Configuration& configuration) {
  changed_ |= std::erase_if(records_, [&](const raft::Attested& record) {
                return configuration.Find(record.who) == nullptr;
              }) > 0;
}

std::optional<std::vector<raft::Attested>> Attestations::PopChanged() {
  if (!std::exchange(changed_, false)) return std::nullopt;
  return records_;
}

StoredState::StoredState(const Recovered& recovered)
    : hard_state_(recovered.hard_state),
      trimmed_through_(recovered.trimmed_through),
      last_index_(recovered.trimmed_through + recovered.entries.size()) {
  for (const raft::Entry& entry : recovered.entries) {
    if (runs_.empty() || runs_.back().term != entry.term)
      runs_.push_back({entry.index, entry.term});
  }
}

// Whether the log has an entry at `index` with `term` (0: any term). A trimmed entry counts as
// present, because it was committed.
bool StoredState::Holds(Index index, Term term) const {
  if (index <= trimmed_through_) return true;
  if (index > last_index_) return false;
  const auto after = std::ranges::upper_bound(runs_, index, {}, &Run::first);
  return term == 0 || (after != runs_.begin() && std::prev(after)->term == term);
}

std::string StoredState::Missing(const raft::Attested& attested) const {
  if (attested.term > hard_state_.term) {
    return absl::StrCat("term ", attested.term, ", but its storage has term ", hard_state_.term);
  }
  if (attested.term == hard_state_.term) {
    if (!attested.vote.empty() && hard_state_.vote != attested.vote) {
      return absl::StrCat("its vote for ", attested.vote.ToString(), " in term ", attested.term);
    }
    if (attested.match_index != 0 && !Holds(attested.match_index, attested.match_term)) {
      return absl::StrCat("entry ", attested.match_index, " in term ", attested.term,
                          ", but its log ends at ", last_index_);
    }
  }
  if (last_index_ < attested.applied) {
    return absl::StrCat("entry ", attested.applied, ", which it had applied, but its log ends at ",
                        last_index_);
  }
  return "";
}

}  // namespace tenure::member
