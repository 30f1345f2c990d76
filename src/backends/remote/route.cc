#include "backends/remote/route.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include "base/require.h"

namespace tenure::backends {
namespace {

using Needs = Route::Demand::Needs;

// The time between parallel dials: the Connection Attempt Delay of RFC 8305, section 5.
constexpr absl::Duration kHeadStart = absl::Milliseconds(250);
// The same for an address that the client probably cannot reach, and for the first round after a
// silence, which has used up much of a lease.
constexpr absl::Duration kShortHeadStart = absl::Milliseconds(20);
constexpr int kDialsPerAddressMax = 4;

// A dial that fails after this long may have timed out.
constexpr absl::Duration kSlowDial = absl::Seconds(1);
constexpr int kTimeoutFactorMax = 16;

// A client tries the leader itself for this long before it lets a follower forward.
constexpr absl::Duration kLeaderTimeout = absl::Seconds(1);
// How often a client whose requests are forwarded tries the leader again.
constexpr absl::Duration kLeaderRetryInterval = absl::Seconds(5);
constexpr std::size_t kNamedLeadersMax = 32;

// A search renews an open connection after this time. It may be dead, or its name may have moved.
constexpr absl::Duration kRedialAfter = absl::Seconds(5);
// Longer than from one renewal until the next one has fallen silent, with the default TTL.
constexpr absl::Duration kSparesLast = absl::Seconds(6);
constexpr absl::Duration kComparisonInterval = absl::Seconds(3);

}  // namespace

Route::Route(KnownCluster* cluster, bool dials_are_free, std::uint64_t seed)
    : cluster_(*cluster), seed_(seed), pace_(dials_are_free, seed) {}

bool Route::Searches(const Demand& demand) const {
  if (demand.needs == Needs::kNothing) return false;
  if (state_ == State::kDisconnected || silent()) return true;
  return demand.needs == Needs::kLeader && !has_leader_connection();
}

std::optional<Route::Step> Route::Next(const Demand& demand, Alarm& alarm) {
  Require((state_ == State::kDisconnected) == (current_ == 0), "each other state has a connection");
  if (demand.needs == Needs::kLeader) reach_ = Reach::kMembers;
  if (std::optional<Step> step = ComparePath(alarm)) return step;
  if (std::optional<Step> step = UseBetter(demand, alarm)) return step;
  if (std::optional<Step> step = CloseUnwanted(demand, alarm)) return step;
  if (pace_.HoldsOff(alarm)) return std::nullopt;
  if (std::optional<Step> step = TryNamedLeader(demand, alarm)) return step;
  if (!Searches(demand)) {
    // A short-handed leader may serve again at any moment, so its connection stays in use. Only the
    // other addresses can show that its cluster was replaced.
    if (demand.needs != Needs::kLeader || !cluster_.IsShortHanded(alarm.now())) return std::nullopt;
    return DialNextAddress(/*holds=*/false, alarm);
  }
  if (demand.needs == Needs::kLeader) {
    if (std::optional<Step> step = PingThroughMember(alarm)) return step;
  }
  return DialNextAddress(demand.holds, alarm);
}

// ---- A leader connection that answers late

void Route::OnLate(Instant now) {
  comparison_.wanted = comparison_.id == 0 && now.Reached(comparison_.next_at);
}

// The leader connection counts as silent while its second connection is overdue.
std::optional<Route::Step> Route::ComparePath(Alarm& alarm) {
  if (std::exchange(comparison_.wanted, false) && has_leader_connection() && !silent()) {
    Step dial = Dial(alarm.now(), current().address);
    comparison_ = {.id = dial.id, .next_at = alarm.now() + kComparisonInterval};
    return dial;
  }
  if (comparison_.id == 0) return std::nullopt;
  Connection& second = connections_.at(comparison_.id);
  if (second.report.may_lead || second.stage == Stage::kReaches ||
      second.stage == Stage::kDeadEnd) {
    second.stage = Stage::kUnwanted;
    comparison_.id = 0;
    return std::nullopt;
  }
  if (!silent() && alarm.IsDue(second.dialed_at + SetUpMax())) {
    OnSilent(alarm.now(), second.dialed_at);
  }
  if (second.stage == Stage::kGreeted && !second.pinging) return Ping(comparison_.id);
  return std::nullopt;
}

// ---- Which connection to use

std::optional<Route::Step> Route::UseBetter(const Demand& demand, Alarm& alarm) {
  std::array preferred = {State::kDirect, State::kForwarded, State::kMemberOnly};
  // A path can pass a greeting and drop longer packets, so another path is the better try.
  if (state_ == State::kDirect && silent()) std::swap(preferred[0], preferred[1]);
  for (const State state : preferred) {
    for (const auto& [id, connection] : connections_) {
      if (!connection.is_open() || IsLeaderConnectionInUse(id) ||
          StateWith(connection, alarm) != state)
        continue;
      const bool better =
          id == current_ ? state != state_ : IsBetter(connection, state, demand, alarm);
      if (better) return Use(id, state, demand);
    }
  }
  return std::nullopt;
}

Route::State Route::StateWith(const Connection& connection, Alarm& alarm) const {
  if (connection.report.may_lead) return State::kDirect;
  if (connection.stage != Stage::kReaches) return State::kMemberOnly;
  // The report is older than the ping. If the member does not lead, its refusal names the leader.
  if (connection.report.leader.empty()) return State::kDirect;
  return MayForward(connection, alarm) ? State::kForwarded : State::kMemberOnly;
}

bool Route::MayForward(const Connection& connection, Alarm& alarm) const {
  if (took_detour_ || cluster_.IsIndirect(connection.address)) return true;
  const auto leader = leaders_.find(connection.report.leader);
  if (leader == leaders_.end()) return false;
  const std::optional<Instant>& since = leader->second.unreached_since;
  return since.has_value() && alarm.IsDue(*since + kLeaderTimeout);
}

// Whether to leave the connection in use for `other`, which would give `state`.
bool Route::IsBetter(const Connection& other, State state, const Demand& demand,
                     Alarm& alarm) const {
  if (state_ == State::kDisconnected) return true;
  const bool needs_leader = demand.needs == Needs::kLeader;
  const bool is_leader_connection = state != State::kMemberOnly;
  if (is_leader_connection && needs_leader && !has_leader_connection()) return true;
  if (ReachesAnotherLeader(other, state)) return true;
  if (silent_since_.has_value()) {
    // A dead end at least answers for itself, and takes no request whose outcome stays unknown.
    const bool is_tested = is_leader_connection || !needs_leader || other.stage == Stage::kDeadEnd;
    // A change loses the renewals that are in flight, so `other` must have proved faster. If the
    // connection in use still answers, `other` must be twice as fast.
    const absl::Duration proof = (is_only_slow_ ? 2 : 1) * other.set_up;
    return is_tested && alarm.IsDue(*silent_since_ + std::max(silence_limit_.value(), proof));
  }
  // Back to the direct connection, unless it is the slow one.
  return state_ == State::kForwarded && state == State::kDirect && !demand.must_stay &&
         other.set_up <= SetUpMax();
}

// A new connection that takes longer than this has a slower path than the one in use once had.
absl::Duration Route::SetUpMax() const { return 2 * current().set_up + kSlowDial; }

bool Route::ReachesAnotherLeader(const Connection& other, State state) const {
  return has_leader_connection() && state != State::kMemberOnly && !other.report.leader.empty() &&
         other.report.leader != current().report.leader;
}

Route::Step Route::Use(Id id, State state, const Demand& demand) {
  const Connection& connection = connections_.at(id);
  if (current_ != 0 && current_ != id) {
    if (silent() && !ReachesAnotherLeader(connection, state)) silence_limit_.OnReplaced();
    connections_.at(current_).stage = Stage::kUnwanted;
  }
  if (state_ == State::kForwarded && state == State::kDirect)
    leaders_.erase(connection.report.leader);
  comparison_.id = 0;
  current_ = id;
  state_ = state;
  silent_since_.reset();
  dial_last_ = connection.address;
  if (has_leader_connection()) {
    took_detour_ = state == State::kForwarded || cluster_.IsIndirect(connection.address);
  }
  // The address of a member that is not added yet looks like a load balancer's. The client must not
  // come to prefer that kind.
  if (has_leader_connection() || !connection.report.leader.empty())
    cluster_.NoteConnected(connection.address);
  if (has_leader_connection() || demand.needs == Needs::kAnyMember) DropOthers();
  if (state == State::kDirect && !connection.report.leader.empty()) {
    LeaderAt(connection.report.leader).unreached_since.reset();
  }
  return {Step::Kind::kUse, id};
}

// ---- Which connections to close

std::optional<Route::Step> Route::CloseUnwanted(const Demand& demand, Alarm& alarm) {
  const auto found = std::ranges::find_if(connections_, [&](const auto& each) {
    const Connection& connection = each.second;
    if (connection.stage == Stage::kUnwanted) return true;
    if (each.first == current_ || !connection.is_open() || Searches(demand)) return false;
    const bool awaits_its_turn = connection.report.may_lead && demand.must_stay;
    return !awaits_its_turn && each.first != comparison_.id && alarm.IsDue(spares_until_);
  });
  if (found == connections_.end()) return std::nullopt;
  const Id id = found->first;
  Require(id != current_, "the connection in use is wanted");
  Forget(id);
  return Step{Step::Kind::kClose, id};
}

// Gives up all that the search has begun, except for the try to get rid of a forwarder.
void Route::DropOthers() {
  for (auto& [id, connection] : connections_) {
    const bool may_become_direct =
        state_ == State::kForwarded && connection.address == current().report.leader;
    if (id != current_ && !may_become_direct) connection.stage = Stage::kUnwanted;
  }
  for (auto& [address, leader] : leaders_) leader.named_again &= !has_leader_connection();
}

// Keeps one open connection to each member. `id` has just been greeted.
void Route::DropTwin(Instant now, Id id) {
  Connection& newer = connections_.at(id);
  for (auto& [older_id, older] : connections_) {
    if (older_id == id || !older.is_open() || older.address != newer.address ||
        older.report.member != newer.report.member) {
      continue;
    }
    // IsBetter() decides on the connection in use.
    if (older_id == current_ && (has_leader_connection() || silent())) continue;
    // The older one may be about to end its ping.
    if (older.report.leader == newer.report.leader && !newer.report.may_lead &&
        !now.Reached(older.dialed_at + older.set_up + kRedialAfter)) {
      newer.stage = Stage::kUnwanted;
      return;
    }
    older.stage = Stage::kUnwanted;
    if (older_id == current_) LeaveCurrent();
  }
}

void Route::Forget(Id id) {
  connections_.erase(id);
  if (comparison_.id == id) comparison_.id = 0;
}

void Route::LeaveCurrent() {
  comparison_.id = 0;
  current_ = 0;
  state_ = State::kDisconnected;
  silent_since_.reset();
}

// ---- Leaders that members name

void Route::OnLeaderNamed(const std::string& address) {
  if (address.empty() ||
      (has_leader_connection() && !silent() && address == current().report.leader))
    return;
  LeaderAt(address).named_again = true;
}

Route::NamedLeader& Route::LeaderAt(const std::string& address) {
  if (leaders_.size() == kNamedLeadersMax && !leaders_.contains(address)) leaders_.clear();
  const Backoff pauses(kSearchPauseMin, kLeaderRetryInterval, seed_ + last_id_);
  return leaders_.try_emplace(address, NamedLeader{pauses}).first->second;
}

// Each address has pauses of its own. So the client tries a new leader at once, and two members
// that name each other cause no busy loop.
std::optional<Route::Step> Route::TryNamedLeader(const Demand& demand, Alarm& alarm) {
  const bool needs_leader = demand.needs == Needs::kLeader;
  if (!needs_leader && !(has_leader_connection() && reach_ == Reach::kMembers)) return std::nullopt;
  const Instant now = alarm.now();
  for (auto& [address, leader] : leaders_) {
    const bool is_bypassed =
        needs_leader && state_ == State::kForwarded && address == current().report.leader;
    if ((!leader.named_again && !is_bypassed) || !alarm.IsDue(leader.try_at)) continue;
    leader.named_again = false;
    if (!leader.unreached_since.has_value()) leader.unreached_since = now;
    leader.try_at = now + (is_bypassed ? kLeaderRetryInterval : leader.pauses.Next());

    const auto known = std::ranges::find_if(connections_, [&, &wanted = address](const auto& each) {
      return each.second.address == wanted && !IsLeaderConnectionInUse(each.first);
    });
    if (known == connections_.end()) {
      if (Searches(demand)) pace_.OnDial(now, HeadStartOf(address));
      return Dial(now, address);
    }
    if (known->second.is_open() && !known->second.pinging) return Ping(known->first);
  }
  return std::nullopt;
}

// ---- The search

// Pings through a new connection at once, and through the others in turn.
std::optional<Route::Step> Route::PingThroughMember(Alarm& alarm) {
  Id first = 0;
  Id after_last = 0;
  for (const auto& [id, connection] : connections_) {
    if (!MayPing(id, alarm)) continue;
    if (connection.stage == Stage::kGreeted) return Ping(id);
    if (first == 0) first = id;
    if (after_last == 0 && id > last_pinged_) after_last = id;
  }
  if (first == 0 || !pace_.MayPing(alarm)) return std::nullopt;
  pace_.OnPing(alarm.now());
  last_pinged_ = after_last != 0 ? after_last : first;
  return Ping(last_pinged_);
}

bool Route::MayPing(Id id, Alarm& alarm) const {
  const Connection& connection = connections_.at(id);
  if (!connection.is_open() || connection.pinging || IsLeaderConnectionInUse(id)) return false;
  if (connection.report.may_lead) return false;  // it is a leader connection already
  if (MayForward(connection, alarm)) return true;
  // The leader that this member names usually answers its dial, which makes the ping needless.
  return std::ranges::all_of(connections_, [&](const auto& each) {
    const Connection& other = each.second;
    return other.stage != Stage::kDialing || other.address != connection.report.leader ||
           alarm.IsDue(other.dialed_at + kHeadStart);
  });
}

Route::Step Route::Ping(Id id) {
  connections_.at(id).pinging = true;
  return {Step::Kind::kPing, id};
}

std::optional<Route::Step> Route::DialNextAddress(bool holds, Alarm& alarm) {
  if (!dial_first_.empty()) {
    const std::string address = std::exchange(dial_first_, "");
    pace_.OnDial(alarm.now(), kHeadStart);
    return Dial(alarm.now(), address);
  }
  // A holder that has no member to ask must not miss the end of a short outage.
  const bool is_urgent = holds && std::ranges::none_of(connections_, [this](const auto& each) {
                           return each.second.is_open() && !IsLeaderConnectionInUse(each.first);
                         });
  if (!pace_.MayDial(alarm, is_urgent)) return std::nullopt;
  std::string address = cluster_.NextAddress([&](const std::string& each) {
    return (each != dial_last_ || cluster_.IsIndirect(each)) && MayDial(each, alarm);
  });
  if (address.empty() && MayDial(dial_last_, alarm)) address = dial_last_;
  if (address.empty()) return std::nullopt;
  pace_.OnDial(alarm.now(), HeadStartOf(address));
  return Dial(alarm.now(), address);
}

// A further dial of one address may reach another server behind a load balancer, or take another
// path. For a member's own address the delay doubles, because the member may only be overloaded.
bool Route::MayDial(const std::string& address, Alarm& alarm) const {
  if (reach_ == Reach::kEndpoints && !cluster_.IsEndpoint(address)) return false;
  int dials = 0;
  const Connection* newest = nullptr;
  for (const auto& [id, connection] : connections_) {
    if (connection.address != address || (id == current_ && silent())) continue;
    dials += connection.stage == Stage::kDialing ? 1 : 0;
    newest = &connection;
  }
  if (newest == nullptr) return true;
  if (dials >= kDialsPerAddressMax) return false;
  if (!cluster_.IsMemberAddress(address) && (cluster_.IsIndirect(address) || dials == 0)) {
    return alarm.IsDue(newest->dialed_at + kHeadStart);
  }
  if (dials == 0) return alarm.IsDue(newest->dialed_at + newest->set_up + kRedialAfter);
  return alarm.IsDue(newest->dialed_at + kSlowDial * (1 << (dials - 1)));
}

absl::Duration Route::HeadStartOf(const std::string& address) const {
  const bool is_unlikely = took_detour_ && cluster_.IsMemberAddress(address);
  const bool is_first_try = std::ranges::none_of(connections_, [&](const auto& each) {
    return each.first != current_ && each.second.address == address;
  });
  return is_unlikely || (silent() && is_first_try) ? kShortHeadStart : kHeadStart;
}

Route::Step Route::Dial(Instant now, const std::string& address) {
  connections_.emplace(++last_id_, Connection{address, now});
  if (!has_leader_connection() || silent()) dial_last_ = address;
  return {Step::Kind::kDial, last_id_, address};
}

void Route::EndSearch() {
  pace_.Reset();
  std::erase_if(leaders_, [this](const auto& each) {
    const bool is_bypassed = state_ == State::kForwarded && each.first == current().report.leader;
    return !is_bypassed && !each.second.named_again;
  });
}

// ---- What happens

void Route::OnReport(Instant now, Id id, Report report) {
  Connection& connection = connections_.at(id);
  if (connection.stage == Stage::kUnwanted) return;
  if (connection.stage == Stage::kReaches && report.leader != connection.report.leader) {
    connection.stage = Stage::kGreeted;
  }
  if (!report.may_lead) OnLeaderNamed(report.leader);
  // The follower that forwards may have been elected.
  if (IsLeaderConnectionInUse(id) && report.may_lead) state_ = State::kDirect;
  connection.report = std::move(report);
  if (connection.stage == Stage::kDialing) OnGreeted(now, id);
}

void Route::OnGreeted(Instant now, Id id) {
  Connection& connection = connections_.at(id);
  connection.stage = Stage::kGreeted;
  connection.set_up = now.HolderElapsed(connection.dialed_at);
  if (connection.set_up < kSlowDial) timeout_factor_ = 1;
  if (reach_ == Reach::kChecking) reach_ = Reach::kEndpoints;
  if (reach_ == Reach::kEndpoints && !cluster_.IsEndpoint(connection.address)) {
    connection.stage = Stage::kUnwanted;
    return pace_.OnSetback(now);
  }
  if (!connection.report.may_lead && connection.report.leader.empty()) pace_.OnSetback(now);
  DropTwin(now, id);
}

void Route::OnPingEnded(Id id, bool reached_leader) {
  Connection& connection = connections_.at(id);
  connection.pinging = false;
  if (connection.is_open()) connection.stage = reached_leader ? Stage::kReaches : Stage::kDeadEnd;
}

void Route::OnEnded(Instant now, Id id, Ending how) {
  const Connection ended = connections_.at(id);
  if (id == current_) {
    if (how == Ending::kClientLimit) {
      DropOthers();
      pace_.OnClientLimit(now);
    }
    if (how == Ending::kNotLeader && state_ == State::kForwarded && !pace_.begun()) {
      dial_first_ = ended.address;
    }
    LeaveCurrent();
  }
  Forget(id);
  if (has_leader_connection() && !silent()) return;
  if (how == Ending::kOtherCluster && reach_ == Reach::kEndpoints) reach_ = Reach::kChecking;
  if (how == Ending::kFailed && ended.stage == Stage::kDialing &&
      now.Reached(ended.dialed_at + timeout_factor_ * kSlowDial)) {
    timeout_factor_ = std::min(2 * timeout_factor_, kTimeoutFactorMax);
  }
  pace_.OnSetback(now);
}

void Route::OnSilent(Instant now, Instant since) {
  Require(current_ != 0 && !silent(), "a connection in use falls silent once");
  silent_since_ = since;
  is_only_slow_ = false;
  for (auto& [id, spare] : connections_) {
    if (spare.stage == Stage::kDeadEnd)
      spare.stage = Stage::kGreeted;  // it may have a leader by now
  }
  if (state_ == State::kDirect && !current().report.leader.empty()) {
    NamedLeader& leader = LeaderAt(current().report.leader);
    leader.unreached_since = since;
    leader.try_at = now + kHeadStart;  // for a follower, which has another path
  }
}

void Route::OnHeard(Instant now) {
  Require(silent(), "a silence ends once");
  is_only_slow_ = comparison_.id != 0;
  if (is_only_slow_) return;  // these answers are old
  silent_since_.reset();
  if (!has_leader_connection()) return;
  spares_until_ = now + kSparesLast;
  for (auto& [address, leader] : leaders_) leader.named_again = false;
  EndSearch();
}

}  // namespace tenure::backends
