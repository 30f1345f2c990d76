// An etcd of three members on virtual time. The members share one FakeStore. What Raft does not
// replicate, the deadlines of leases, belongs to each leader.
#ifndef TENURE_TESTS_ETCD_SIM_FAKE_ETCD_H_
#define TENURE_TESTS_ETCD_SIM_FAKE_ETCD_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "backends/etcd/rpc/channel.h"
#include "tenure/testing/world.h"
#include "tests/etcd_sim/fake_call.h"
#include "tests/etcd_sim/fake_store.h"
#include "tests/etcd_sim/fake_watches.h"

namespace tenure::etcd {

// A request that a client has sent.
struct Sent {
  std::string client;
  Method method = Method::kTxn;
  std::string bytes;
  Txn txn = {};  // for kTxn
  int member = 0;

  // True if the Txn may put, or delete, a key that contains `part`.
  bool Puts(absl::string_view part) const;
  bool Deletes(absl::string_view part) const;
};

// What becomes of a request.
struct Fate {
  enum Kind : std::uint8_t {
    kServed,
    kDelayed,         // it is served after the delay
    kLost,            // the call fails, and has no effect
    kLate,            // the call fails, and the request is served after the delay
    kRepeated,        // like kLate, and it is served at once too
    kAnswerDelayed,   // the answer has the Raft term of the delay's end
    kAnswerLost,      // it is served, and the call fails
    kFullButApplied,  // it is served, and the answer is NOSPACE
    kAnswerEmpty,     // it has no effect, and the answer has no field
    kDenied,          // it has no effect, and the answer is that the user lacks the permission
  };
  Kind kind = kServed;
  absl::Duration delay = absl::InfiniteDuration();  // infinite: until FakeEtcd::Release
  bool silent = false;                              // a call that fails gets no answer at all
};

class FakeEtcd {
 public:
  static constexpr int kMembers = 3;
  static constexpr absl::Duration kElection = absl::Milliseconds(500);

  explicit FakeEtcd(for_testing::World& world);

  // The endpoints are "0", "1" and "2".
  Dialer DialerFor(const std::string& client, Loop& loop);

  FakeStore& store() { return store_; }
  const FakeStore& store() const { return store_; }
  FakeWatches& watches() { return watches_; }
  int leader() const { return leader_; }
  // Leases for those who use store() directly.
  LeaseId Grant(std::int64_t ttl_s);
  // Returns the TTL, or 0 if the lease is over.
  std::int64_t KeepAlive(LeaseId lease);

  // ---- Faults. Those of the leader do nothing while another one lasts.

  // The next member leads after kElection, and refills all leases.
  void ChangeLeader();
  // The leader stops, and is replaced. When it wakes, it revokes leases by the deadlines it knew.
  void PauseLeader(absl::Duration length);
  // The leader is replaced without knowing it, and goes on answering for leases.
  void CutOffLeader(absl::Duration length);
  // Steps the wall clock of the leader. Go times only a lease of centuries by that clock.
  void StepWallClock(absl::Duration step);
  // While the database is full, puts and new leases are refused.
  void SetFull(bool full) { full_ = full; }
  // Ends the infinite delays that have begun.
  void Release();

  std::function<Fate(const Sent&)> script;  // null: all is served
  std::function<void(const Committed&)> on_commit;
  std::function<void(const std::string&)> trace;

 private:
  class FakeChannel;
  using Deadlines = std::map<LeaseId, absl::Duration>;
  using Answer = std::variant<absl::Status, TxnResponse, LeaseResponse>;
  using Answered = std::function<void(const Answer&)>;
  struct Deposed {
    int member = 0;
    std::uint64_t term = 0;
    Deadlines deadlines;
    bool paused = false;
  };

  void Receive(const std::shared_ptr<FakeCall>& call, const Sent& sent);
  void ReceiveWatch(const std::shared_ptr<FakeCall>& call, const Sent& sent);
  void Serve(int member, const Sent& sent, const Answered& answered);
  Answer Apply(const Sent& sent);
  // Serves a keep-alive or a LeaseTimeToLive by the deadlines of one leader.
  LeaseResponse AskLessor(const Sent& sent, Deadlines& deadlines);
  void Send(FakeCall& call, Answer answer) const;
  void Delay(absl::Duration delay, std::function<void()> then);
  void ExpireAt(LeaseId lease, absl::Duration deadline);
  void Depose(absl::Duration length, bool paused);
  void Rejoin();
  void RetryWaiting();
  bool IsDeposed(int member) const { return deposed_.has_value() && deposed_->member == member; }

  for_testing::World& world_;
  FakeStore store_;
  FakeWatches watches_{store_, [this](int member) { return !IsDeposed(member); }};
  int leader_ = 0;
  std::uint64_t term_ = 2;
  bool electing_ = false;
  bool full_ = false;
  Deadlines deadlines_;
  std::optional<Deposed> deposed_;
  std::vector<std::function<void()>> waiting_;  // for a leader, or for a paused member
  std::vector<std::function<void()>> held_;     // for Release
};

}  // namespace tenure::etcd

#endif  // TENURE_TESTS_ETCD_SIM_FAKE_ETCD_H_
