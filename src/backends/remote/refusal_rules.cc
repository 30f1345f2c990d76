#include "backends/remote/refusal_rules.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/require.h"
#include "client/errors/describe.h"
#include "machine/codec.h"
#include "protocol/refusals.h"
#include "tenure/errors.h"

namespace tenure::backends {
namespace {

// kUncertain explains nothing about other requests, because a healthy leader sends it in place of
// a long reply for which it has no room.
bool ConcernsOthers(const Traits& traits, Refusal refusal) {
  if (refusal == Refusal::kOverloaded) return !traits.administers;
  return refusal == Refusal::kNotLeader || traits.renews;
}

// `happened`: an earlier send may have changed the state. This refusal does not reveal its outcome.
Verdict Choose(const Traits& traits, bool happened, Refusal refusal, Busy busy) {
  using enum Verdict::Resend;
  using enum absl::StatusCode;
  using Notice = Verdict::Notice;
  switch (refusal) {
    case Refusal::kNone:
      break;
    case Refusal::kNotLeader:  // the link reconnects
      return {kSoon};
    case Refusal::kOverloaded:
      // A renewal that was pushed back has not run, so its resend can get only one answer. It skips
      // the other requests that wait for their turn.
      if (busy == Busy::kQueueFull && traits.renews) return {kAfterPause, kOk, Notice::kPushedBack};
      if (busy == Busy::kQueueFull && traits.retry) return {kInTurn, kOk, Notice::kPushedBack};
      if (traits.retry && (traits.insist || happened))
        return {kAfterPause, kOk, Notice::kPostponed};
      return {kNever, happened ? kUnknown : kResourceExhausted, Notice::kPostponed};
    case Refusal::kUncertain:
      return traits.retry ? Verdict{kSoon, kOk, Notice::kPostponed} : Verdict{kNever, kUnknown};
    case Refusal::kVersion:
      return {kNever, happened ? kUnknown : kUnimplemented};
    case Refusal::kDenied:
      return {kNever, happened ? kUnknown : kPermissionDenied};
    case Refusal::kInvalid:
      return {kNever, kInvalidArgument};
  }
  return {kNever, kInternal};
}

}  // namespace

Verdict Decide(const Traits& traits, bool may_have_run, Refusal refusal, Busy busy) {
  Require(refusal != Refusal::kNone, "only a refusal needs a decision");
  Verdict verdict = Choose(traits, traits.changes && may_have_run, refusal, busy);
  verdict.may_have_run = refusal == Refusal::kUncertain;
  verdict.concerns_others = ConcernsOthers(traits, refusal);
  return verdict;
}

absl::Status FailureStatus(const Verdict& verdict, const ClientReply& reply) {
  Require(verdict.code != absl::StatusCode::kOk, "a request that is not resent gets an error");
  if (verdict.code == absl::StatusCode::kInternal) {
    return absl::InternalError(absl::StrCat("refusal ", static_cast<int>(reply.refusal),
                                            " is unknown to this version; upgrade this client"));
  }
  const absl::Status failure(verdict.code, reply.message);
  return absl::IsResourceExhausted(failure) ? WithRetryAfter(failure, kBusyPause) : failure;
}

absl::Status TroubleStatus(const std::string& address, const ClientReply& reply) {
  const std::string message = absl::StrCat(address, ": ", reply.message);
  if (reply.refusal != Refusal::kOverloaded) return absl::UnavailableError(message);
  absl::Status busy = WithRetryAfter(absl::ResourceExhaustedError(message), kBusyPause);
  return reply.busy == Busy::kQueueFull ? WithFullQueue(std::move(busy)) : busy;
}

absl::Status ClosedStatus(const Request& request) {
  if (!request.may_have_happened())
    return absl::CancelledError("the coordinator is closed; open another");
  return absl::UnknownError("the coordinator was closed before an answer: it may have happened");
}

absl::Status TimeoutStatus(const Request& request, const TimeoutFacts& facts) {
  absl::Status cause = facts.trouble;
  if (!request.delays.own_refusal.ok() && !facts.is_crowded_out && (cause.ok() || facts.has_route))
    cause = request.delays.own_refusal;
  // Any other trouble, such as a leader that has gone silent, is the better explanation.
  if (IsFullQueue(cause) ||
      (facts.is_crowded_out && (cause.ok() || absl::IsResourceExhausted(cause)))) {
    if (!request.traits.changes) return client_internal::OverloadStatus();
    cause = WithRetryAfter(
        absl::UnavailableError(absl::StrCat(
            facts.address, ": the cluster is overloaded; send fewer calls, or try later")),
        kBusyPause);
  } else if (cause.ok()) {
    cause = absl::UnavailableError(absl::StrCat(facts.address, ": it does not answer"));
  }
  const absl::Status late =
      request.may_have_happened()
          ? absl::DeadlineExceededError(
                absl::StrCat("no answer in time, it may have happened: ", cause.message()))
          : absl::Status(
                cause.code(),
                absl::StrCat("no leader answered in time, nothing happened: ", cause.message()));
  const absl::Duration retry_after = RetryAfter(cause);
  return retry_after > absl::ZeroDuration() ? WithRetryAfter(late, retry_after) : late;
}

absl::StatusOr<Reply> AnswerTo(const Request& request, const ClientReply& reply) {
  absl::StatusOr<Reply> answer = reply.answer == nullptr
                                     ? machine::DecodeReply(reply.reply)
                                     : absl::StatusOr<Reply>(std::move(*reply.answer));
  // The earlier send of a resent command may have taken effect before the session ended.
  if (request.traits.outlives_session && request.may_have_run && answer.ok() &&
      answer->code == ReplyCode::kSessionEnded) {
    answer = absl::UnknownError(answer->message);
  }
  return answer;  // a single return statement lets the compiler elide the move
}

}  // namespace tenure::backends
