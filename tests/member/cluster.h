// A cluster of real members in the virtual world, and callers that send requests to them.
#ifndef TENURE_TESTS_MEMBER_CLUSTER_H_
#define TENURE_TESTS_MEMBER_CLUSTER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "member/node.h"
#include "tenure/command.h"
#include "tenure/testing/world.h"

namespace tenure::member {

struct ClusterOptions {
  int size = 3;
  bool durable = false;
  bool assert_new = true;
  absl::Duration disk_latency_max = absl::ZeroDuration();
  std::function<void(MemberOptions&)> change;  // adjusts every member's options
  // Called for each message that member `i` sends to another member, in the turn that sends it.
  std::function<void(int i, const Envelope&)> on_send;
  // The DNS caches of these members lag, so their own links lead nowhere. Set it before their
  // start.
  std::set<int> stale_caches;
  // Wraps the storage of member `i`, from its next start on.
  std::function<std::unique_ptr<Storage>(int i, std::unique_ptr<Storage>)> storage;
  absl::Time wall_clock = absl::FromUnixSeconds(1'790'000'000);  // when the world began
  NodeObserver* observer = nullptr;                              // observes every member
  // The newest machine version of member `i`'s program, from its next start on.
  std::map<int, std::uint32_t> machine_versions;
  std::uint64_t memory_bytes = 0;                         // as in NodeEnvironment
  std::size_t turn_bytes = NodeEnvironment().turn_bytes;  // of every member, from its next start on
  std::set<int> in_memory;  // these members have no disk, despite `durable`
};

// For ClusterOptions::machine_versions. With it, one of two members with disks goes on alone.
inline const std::map<int, std::uint32_t> kUnrecordedMedia = {{0, 4}, {1, 4}};

class Cluster {
 public:
  Cluster(testing::World& world, ClusterOptions options = {});
  ~Cluster();

  // Members are numbered from 0; number 0 is "n1", at "n1:1".
  void Start(int i, bool must_succeed = true);
  void StartAll();
  void Kill(int i);     // ends a running process abruptly
  void Restart(int i);  // kills the member, if it runs, and starts it again
  bool running(int i) const { return members_[i].node != nullptr; }

  Node& node(int i) { return *members_[i].node; }
  MemberId id(int i) const { return members_[i].node->id(); }
  testing::VirtualNode& machine(int i) { return *members_[i].machine; }
  testing::World& world() { return world_; }
  // Adds a machine for one more member, and returns its number. The member is not started. Members
  // that start from now on get a static list that includes it. Running members keep their lists.
  int AddMachine();
  int size() const { return static_cast<int>(members_.size()); }
  std::string name(int i) const;
  std::string address(int i) const;
  // Gives member `i` a new address from its next start on. Later member lists have that address.
  void Move(int i) { ++members_[i].port; }
  std::string list() const;
  const std::vector<std::string>& log(int i) const { return members_[i].log; }
  bool Logged(int i, absl::string_view part) const;
  const absl::Status& stopped(int i) const { return members_[i].stopped; }
  ClusterOptions& options() { return options_; }
  ClusterStatus Status(int i) const { return members_[i].node->Status(); }

  // The number of the running, unpaused member that believes it leads. Among several, the one with
  // the greatest term. -1: none.
  int Leader() const;
  // AwaitLeader() runs until a leader has applied an entry after entry 1. AwaitConverged() also
  // waits until all running members follow that leader and have nearly caught up. Both return false
  // after `limit`.
  bool AwaitLeader(absl::Duration limit = absl::Seconds(10));
  bool AwaitConverged(absl::Duration limit = absl::Seconds(20));
  void Isolate(int i, bool cut);
  // Fails the test if two members with the same applied index have different state hashes (T9).
  void CheckHashes();
  // How often CheckHashes() compared the hashes of two different members. Lets a test verify that
  // the check was not vacuous.
  int hashes_compared() const { return hashes_compared_; }

