#include "backends/etcd/rpc/client.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "backends/etcd/rpc/signal.h"
#include "backends/etcd/schema/coding.h"
#include "backends/etcd/schema/txn.h"

namespace tenure::etcd {
namespace {

constexpr std::size_t kInFlightMax = 128;
constexpr absl::Duration kFirstAttemptTimeout = absl::Milliseconds(250);
constexpr absl::Duration kAttemptTimeoutMax = Tries::kOpenMax;
// A login computes a bcrypt hash. etcd goes on with that if the client gives up.
constexpr absl::Duration kLoginTimeoutMin = absl::Seconds(2);
// A login holds up all requests, which a holder on a slow etcd cannot afford.
constexpr absl::Duration kDistrustAfter = absl::Milliseconds(6500);
// How often a long try looks whether another member answers meanwhile. A shorter try may only be
// slow.
constexpr absl::Duration kLookAroundEvery = absl::Seconds(4);

bool IsWorthAnotherTry(const absl::Status& connecting) {
  return absl::IsUnavailable(connecting) || absl::IsDeadlineExceeded(connecting);
}

std::string SaidBy(const Target& target, const absl::Status& error) {
  const std::string address = target.address == target.endpoint ? "" : " (" + target.address + ")";
  return absl::StrCat("etcd at ", target.endpoint, address, ": ", error.message());
}

bool IsWanted(const RetryState& retry) { return retry.wanted == nullptr || retry.wanted(); }

absl::Status NotWanted() { return absl::CancelledError("the request is not wanted any more"); }

}  // namespace

Client::Client(Loop& loop, ClientOptions options)
    : loop_(loop),
      options_(std::move(options)),
      random_(options_.seed),
      targets_(loop, options_.endpoints, options_.lookup, random_()) {}

ClientOptions Client::OptionsWithToken() const {
  ClientOptions options = options_;
  options.token = token_;
  return options;
}

// ---- Requests

template <typename Response>
Task<absl::StatusOr<Response>> Client::Ask(Method method, std::string request, bool writes,
                                           RetryState& retry) {
  const absl::StatusOr<std::string> bytes =
      co_await Exchange(method, std::move(request), writes, retry);
  if (!bytes.ok()) co_return bytes.status();
  std::optional<Response> response = Parse<Response>(*bytes);
  if (response.has_value()) co_return *std::move(response);
  retry.unresolved += writes;
  co_return absl::UnimplementedError(
      "the server's answer is malformed: check that it is etcd 3.4 or later");
}

Task<absl::StatusOr<TxnResponse>> Client::Run(const Txn& txn, RetryState& retry) {
  absl::StatusOr<TxnResponse> response =
      co_await Ask<TxnResponse>(Method::kTxn, Encode(txn), Writes(txn), retry);
  if (!response.ok()) co_return response;
  // A Txn without compares always succeeds (TxnRequest in etcd's api/etcdserverpb/rpc.proto).
  if ((txn.compare.empty() && !response->succeeded) ||
      response->responses.size() != (response->succeeded ? txn.success : txn.failure).size()) {
    retry.unresolved += Writes(txn);
    co_return absl::UnimplementedError(
        "the server's answer is incomplete: check that it is etcd 3.4 or later");
  }
  revision_ = std::max(revision_, response->header.revision);
  co_return response;
}

// A lease that is granted twice does no harm: the unused one expires.
Task<absl::StatusOr<LeaseResponse>> Client::GrantLease(std::int64_t ttl_s, RetryState& retry) {
  return Ask<LeaseResponse>(Method::kLeaseGrant, Encode(LeaseGrant{ttl_s}), /*writes=*/false,
                            retry);
}

Task<absl::StatusOr<LeaseResponse>> Client::AskLease(Method method, LeaseId lease,
                                                     RetryState& retry, bool with_keys) {
  return Ask<LeaseResponse>(method, Encode(LeaseRequest{lease, with_keys}),
                            method == Method::kLeaseRevoke, retry);
}

Task<absl::StatusOr<MemberListResponse>> Client::ListMembers(RetryState& retry) {
  return Ask<MemberListResponse>(Method::kMemberList, "", /*writes=*/false, retry);
}

Task<absl::StatusOr<StatusResponse>> Client::AskStatus(RetryState& retry) {
  return Ask<StatusResponse>(Method::kStatus, "", /*writes=*/false, retry);
}

// ---- Tries

Task<absl::StatusOr<std::string>> Client::Exchange(Method method, std::string request, bool writes,
                                                   RetryState& retry) {
  std::unique_ptr<KeyedMutex::Turn> slot;
  if (!retry.urgent) {
    slot = slots_.Enter({absl::StrCat(next_slot_++ % kInFlightMax)});
    co_await slot->Begin();
  }
  std::size_t silences = 0;
  const Instant began = loop_.Now();
  Tries tries(loop_);
  std::shared_ptr<void> fails;
  Delays& delays = delays_[{method, writes}];
  // Many requests may wait for an etcd that is down, but only renewals are in a hurry.
  Backoff pauses = retry.urgent ? NewBackoff() : NewBackoff(absl::Seconds(1));
  for (int failures = 0; IsWanted(retry); ++failures) {
    if (failures > 0) {
      fails = failing_;
      co_await Sleep(loop_, pauses.Next());
    }
    // One slow answer can be an election. After two, another member would be no faster.
    const absl::Duration usual =
        std::min(1.5 * std::min(delays.last, delays.before), kAttemptTimeoutMax);
    const absl::Duration connect_timeout = std::max(AttemptTimeout(retry, silences), usual);
    const absl::StatusOr<Access> access = co_await TryToConnect(connect_timeout);
    silences += absl::IsDeadlineExceeded(access.status());
    if (IsWorthAnotherTry(access.status())) continue;
    if (!access.ok()) co_return access.status();
    if (!IsWanted(retry)) break;
    // A lookup may have found more targets meanwhile.
    const absl::Duration attempt_timeout = std::max(AttemptTimeout(retry, silences), usual);
    retry.unresolved += writes;
    absl::StatusOr<std::string> answer =
        co_await TryOnce(tries, *access, method, request, attempt_timeout);
    const absl::Status error = answer.status();
    const Remedy remedy = error.ok() ? Remedy::kNone : RemedyFor(error, !options_.user.empty());
    if (remedy == Remedy::kOtherMember) {
      GiveUp(*access->link, error);
      // A simple token names a Raft index, and etcd waits until it has applied that
      // (isValidSimpleToken in auth/simple_token.go). After a restore that can be never.
      if (!absl::IsDeadlineExceeded(error)) continue;
      ++silences;
      if (!silent_since_) silent_since_ = loop_.Now();
      if (loop_.Now().Reached(*silent_since_ + kDistrustAfter)) Distrust(access->token);
      continue;
    }
    Require(!writes || retry.unresolved > 0, "each write is counted until its answer");
    retry.unresolved -= writes;
    if (error.ok()) {
      // Requests that sat through the same stall count once.
      if (const Tries::Try& won = *tries.SuccessAt(targets_.endpoints());
          won.sent.Reached(delays.at))
        delays = {won.took, delays.last, loop_.Now()};
      silent_since_.reset();
      fails = nullptr;
      if (failing_.use_count() == 1) trouble_ = absl::OkStatus();
      co_return answer;
    }
    const absl::Status explained = Explain(*access->link, error);
    if (!absl::IsNotFound(error) && !absl::IsOutOfRange(error))
      trouble_ =
          absl::IsPermissionDenied(error) ? explained : absl::UnavailableError(explained.message());
    if (remedy == Remedy::kNone) co_return explained;
    if (remedy == Remedy::kLogin) Distrust(access->token);
    // A member that keeps refusing gets as much time as a silent one.
    const Instant now = loop_.Now();
    if (now.Reached(began + attempt_timeout) && now.Reached(access->link->dialed + attempt_timeout))
      GiveUp(*access->link, error);
  }
  co_return NotWanted();
}

Task<absl::StatusOr<std::string>> Client::TryOnce(Tries& tries, const Access& access, Method method,
                                                  const std::string& request,
                                                  absl::Duration attempt_timeout) {
  if (Tries::Try* const late = tries.SuccessAt(targets_.endpoints()))
    co_return *std::move(late->response);
  const Tries::Try& own = tries.Start(access.link, method, access.token, request);
  const Instant limit = loop_.Now() + attempt_timeout;
  Tries::Try* success = nullptr;
  bool passed = false;  // by a member that answers
  do {
    co_await tries.AwaitEnd(Instant::Earlier(limit, loop_.Now() + kLookAroundEvery));
    success = tries.SuccessAt(targets_.endpoints());
    passed = link_ != access.link && link_ != nullptr && link_->answered;
  } while (success == nullptr && !own.end.has_value() && !passed && !loop_.Now().Reached(limit));
  has_ended_a_try_ = true;
  // It was given up for a connection that has been no faster.
  if (success != nullptr && link_ != nullptr && !link_->answered) {
    link_ = success->link;
    if (on_switch_ != nullptr) on_switch_();
  }
  if (success != nullptr) co_return *std::move(success->response);
  if (!own.end.has_value())
    co_return absl::DeadlineExceededError("no answer within " +
                                          absl::FormatDuration(attempt_timeout));
  co_return own.end->ok() ? absl::UnavailableError(unusable_.message()) : *own.end;
}

// Only silence lengthens it. A refusal says nothing about how long an answer takes.
absl::Duration Client::AttemptTimeout(const RetryState& retry, std::size_t silences) const {
  // The first member is chosen blindly, and a short command should not lose a second to that.
  if (!has_ended_a_try_ && targets_.count() > 1) return kFirstAttemptTimeout;
  const std::size_t rounds = silences / targets_.count();
  return std::min(retry.attempt_timeout * (1 << std::min<std::size_t>(rounds, 8)),
                  kAttemptTimeoutMax);
}

absl::Status Client::Explain(const Link& link, const absl::Status& error) const {
  const std::string said = SaidBy(link.target, error);
  if (IsFull(error)) {
    return absl::ResourceExhaustedError(
        said + "; an operator must compact and defragment it, and run `etcdctl alarm disarm`");
  }
  if (NeedsLogin(error) && options_.user.empty())
    return absl::PermissionDeniedError(said +
                                       "; give user and password_file, or a client certificate");
  if (Says(error, "authentication failed")) {
    const std::string password = options_.password ? options_.password() : "";
    const char* const oddity =
        absl::StrContains(password, '\n') ? ": password_file has more than one line"
        : absl::StripAsciiWhitespace(password) != password
            ? ": a space at the start or end of the line in password_file counts as part of it"
            : "";
    return absl::PermissionDeniedError(
        absl::StrCat(said, "; check the user '", options_.user, "' and its password", oddity));
  }
  if (absl::IsPermissionDenied(error))
    return absl::PermissionDeniedError(
        said + "; the user needs a role with readwrite on the whole prefix");
  if (Says(error, "too many operations") || Says(error, "too large") ||
      Says(error, "larger than max")) {
    return absl::InvalidArgumentError(
        said + "; Tenure needs at least the defaults of --max-txn-ops and --max-request-bytes");
  }
  if (absl::IsUnimplemented(error))
    return {error.code(), said + "; check that this is etcd's client port"};
  const std::string advice = options_.advice == nullptr ? "" : options_.advice(error.message());
  return {error.code(), advice.empty() ? said : absl::StrCat(said, "; ", advice)};
}

// ---- The connection

Task<absl::StatusOr<Client::Access>> Client::Connect(RetryState& retry) {
  Backoff pauses = NewBackoff();
  std::size_t silences = 0;
  for (int failures = 0; IsWanted(retry); ++failures) {
    if (failures > 0) co_await Sleep(loop_, pauses.Next());
    absl::StatusOr<Access> access = co_await TryToConnect(AttemptTimeout(retry, silences));
    if (!IsWorthAnotherTry(access.status())) co_return access;
    silences += absl::IsDeadlineExceeded(access.status());
  }
  co_return NotWanted();
}

Task<absl::StatusOr<Client::Access>> Client::TryToConnect(absl::Duration attempt_timeout) {
  std::unique_ptr<KeyedMutex::Turn> turn;
  if (link_ == nullptr || (!options_.user.empty() && !token_.has_value())) {
    turn = connecting_.Enter({"connect"});
    co_await turn->Begin();
  }
  if (link_ == nullptr) {
    if (targets_.endpoints().empty()) co_return unusable_;
    const absl::StatusOr<Target> target = co_await targets_.First(attempt_timeout);
    if (!target.ok()) co_return trouble_ = target.status();
    link_ = std::make_shared<Link>(Link{*target, options_.dialer(*target), loop_.Now()});
  }
  Access access{link_, token_.value_or("")};
  if (options_.user.empty() || token_.has_value()) co_return access;

  const std::string request = Encode(Authenticate{options_.user, options_.password()});
  const absl::Duration longer = std::max(attempt_timeout, kLoginTimeoutMin);
  Tries tries(loop_);
  const absl::StatusOr<std::string> answer =
      co_await TryOnce(tries, access, Method::kAuthenticate, request, longer);
  if (answer.ok() || Says(answer.status(), "authentication is not enabled")) {
    if (answer.ok())
      access.token = Parse<AuthenticateResponse>(*answer).value_or(AuthenticateResponse()).token;
    token_ = access.token;
    if (access.link != link_) co_return absl::UnavailableError("the member was given up meanwhile");
    co_return access;
  }
  if (RemedyFor(answer.status(), /*has_password=*/true) == Remedy::kNone)
    co_return trouble_ = Explain(*access.link, answer.status());
  GiveUp(*access.link, answer.status());
  if (absl::IsDeadlineExceeded(answer.status())) co_return answer.status();
  co_return absl::UnavailableError(answer.status().message());
}

// The next link gets a new Channel, even to the same member. So names and certificates are read
// again.
void Client::GiveUp(const Link& link, const absl::Status& why) {
  if (&link != link_.get()) return;
  trouble_ = absl::UnavailableError(Explain(link, why).message());
  targets_.MoveToEnd(link.target);
  link_ = nullptr;
  if (on_switch_ != nullptr) on_switch_();
}

void Client::RuleOut(const Link& link, const absl::Status& why) {
  targets_.Remove(link.target.endpoint);
  unusable_ = {why.code(), SaidBy(link.target, why)};
  GiveUp(link, unusable_);
  trouble_ = unusable_;
}

void Client::Distrust(const std::string& token) {
  if (token_ != token) return;
  token_.reset();
  silent_since_.reset();
}

}  // namespace tenure::etcd
