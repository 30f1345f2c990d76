// Chooses a client's route to the leader. src/backends/remote/README.md has the property that it
// keeps, and the diagram of its states.
//
// A *leader connection* is a connection that is known to reach the leader: its member leads, or the
// leader has answered a ping through it. Requests for the leader go only over a leader connection.
// Without one, the client keeps a connection to each member that answers, and pings the leader
// through those.
#ifndef TENURE_BACKENDS_REMOTE_ROUTE_H_
#define TENURE_BACKENDS_REMOTE_ROUTE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "backends/remote/alarm.h"
#include "backends/remote/known_cluster.h"
#include "backends/remote/search_pace.h"
#include "backends/remote/silence_limit.h"
#include "base/backoff.h"
#include "tenure/types.h"

namespace tenure::backends {

// Pure: it reads no clock and opens no connection. The methods On...() only record what happened.
// After them, call Next() and carry out its steps until it has none. Not thread-safe.
class Route {
 public:
  using Id = std::uint64_t;  // of a connection; never 0, and never reused

  enum class State : std::uint8_t {
    kDisconnected,  // no connection is in use
    kMemberOnly,    // the connection in use reaches a member, but not the leader
    kDirect,        // its member leads
    kForwarded,     // its member forwards requests to the leader
  };

  // What the client's requests ask of the route now.
  struct Demand {
    enum class Needs : std::uint8_t { kNothing, kAnyMember, kLeader };
    Needs needs = Needs::kNothing;
    // A request is in flight that would fail if the connection changed, or has needed a change.
    bool must_stay = false;
    // A renewal or a release is pending, and is of use only until its lease ends.
    bool holds = false;
  };

  // What a member has said of itself.
  struct Report {
    std::string member = {};
    std::string leader = {};  // the leader's address; empty: none is known
    // The member leads, or only a request can show whether it does.
    bool may_lead = false;
  };

  struct Step {
    enum class Kind : std::uint8_t {
      kDial,   // open the connection to `address`, and greet
      kPing,   // ping the leader through it
      kUse,    // use it from now on, as state() says
      kClose,  // it is not in use
    };
    Kind kind = Kind::kClose;
    Id id = 0;
    std::string address = {};
  };

  enum class Ending : std::uint8_t {
    kFailed,
    kNotLeader,     // the member has refused a request, so it runs
    kOtherCluster,  // the member is not of the client's cluster
    kClientLimit,   // the member has no room for this client
  };

  // `cluster` gives the addresses, and must outlive the Route. See SearchPace for the others.
  Route(KnownCluster* cluster, bool dials_are_free, std::uint64_t seed);

  State state() const { return state_; }
  bool has_leader_connection() const {
    return state_ == State::kDirect || state_ == State::kForwarded;
  }
  bool silent() const { return silent_since_.has_value(); }
  // True while the connection in use does not meet `demand`.
  bool Searches(const Demand& demand) const;
  // By this, a new connection multiplies its time limits. It grows while dials time out.
  int timeout_factor() const { return timeout_factor_; }
  SilenceLimit& silence_limit() { return silence_limit_; }

  // The next step, which the Route takes as done. Without one, call again at `alarm.next()`.
  std::optional<Step> Next(const Demand& demand, Alarm& alarm);

  // The member has answered a greeting or a ping, or has sent news.
  void OnReport(Instant now, Id id, Report report);
  // The outcome of Step::Kind::kPing.
  void OnPingEnded(Id id, bool reached_leader);
  // The connection is gone.
  void OnEnded(Instant now, Id id, Ending how);
  // Some member takes the one at `address` for the leader.
  void OnLeaderNamed(const std::string& address);

  // The connection in use has given no sign of life `since`, for at least kSilenceMin.
  void OnSilent(Instant now, Instant since);
  // The silent connection has given one.
  void OnHeard(Instant now);
  // The leader connection in use keeps answering, but has not answered a ping for kSilenceMin.
  // Either the client's own requests fill it, or its path has become slow. A second connection
  // shows which.
  void OnLate(Instant now);
  // A leader has answered a request.
  void OnServed() {
    if (pace_.begun() && !silent()) EndSearch();
  }
  // Most members refuse this client. Its next calls should hear so just as soon.
  void OnRefusedByMost(Instant now) { pace_.StayEager(now); }

