#include "backends/remote/cluster_link.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/require.h"

namespace tenure::backends {
namespace {

// The time between parallel attempts: the Connection Attempt Delay of RFC 8305, section 5.
constexpr absl::Duration kAttemptDelay = absl::Milliseconds(250);
constexpr int kAttemptsPerAddressMax = 4;
// A connection attempt that fails after this long may have timed out, so later attempts get longer
// timeouts.
constexpr absl::Duration kSlowAttempt = absl::Seconds(1);
constexpr int kTimeoutFactorMax = 16;

// After a leader has stepped down or died, the backoff starts at this fraction of backoff_min. Its
// successor needs only a few round trips.
constexpr int kHandOverBackoffDivisor = 8;

// The longest backoff while members are at their client limit. Many clients are refused then, and
// each attempt costs a member a connection.
constexpr absl::Duration kClientLimitBackoffMax = absl::Seconds(5);

constexpr absl::Duration kSilenceLimitMax = absl::Minutes(2);
// A raised silence_limit_ is halved after this time, unless the member was meanwhile silent for
// half of the limit.
constexpr absl::Duration kSilenceLimitLasts = absl::Seconds(30);

// A client that cannot reach the named leader for this long asks a follower to forward its
// requests. Members may still name a leader that has just died, but by then they would have elected
// another. So the leader is alive, and this client has no route to it.
constexpr absl::Duration kLeaderTimeout = absl::Seconds(1);
// How often a client whose requests are forwarded tries to reach the leader directly.
constexpr absl::Duration kProbeInterval = absl::Seconds(5);

bool Leads(const MemberConnection& connection) {
  const ClusterView* const view = connection.view();
  return view != nullptr && view->leads();
}

}  // namespace

ClusterLink::ClusterLink(Loop* loop, LinkFactory factory, const ReplicatedOptions& options,
                         User* user)
    : loop_(loop),
      factory_(std::move(factory)),
      options_(options),
      user_(*user),
      cluster_(options.endpoints, options.cluster),
      jitter_(options.seed),
      silence_limit_(options.silence_max) {}

void ClusterLink::Stop() {
  stopped_ = true;
  search_timer_.Cancel();
  endpoint_check_.Stop();
  attempts_.clear();
  current_.reset();
}

absl::Status ClusterLink::last_error() const {
  if (!stopped_) RequireOnLoop(*loop_);
  if (!client_limit_error_.ok()) return client_limit_error_;
  if (!restore_error_.ok()) return restore_error_;
  // While disconnected, reports a member's refusal of this client in preference to last_error_,
  // because a refusal is more informative than a timeout.
  const absl::Status refusal = connected() ? absl::OkStatus() : cluster_.AnyRefusal();
  if (!refusal.ok()) return absl::UnavailableError(refusal.message());
  const bool explained =
      !stopped_ && !leaderless_error_.ok() && !loop_->Now().Reached(leaderless_until_);
  return explained ? leaderless_error_ : last_error_;
}

void ClusterLink::NoteError(const std::string& address, const absl::Status& why) {
  // Adds the address unless the message starts with it already, as errors of gRPC streams do.
  const bool named = absl::StartsWith(why.message(), absl::StrCat(address, ": "));
  last_error_ = absl::UnavailableError(named ? std::string(why.message())
                                             : absl::StrCat(address, ": ", why.message()));
}

// ---- Attempts

void ClusterLink::Connect() {
  RequireOnLoop(*loop_);
  if (!stopped_ && !connected() && !search_scheduled_) Search("");
}

void ClusterLink::SearchAfter(absl::Duration wait, std::string address) {
  if (stopped_) return;
  search_scheduled_ = true;
  search_timer_ = loop_->At(loop_->Now() + wait, [this, address = std::move(address)]() mutable {
    search_scheduled_ = false;
    if (Searches()) Search(std::move(address));
  });
}

void ClusterLink::Search(std::string address) {
  const Instant now = loop_->Now();
  if (!needed_leader_) needed_leader_ = user_.needs() == User::Needs::kLeader;
  // Skips the member address that has just failed (address_), unless no other is due. It could be
  // next in the list, if the client got there by a leader hint.
  if (address.empty()) {
    address = cluster_.NextAddress([&](const std::string& each) {
      if (!needed_leader_ && !met_other_cluster_ && !cluster_.IsEndpoint(each)) return false;
      return (each != address_ || cluster_.IsIndirect(each)) && IsDue(each, now);
    });
  }
  if (address.empty() && IsDue(address_, now)) address = address_;
  if (!address.empty()) StartAttempt(address);
  if (!client_limit_error_.ok()) return SearchAfter(kClientLimitBackoffMax);
  // A client whose requests are forwarded probably cannot reach the members' own addresses. So
  // after an attempt to one of them, the next attempt starts sooner.
  const bool unlikely = forward_ && cluster_.IsMemberAddress(address);
  SearchAfter(unlikely ? options_.backoff_min : kAttemptDelay);
}

// True if another attempt to `address` may start now. A parallel attempt to one address is useful,
// because it may reach another server behind a load balancer, or take another route. For a member's
// own address the delay doubles with each open attempt, because the member may only be overloaded.
bool ClusterLink::IsDue(const std::string& address, Instant now) const {
  int under_way = 0;
  Instant newest;
  for (const ConnectionPtr& attempt : attempts_) {
    if (attempt->address() != address) continue;
    ++under_way;
    newest = attempt->started();
  }
  if (under_way == 0) return true;
  const absl::Duration delay =
      cluster_.IsIndirect(address) ? kAttemptDelay : options_.silence_max * (1 << (under_way - 1));
  return under_way < kAttemptsPerAddressMax && now.Reached(newest + delay);
}

void ClusterLink::StartAttempt(const std::string& address) {
  if (!connected()) address_ = address;
  if (address != leader_) {
    ++tried_;
  } else if (!leader_unreachable_since_.has_value()) {
    leader_unreachable_since_ = loop_->Now();
    tried_ = 0;
  }
  MemberConnection::Owner* const owner = this;
  attempts_.push_back(std::make_unique<MemberConnection>(
      loop_, factory_, address, owner,
      MemberConnection::Options{.needs_view = cluster_.identified(),
                                .timeout_factor = timeout_factor_,
                                .buffers = &buffers_}));
}

MemberConnection* ClusterLink::AttemptTo(const std::string& address) const {
  for (const ConnectionPtr& attempt : attempts_) {
    if (attempt->address() == address) return attempt.get();
  }
  return nullptr;
}

ClusterLink::ConnectionPtr ClusterLink::ExtractAttempt(const MemberConnection& attempt) {
  const auto found =
      std::find_if(attempts_.begin(), attempts_.end(),
                   [&](const ConnectionPtr& each) { return each.get() == &attempt; });
  Require(found != attempts_.end(), "a connection that is not in use is an attempt");
  ConnectionPtr taken = std::move(*found);
  attempts_.erase(found);
  return taken;
}

absl::Status ClusterLink::Admit(const std::string& address, const ClusterView& view) {
  absl::Status own = cluster_.Admit(address, view, loop_->Now());
  if (view.restored_and_waiting ? !own.ok() : !view.leader.empty())
    restore_error_ = view.restored_and_waiting ? own : absl::OkStatus();
  if (own.ok()) {
    endpoint_check_.OnOwnView(loop_, factory_, address, view);
  } else {
    endpoint_check_.OnOtherView(address, view);
  }
  return own;
}

void ClusterLink::OnGreeted(MemberConnection& connection) {
  RequireOnLoop(*loop_);
  const Instant now = loop_->Now();
  if (!now.Reached(connection.started() + kSlowAttempt)) timeout_factor_ = 1;
  if (const ClusterView* const view = connection.view()) {
    const absl::Status own = Admit(connection.address(), *view);
    met_other_cluster_ = !own.ok();
    if (!own.ok()) return OnAttemptFailed(connection, own);
  } else if (!options_.cluster.empty()) {
    return OnClosed(connection,
                    absl::PermissionDeniedError(absl::StrCat(
                        connection.address(), ": the member does not report its cluster id")));
  }
  if (!needed_leader_) needed_leader_ = user_.needs() == User::Needs::kLeader;
  if (!needed_leader_ && !cluster_.IsEndpoint(connection.address())) {
    ExtractAttempt(connection).reset();
    return SearchAfter(NextBackoff());
  }
  if (!connected()) return Use(ExtractAttempt(connection));
  if (silent_) return ReplaceSilent(connection);
  if (!forward_ || connection.address() != leader_) return ExtractAttempt(connection).reset();
  ProbeLeader(now);
}

void ClusterLink::OnClosed(MemberConnection& connection, absl::Status why) {
  RequireOnLoop(*loop_);
  if (&connection == current_.get()) return Reconnect(why);
  if (Searches() && loop_->Now().Reached(connection.started() + timeout_factor_ * kSlowAttempt)) {
    timeout_factor_ = std::min(2 * timeout_factor_, kTimeoutFactorMax);
  }
  cluster_.NoteFailure(connection.address(), why);
  OnAttemptFailed(connection, why);
}

void ClusterLink::OnAttemptFailed(const MemberConnection& attempt, const absl::Status& why) {
  const ConnectionPtr failed = ExtractAttempt(attempt);
  if (!Searches()) return;
  if (!connected()) NoteError(failed->address(), why);
  SearchAfter(NextBackoff());
  if (connected()) return;
  if (const absl::Status refusal = cluster_.PopMajorityRefusal(); !refusal.ok()) {
    user_.OnRefused(refusal);
  }
}

// The wait before the next connection attempt, which doubles each time and has jitter. The first
// retry has no wait, because another member is usually up.
absl::Duration ClusterLink::NextBackoff() {
  const absl::Duration longest =
      client_limit_error_.ok() ? options_.backoff_max : kClientLimitBackoffMax;
  const absl::Duration next =
      backoff_ == absl::ZeroDuration() ? options_.backoff_min : 2 * backoff_;
  const absl::Duration wait = std::exchange(backoff_, std::min(next, longest));
  const auto wait_ns = static_cast<std::uint64_t>(absl::ToInt64Nanoseconds(wait));
  return wait / 2 + absl::Nanoseconds(static_cast<std::int64_t>(jitter_.Below(wait_ns)));
}

// ---- The connection in use

void ClusterLink::Use(ConnectionPtr connection) {
  if (connected()) Disconnect();
  if (stopped_) return;
  current_ = std::move(connection);
  address_ = current_->address();
  search_timer_.Cancel();
  search_scheduled_ = false;
  const ClusterView* const view = current_->view();
  // Remembers which kind of address worked (a member's own, or a load balancer's), but not if the
  // member knows no leader. The address of a member that was removed, or not added yet, looks like
  // a load balancer's, and must not make the client prefer that kind.
  if (view == nullptr || !view->leader.empty()) cluster_.NoteConnected(address_);
  const std::string hint = view != nullptr ? view->leader_address : "";
  if (!hint.empty()) SetLeader(hint);
  if (address_ == leader_) {
    leader_unreachable_since_.reset();
    forward_ = false;
  } else if (cluster_.IsIndirect(address_)) {
    forward_ = true;
  }
  const bool leads = Leads(*current_);
  std::erase_if(attempts_, [&](const ConnectionPtr& attempt) {
    return leads || attempt->address() != leader_ || attempt->address() == address_;
  });
  if (!leads && !hint.empty() && !forward_ && user_.needs() == User::Needs::kLeader) {
    return OnNotLeader(hint);
  }
  last_error_ = absl::OkStatus();
  user_.OnConnected();
}

void ClusterLink::Reconnect(const absl::Status& why) {
  RequireOnLoop(*loop_);
  if (!connected()) return;
  NoteError(address_, why);
  // Only a member at its client limit ends a connection with kFailedPrecondition. It does so before
  // it executes any write of that connection.
  const bool at_client_limit = absl::IsFailedPrecondition(why);
  if (at_client_limit) client_limit_error_ = last_error_;
  const bool lost_leader = !at_client_limit && backoff_ == absl::ZeroDuration() && Leads(*current_);
  Disconnect(at_client_limit);
  SearchAfter(NextBackoff());
  if (lost_leader) backoff_ /= kHandOverBackoffDivisor;
}

void ClusterLink::Disconnect(bool none_ran) {
  current_.reset();
  silent_ = false;
  // Keeps callbacks from starting connection attempts; the caller of Disconnect starts them.
  search_scheduled_ = true;
  user_.OnDisconnected(none_ran);
}

void ClusterLink::OnMessage(MemberConnection& connection, ServerMessage message,
                            bool view_changed) {
  RequireOnLoop(*loop_);
  const ClusterView* const view = connection.view();
  if (view_changed && view != nullptr) {
    const absl::Status own = Admit(connection.address(), *view);
    if (!own.ok()) return OnClosed(connection, own);
    if (!view->leader_address.empty()) SetLeader(view->leader_address);
  }
  if (&connection != current_.get() || (message.empty() && !Leads(connection))) return;
  if (std::exchange(silent_, false)) {
    last_error_ = absl::OkStatus();
    if (address_ == leader_) leader_unreachable_since_.reset();
    std::erase_if(attempts_, [this](const ConnectionPtr& attempt) {
      return !forward_ || attempt->address() != leader_;
    });
  }
  if (std::any_of(message.replies.begin(), message.replies.end(),
                  [](const ClientReply& reply) { return reply.refusal == Refusal::kNotLeader; })) {
    // A lost message or a new leader explains the silence, so the connection is not a slow one.
    silence_limit_ = options_.silence_max;
    silence_since_replaced_.reset();
  } else if (user_.AwaitsAnswer()) {
    AdjustSilenceLimit(connection.last_silence());
  }
  if (message.empty()) return;
  user_.OnMessage(std::move(message));
  // If the new connection has answered it all quickly, the earlier one was dead and not slow.
  if (silence_since_replaced_.has_value() && connected() && !user_.AwaitsAnswer()) {
    const absl::Duration longest = *std::exchange(silence_since_replaced_, std::nullopt);
    if (2 * longest <= options_.silence_max)
      silence_limit_ = std::max(silence_limit_ / 2, options_.silence_max);
  }
}

void ClusterLink::Tick(Instant now) {
  RequireOnLoop(*loop_);
  if (!connected()) return;
  if (user_.AwaitsAnswer()) {
    const absl::Duration silence = current_->Silence(now);
    if (silence >= options_.silence_max / 4) current_->Ping();
    if (silence >= options_.silence_max && !std::exchange(silent_, true)) {
      NoteError(address_, absl::UnavailableError("it does not answer"));
      if (address_ == leader_) {
        leader_unreachable_since_ = current_->heard();
        tried_ = 0;
      }
      Search("");
    }
  }
  ProbeLeader(now);
}

void ClusterLink::ReplaceSilent(MemberConnection& attempt) {
  ConnectionPtr found = ExtractAttempt(attempt);
  const ClusterView* const before = current_->view();
  const ClusterView* const after = found->view();
  if (before != nullptr && after != nullptr && !after->leader.empty() &&
      before->leader != after->leader) {
    return Use(std::move(found));
  }
  const Instant now = loop_->Now();
  const absl::Duration left = silence_limit_ - current_->Silence(now);
  if (left > absl::ZeroDuration()) return SearchAfter(std::min(left, options_.silence_max));
  silence_limit_ = std::min(2 * silence_limit_, kSilenceLimitMax);
  silence_limit_set_ = now;
  silence_since_replaced_ = absl::ZeroDuration();
  Use(std::move(found));
}

// Adapts silence_limit_, after which a silent connection is replaced, to twice the longest recent
// silence that ended with an answer.
void ClusterLink::AdjustSilenceLimit(absl::Duration silence) {
  if (silence_since_replaced_.has_value())
    silence_since_replaced_ = std::max(*silence_since_replaced_, silence);
  if (silence_limit_ == options_.silence_max && 2 * silence <= silence_limit_) return;
  const Instant now = loop_->Now();
  if (2 * silence < silence_limit_ && !now.Reached(silence_limit_set_ + kSilenceLimitLasts)) return;
  silence_limit_ =
      std::min(std::max({2 * silence, silence_limit_ / 2, options_.silence_max}), kSilenceLimitMax);
  silence_limit_set_ = now;
}

void ClusterLink::OnServed() {
  RequireOnLoop(*loop_);
  needed_leader_ = true;
  cluster_.Settle();
  leaderless_error_ = restore_error_ = absl::OkStatus();
  backoff_ = absl::ZeroDuration();
  client_limit_error_ = absl::OkStatus();
  if (!forward_) attempts_.clear();
}

// ---- The leader

void ClusterLink::SetLeader(const std::string& address) {
  if (address == leader_) return;
  leader_ = address;
  leader_unreachable_since_.reset();
  probe_at_ = loop_->Now();
}

// True if, since the leader became unreachable, there were as many attempts elsewhere as there are
// other endpoints. The client asks for forwarding only then, because an endpoint may reach the
// leader under another address.
bool ClusterLink::AllEndpointsTried() const {
  const std::vector<std::string>& endpoints = cluster_.endpoints();
  const auto others = std::count_if(endpoints.begin(), endpoints.end(),
                                    [this](const std::string& each) { return each != leader_; });
  return tried_ >= static_cast<std::size_t>(others);
}

void ClusterLink::OnNotLeader(const std::string& hint) {
  RequireOnLoop(*loop_);
  const std::string from = address_;
  const ClusterView* const view = current().view();
  if (view != nullptr && view->restored_and_waiting && view->leads()) restore_error_ = last_error_;
  const bool first_failure = backoff_ == absl::ZeroDuration();
  // A leader that hands over names itself at first, and then nobody until its successor is elected.
  const bool steps_down = first_failure && from == leader_ && (hint.empty() || hint == from);
  Disconnect();
  if (stopped_) return;
  SetLeader(hint);
  // Keeps the member's own message if there is one, because it has more detail.
  if (hint.empty() && last_error_.ok()) {
    NoteError(address_, absl::UnavailableError("no leader is known"));
  }
  leaderless_error_ = hint.empty() ? last_error_ : absl::OkStatus();
  leaderless_until_ = loop_->Now() + 10 * options_.backoff_max;
  if (steps_down) {
    backoff_ = options_.backoff_min / kHandOverBackoffDivisor;
    return SearchAfter(absl::ZeroDuration());
  }
  if (hint.empty()) return SearchAfter(NextBackoff());
  const Instant now = loop_->Now();
  MemberConnection* const attempt = AttemptTo(hint);
  if (attempt != nullptr && attempt->greeted()) return Use(ExtractAttempt(*attempt));
  if (forward_) {
    if (attempt == nullptr && now.Reached(probe_at_)) {
      probe_at_ = now + kProbeInterval;
      StartAttempt(hint);
    }
    return SearchAfter(NextBackoff(), first_failure ? from : "");
  }
  const bool out_of_reach = leader_unreachable_since_.has_value() &&
                            now.Reached(*leader_unreachable_since_ + kLeaderTimeout);
  if (out_of_reach && AllEndpointsTried()) {
    forward_ = true;
    probe_at_ = now + kProbeInterval;
    return SearchAfter(absl::ZeroDuration(), from);
  }
  if (out_of_reach || hint == from) return SearchAfter(NextBackoff());
  if (attempt != nullptr) return SearchAfter(kAttemptDelay);
  // Only every second leader hint is followed without a backoff. Otherwise two members that name
  // each other as leader would cause a busy loop.
  follows_hint_ = !follows_hint_;
  SearchAfter(follows_hint_ ? absl::ZeroDuration() : NextBackoff(), hint);
}

void ClusterLink::ProbeLeader(Instant now) {
  if (!silent_) {
    std::erase_if(attempts_, [this](const ConnectionPtr& attempt) {
      // Closes attempts to reach a member that no longer leads.
      return attempt->address() != leader_;
    });
  }
  if (!forward_ || leader_.empty() || Leads(*current_)) return;
  MemberConnection* const probe = AttemptTo(leader_);
  if (probe != nullptr) {
    if (probe->greeted() && !user_.HasUnrepeatableRequest()) Use(ExtractAttempt(*probe));
  } else if (now.Reached(probe_at_) && user_.needs() == User::Needs::kLeader) {
    probe_at_ = now + kProbeInterval;
    StartAttempt(leader_);
  }
}

}  // namespace tenure::backends
