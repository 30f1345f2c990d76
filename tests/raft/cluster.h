// A deterministic cluster of Raft cores, with their disks and network, for the scenarios and the
// random runs. The test triggers every step, write and delivery.
#ifndef TENURE_TESTS_RAFT_CLUSTER_H_
#define TENURE_TESTS_RAFT_CLUSTER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "raft/core.h"

namespace tenure::raft {

// The log and snapshot on a simulated disk.
struct DiskLog {
  Index trimmed_through = 0;
  Term trimmed_term = 0;
  std::int64_t trimmed_stamp_ns = 0;
  std::shared_ptr<const Configuration> trimmed_configuration;
  std::deque<Entry> entries;
  SnapshotInfo snapshot;
  std::string snapshot_bytes;
  Index making = 0;
  std::string making_bytes;

  Index last_index() const { return trimmed_through + entries.size(); }
  const Entry* Find(Index index) const;
  // Term at `index`, trimmed_through included; 0 if unknown.
  Term TermAt(Index index) const;
  void Apply(const WriteBatch& batch);
};

class Cluster {
 public:
  struct Node {
    Options options;
    bool spare = false;  // not in the first configuration; a test can add this node later
    std::uint64_t starts = 0;
    Index applied_at_start = 0;
    HardState hard_state;           // as stored on disk
    DiskLog disk;                   // the durable part of the log
    DiskLog memory;                 // `disk` with all pending writes applied
    std::deque<WriteBatch> writes;  // not durable yet
    // Outgoing messages that are held back until one of `writes` is durable.
    std::deque<GatedOutgoing> gated;
    std::optional<Core> core;  // absent while the node is down
    Instant deadline = Instant::InfiniteFuture();
    Index committed = 0;   // last index seen in Output::committed
    Index applied = 0;     // last index given in an Applied event
    std::string incoming;  // the received bytes of a snapshot

    const MemberId& id() const { return options.self; }
  };
  struct Flight {
    MemberId from;
    MemberId to;
    Message message;
    std::int64_t due_ns = 0;  // delivery time, used by the random runs
  };

  // Called after each step with its event and output, before the cluster acts on the output.
  std::function<void(Node&, const Event&, const Output&)> on_step;
  // Called when a message is sent. Returning false drops the message.
  std::function<bool(Node&, Flight&)> on_send;

  Instant now() const { return Instant::FromReadings(now_ns_, now_ns_); }
  std::int64_t now_ns() const { return now_ns_; }
  void set_now_ns(std::int64_t ns) { now_ns_ = ns; }

  Node& Add(Options options);
  Node& node(const std::string& name);
  Node* Find(const MemberId& id);
  std::vector<std::unique_ptr<Node>>& nodes() { return nodes_; }
  std::deque<Flight>& flights() { return flights_; }

  // Starts the node's core from what the node's simulated disk holds.
  void Start(Node& node, Instant may_vote_from);
  // Destroys the core, its held-back messages and all writes that are not durable.
  void Crash(Node& node);
  Output Step(Node& node, const Event& event);
  // Makes the node's oldest pending write durable, if there is one, and sends the messages that
  // waited for it.
  void CompleteWrite(Node& node);
  // Tells the core that everything committed was applied.
  void ApplyAll(Node& node);
  // Takes a snapshot of what is applied, and gives it to the core piece by piece.
  void TakeSnapshot(Node& node);
  // The fake state machine's state after the committed entry `index`. Every snapshot at that index
  // must have these bytes.
  const std::string& StateAt(Index index) { return states_[index]; }
  // Delivers a message, or drops it if the receiver is unknown or down.
  void Deliver(Flight flight);

 private:
  void Release(Node& node, Outgoing outgoing);

  std::int64_t now_ns_ = 0;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::deque<Flight> flights_;
  std::map<Index, std::string> states_;
};

// Voters() makes a configuration with these voters. FirstEntry() puts one in log entry 1.
std::shared_ptr<const Configuration> Voters(const std::vector<MemberId>& ids);
Entry FirstEntry(std::shared_ptr<const Configuration> configuration);

}  // namespace tenure::raft

#endif  // TENURE_TESTS_RAFT_CLUSTER_H_