 private:
  struct Connection {
    enum class Stage : std::uint8_t {
      kDialing,
      kGreeted,   // no ping has ended yet
      kDeadEnd,   // the last ping did not reach a leader
      kReaches,   // the last ping did
      kUnwanted,  // to be closed
    };
    std::string address;
    Instant dialed_at;
    Stage stage = Stage::kDialing;
    absl::Duration set_up = {};  // from the dial until the first report
    Report report = {};
    bool pinging = false;

    bool is_open() const { return stage != Stage::kDialing && stage != Stage::kUnwanted; }
  };
  using Stage = Connection::Stage;

  // The client's tries to reach an address that members have named as their leader's.
  struct NamedLeader {
    Backoff pauses;
    bool named_again = false;  // since the last try
    Instant try_at = {};
    std::optional<Instant> unreached_since = {};
  };

  // The second connection of OnLate(). It carries nothing but a ping.
  struct Comparison {
    bool wanted = false;
    Id id = 0;  // 0: none is under way
    Instant next_at = {};
  };

  // Which addresses the client may dial.
  enum class Reach : std::uint8_t {
    kEndpoints,  // it has only asked members about themselves
    kChecking,   // the same, but the other members must show whether the cluster was replaced
    kMembers,
  };

  // ---- The rules, in the order in which Next() tries them
  std::optional<Step> ComparePath(Alarm& alarm);
  std::optional<Step> UseBetter(const Demand& demand, Alarm& alarm);
  std::optional<Step> CloseUnwanted(const Demand& demand, Alarm& alarm);
  std::optional<Step> TryNamedLeader(const Demand& demand, Alarm& alarm);
  std::optional<Step> PingThroughMember(Alarm& alarm);
  std::optional<Step> DialNextAddress(bool holds, Alarm& alarm);

  // The state that the client would be in if it used `connection`.
  State StateWith(const Connection& connection, Alarm& alarm) const;
  bool MayForward(const Connection& connection, Alarm& alarm) const;
  bool IsBetter(const Connection& other, State state, const Demand& demand, Alarm& alarm) const;
  bool ReachesAnotherLeader(const Connection& other, State state) const;
  bool MayPing(Id id, Alarm& alarm) const;
  bool MayDial(const std::string& address, Alarm& alarm) const;

  Step Use(Id id, State state, const Demand& demand);
  Step Dial(Instant now, const std::string& address);
  Step Ping(Id id);

  void OnGreeted(Instant now, Id id);
  void DropTwin(Instant now, Id id);
  void DropOthers();
  void Forget(Id id);
  void LeaveCurrent();
  void EndSearch();
  NamedLeader& LeaderAt(const std::string& address);
  absl::Duration SetUpMax() const;
  absl::Duration HeadStartOf(const std::string& address) const;
  const Connection& current() const { return connections_.at(current_); }
  bool IsLeaderConnectionInUse(Id id) const { return id == current_ && has_leader_connection(); }

  KnownCluster& cluster_;
  const std::uint64_t seed_;

  State state_ = State::kDisconnected;
  Id current_ = 0;
  std::optional<Instant> silent_since_;
  bool is_only_slow_ = false;  // the silent connection has answered during a comparison
  SilenceLimit silence_limit_;
  Comparison comparison_;
  // A slow connection soon falls silent again. Until then, what the last search has begun stays
  // open.
  Instant spares_until_;

  std::map<Id, Connection> connections_;  // MayDial() bounds their number
  Id last_id_ = 0;
  Id last_pinged_ = 0;
  std::map<std::string, NamedLeader> leaders_;  // by address

  SearchPace pace_;
  Reach reach_ = Reach::kEndpoints;
  int timeout_factor_ = 1;
  // The last leader connection led through a follower or a load balancer, so the next one probably
  // must too.
  bool took_detour_ = false;
  std::string dial_first_;  // the follower that forwarded until the leader changed
  std::string dial_last_;   // the address that was tried or used last
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_ROUTE_H_
