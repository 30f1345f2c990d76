// A fixture with a single Raft core. The test simulates the other members, the disk and the clock.
#ifndef TENURE_TESTS_RAFT_ONE_CORE_H_
#define TENURE_TESTS_RAFT_ONE_CORE_H_

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "raft/core.h"
#include "tests/raft/cluster.h"
#include "tests/raft/values.h"

namespace tenure::raft {

inline Initial Fresh(std::shared_ptr<const Configuration> configuration) {
  Initial initial;
  initial.hard_state.term = 1;
  initial.entries.push_back(FirstEntry(std::move(configuration)));
  return initial;
}

inline Entry Command(Index index, Term term, std::int64_t stamp) {
  Entry entry;
  entry.index = index;
  entry.term = term;
  entry.kind = EntryKind::kCommands;
  entry.stamp_ns = stamp;
  entry.payload = Bytes("x");
  return entry;
}

inline Entry Change(Index index, Term term, std::shared_ptr<const Configuration> configuration) {
  Entry entry = FirstEntry(std::move(configuration));
  entry.index = index;
  entry.term = term;
  return entry;
}

inline AppendRequest Append(Term term, Index prev, Term prev_term, std::vector<Entry> entries,
                            Index commit = 0) {
  AppendRequest request;
  request.term = term;
  request.prev_index = prev;
  request.prev_term = prev_term;
  request.entries = std::move(entries);
  request.commit = commit;
  request.round = 1;
  return request;
}

inline AppendResponse Accept(Term term, Index match, std::uint64_t round) {
  AppendResponse response;
  response.term = term;
  response.accepted = true;
  response.match_index = match;
  response.round = round;
  response.promise_ns = absl::ToInt64Nanoseconds(Options().election_timeout_min);
  return response;
}

// The core under test is the member named "a" (kA). It starts as a follower in term 1, with the
// voters a, b and c.
class OneCoreTest : public ::testing::Test {
 protected:
  OneCoreTest() { Start(); }

  static std::vector<Server> Servers(const std::vector<MemberId>& ids) {
    return Voters(ids)->voters;
  }
  static Initial WithLearnerD() {
    Configuration members = *Voters({kA, kB, kC});
    members.learners = Servers({kD});
    return Fresh(std::make_shared<const Configuration>(members));
  }
  // A four-byte chunk, at `offset`, of an eight-byte snapshot at log index `index`, from the leader
  // of term 2.
  static SnapshotRequest Chunk(Index index, std::uint64_t offset) {
    return {2, {index, 2, 0, Voters({kA, kB, kC}), 8}, offset, Bytes("1234"), 1};
  }

  // Replaces the core by a new one with `options_`.
  void Start(Initial initial = Fresh(Voters({kA, kB, kC}))) {
    core_.emplace(options_, std::move(initial), now_);
    written_ = 0;
  }
  // Advances the clock without firing a timer.
  void Pass(std::int64_t ms) { now_ = now_.PlusNs(ms * kMs); }

  // Gives the core one event. Then reports its writes as durable, unless disk_stalls_ is set.
  Output Step(Event event) {
    sent_.clear();
    Output out = core_->Step(now_, std::move(event));
    Record(out);
    while (!disk_stalls_ && written_ != 0) {
      Record(core_->Step(now_, WriteDurable{std::exchange(written_, 0)}));
    }
    return out;
  }
  Output From(const MemberId& from, Message message) {
    return Step(Received{from, std::move(message)});
  }
  // Advances the clock by one heartbeat interval, and fires the timer.
  Output Beat() {
    Pass(100);
    return Step(Timer{});
  }
  // Advances the clock by the longest election timeout, and fires the timer.
  Output TimeOut() {
    Pass(600);
    return Step(Timer{});
  }
  // Times the core out, and grants it the pre-votes and votes of b and c. Returns the first entry
  // that it appends as leader.
  Entry Win() {
    TimeOut();
    const Term term = core_->term() + 1;
    for (const bool pre_vote : {true, false}) {
      for (const MemberId& voter : {kB, kC}) {
        const Output out = From(voter, VoteResponse{core_->term(), term, pre_vote, true});
        if (core_->role() == Role::kLeader) return out.write->entries.at(0);
      }
    }
    ADD_FAILURE() << "the core was not elected";
    return {};
  }
  // Builds a follower's acknowledgement of the core's newest round. It says that the follower has
  // the whole log and may campaign.
  AppendResponse Ack(std::uint32_t priority = 0) const {
    AppendResponse response = Accept(core_->term(), core_->last_index(), round_);
    response.priority = priority;
    response.candidacy = 1;
    response.promise_ns = absl::ToInt64Nanoseconds(options_.election_timeout_min);
    return response;
  }
  // Builds a follower's refusal of the append with prev_index `prev`. It says that the logs may
  // agree up to index `hint`, which has term 1.
  AppendResponse Refusal(Index prev, Index hint) const {
    return {.term = core_->term(),
            .match_index = hint,
            .hint_term = 1,
            .rejected_prev = prev,
            .round = round_,
            .promise_ns = absl::ToInt64Nanoseconds(options_.election_timeout_min)};
  }
  void BothAck() {
    const AppendResponse ack = Ack();
    for (const MemberId& follower : {kB, kC}) From(follower, ack);
  }
  void Lead() {
    Win();
    BothAck();
  }
  // Applies the committed entries, and offers the core a snapshot of them. True if the core writes
  // it.
  bool TakesSnapshot() {
    Step(Applied{core_->commit_index()});
    return Step(SnapshotPiece{core_->commit_index(), 0, Bytes("state"), true}).write.has_value();
  }

  // The messages of type M that the last Step() sent to `to`, at once or after a write.
  template <typename M>
  std::vector<M> Sent(const MemberId& to) const {
    std::vector<M> found;
    for (const Outgoing& outgoing : sent_) {
      const M* message = std::get_if<M>(&outgoing.message);
      if (message != nullptr && outgoing.to == to) found.push_back(*message);
    }
    return found;
  }
  bool SentNothing() const { return sent_.empty(); }

  Options options_{.self = kA};
  Instant now_ = At(10'000);
  std::optional<Core> core_;
  bool disk_stalls_ = false;
  std::uint64_t round_ = 0;  // the round number of the last append that the core sent

 private:
  void Record(const Output& out) {
    if (out.write.has_value()) written_ = out.write->id;
    sent_.insert(sent_.end(), out.messages.begin(), out.messages.end());
    for (const GatedOutgoing& gated : out.after_write) sent_.push_back(gated.outgoing);
    for (const Outgoing& outgoing : sent_) {
      if (const auto* append = std::get_if<AppendRequest>(&outgoing.message))
        round_ = append->round;
    }
  }

  WriteId written_ = 0;  // the newest write that is not durable
  std::vector<Outgoing> sent_;
};

}  // namespace tenure::raft

#endif  // TENURE_TESTS_RAFT_ONE_CORE_H_