 private:
  struct Process {
    testing::VirtualNode* machine = nullptr;
    std::unique_ptr<Transport> transport;
    std::unique_ptr<Storage> storage;
    std::unique_ptr<Node> node;
    std::vector<std::string> log;
    absl::Status stopped;
    std::uint64_t starts = 0;
    int port = 1;
  };
  testing::World& world_;
  ClusterOptions options_;
  std::deque<Process> members_;  // a deque, because callbacks keep references to its elements
  struct Seen {
    std::uint64_t hash;
    int by;
  };
  std::map<std::pair<std::string, Index>, Seen> hashes_;
  int hashes_compared_ = 0;
};

// Talks to one member, over an in-process port or over a client's connection. Sends raw requests
// and records the responses.
class Caller : public PortSink, public testing::ClientStreamSink {
 public:
  // Opens a port into member `i`.
  static std::unique_ptr<Caller> Port(Cluster& cluster, int i);
  // Connects to member `i` from the machine `from`.
  static std::unique_ptr<Caller> Connect(Cluster& cluster, testing::VirtualNode& from, int i);
  ~Caller() override;

  std::uint64_t Send(ClientRequest request);
  std::uint64_t Write(const Command& command);
  std::uint64_t Read(Operation operation);
  std::uint64_t Listen(SessionId session, Revision after = 0);
  void SendMany(std::vector<ClientRequest> requests);
  std::uint64_t Change(MemberAction action, absl::string_view name, absl::string_view address = "");
  std::uint64_t NextId() { return ++last_id_; }

  // Runs the world until the request is answered. Returns a ClientReply with id 0 after `limit`.
  ClientReply Await(std::uint64_t id, absl::Duration limit = absl::Seconds(5));
  // Returns the state machine's reply. Fails the test if the request was refused.
  Reply AwaitReply(std::uint64_t id, absl::Duration limit = absl::Seconds(5));
  bool Has(std::uint64_t id) const { return replies.contains(id); }

  std::map<std::uint64_t, ClientReply> replies;
  std::vector<ClientReply> notices;  // replies with id 0, which tell a client to reconnect
  std::vector<SessionEvent> events;
  bool connected = false;
  bool closed = false;
  std::size_t messages = 0;

  void OnMessage(ServerMessage message) override;
  void OnConnected() override { connected = true; }
  void OnClosed(absl::Status) override { closed = true; }

 private:
  explicit Caller(Cluster& cluster) : cluster_(cluster) {}

  Cluster& cluster_;
  int member_ = -1;
  Node* node_ = nullptr;
  PortId port_ = 0;
  std::unique_ptr<testing::ClientStream> stream_;
  std::uint64_t last_id_ = 0;
};

// Builds the commands of one session.
struct Session {
  SessionId id = 0;
  InstanceKey key;
  Sequence last = 0;

  Command Open(absl::Duration ttl) const;
  Command Renew(std::uint64_t attempt) const;
  Command Close() const;
  Command Acquire(absl::string_view name, absl::Duration wait);
  Command Release(absl::string_view name, Revision token);
  Command Cancel(Sequence acquire);
};

// Opens a session over `caller`.
Session OpenSessionOn(Caller& caller, absl::Duration ttl, std::uint64_t key);

// The reply's result, or null if it is not a T.
template <typename T>
const T* As(const Reply& reply) {
  return std::get_if<T>(&reply.result);
}

// Whether member `at` knows the running incarnation of member `i` as a voter, and reports no
// problem.
bool IsHealthyVoter(const Cluster& cluster, int at, int i);
// The voters' names, as member `at` knows them.
std::vector<std::string> VotersOf(const Cluster& cluster, int at);
inline int Other(const Cluster& cluster, int not_this) { return (not_this + 1) % cluster.size(); }

}  // namespace tenure::member

#endif  // TENURE_TESTS_MEMBER_CLUSTER_H_
