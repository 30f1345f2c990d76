// Runs a scenario on a cluster of Raft cores. A scenario is a text of commands, each followed by
// its expected output. Output lines are indented by two blanks.
//
// Set-up, before the members start:
//   cluster n1 n2 n3             the voters; each starts with entry 1, term 1, incarnation 1
//   member n1 log=1,1,2 term=3 vote=n2 may-vote=600ms
//                                the terms of its entries from index 1 on, its hard state, and when
//                                it may first vote
//   spare n4 n5                  further members, which are in no configuration yet
//   options entries=2 bytes=9 inflight=1 heartbeat=100ms min=300ms max=600ms spare-delay=1ms
//                                the options of all members; must come before `cluster`
// At any time:
//   show results|all|nothing     prints roles, commits and reads; also writes and messages; nothing
//   auto on|off                  whether `settle` follows every command (default: off)
//   apply on|off                 whether committed entries are applied at once (default: on)
//   advance 100ms                advances the clock and fires timers
//   skip 100ms                   advances the clock without firing timers
//   timer n1                     fires n1's timer
//   elect n1                     skips the maximum election timeout, fires n1's timer, and settles
//   campaign n1                  like `elect`, but stops as soon as n1 leads
//   settle                       completes writes and delivers messages until none are left
//   deliver [n1->n2]             delivers the messages now in flight (on one link), not the answers
//   drop [n1->n2]                drops the messages now in flight (on one link)
//   stash a n1->n2               removes the oldest message from a link, and saves it as `a`
//   replay a                     delivers a copy of the saved message
//   send n2#7->n1 MESSAGE        delivers a made-up message; see message_text.h
//   durable n1 [count]           completes all pending writes, or the oldest `count`
//   fail n1                      fails a write
//   propose n1 x [stamp]         proposes the payload x
//   propose-many n1 COUNT BYTES  proposes COUNT entries of BYTES each
//   read n1 7                    starts a read with id 7
//   configure n1 n1,n2,n4 [n5]   changes to these voters and learners
//   lost n1 n2                   reports to n1 that n2 is lost
//   transfer n1 [n2]             n1 hands leadership over
//   recover n1                   n1 continues its log as the only voter of a new cluster
//   applied n1 [index]           reports the applied index, for use with `apply off`
//   snapshot n1                  n1 takes a snapshot at its applied index
//   cut n1->n2, cut n1 n2        cuts a link in one direction, or in both
//   isolate n1, heal             cuts all links of n1; restores all links
//   crash n1                     stops n1 and drops its pending writes
//   restart n1                   starts n1, which may vote after the maximum election timeout
//   restart-free n1              starts n1, which may vote at once (unsafe outside tests)
//   status, progress n1, log n1, members n1, lease n1, snapshots n1
//                                print state
#ifndef TENURE_TESTS_RAFT_SCENARIO_H_
#define TENURE_TESTS_RAFT_SCENARIO_H_

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/raft/cluster.h"

namespace tenure::raft {

class Scenario {
 public:
  Scenario();

  // Runs the commands in `text`. Returns the text with the actual output in place of the recorded.
  std::string Run(const std::string& text);

 private:
  using Words = std::vector<std::string>;
  enum class Show { kNothing, kResults, kAll };

  void Execute(const Words& words);
  bool SetUp(const Words& words);
  bool ActOnNetwork(const Words& words);
  bool ActOnMember(const Words& words);
  bool ActOnTime(const Words& words);
  void Inspect(const Words& words);

  void SetOption(const std::string& key, const std::string& value);
  void DescribeMember(const Words& words);
  void StartAll();
  void Settle(const Cluster::Node* until_it_leads = nullptr);
  // Delivers or drops the messages in flight on `link`, or on all links if `link` is empty.
  void Move(const std::string& link, bool deliver);
  void Deliver(Cluster::Flight flight);
  void Advance(std::int64_t ns);
  void ApplyEverywhere();
  void OnStep(const Cluster::Node& node, const Output& out);
  void PrintStatus(Cluster::Node& node);
  void PrintProgress(Cluster::Node& node);
  void Print(const std::string& line) { output_ += "  " + line + "\n"; }

  Cluster cluster_;
  Options options_;
  std::vector<MemberId> voters_;
  bool started_ = false;
  std::map<std::string, Instant> may_vote_;
  Show show_ = Show::kResults;
  bool auto_ = false;
  bool apply_ = true;
  std::set<std::pair<std::string, std::string>> cut_;
  std::map<std::string, Cluster::Flight> stash_;
  std::string output_;
};

}  // namespace tenure::raft

#endif  // TENURE_TESTS_RAFT_SCENARIO_H_
