#include "backends/k8s/failures.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "backends/k8s/lease.h"
#include "backends/k8s/time_budget.h"

namespace tenure::k8s {
namespace {

constexpr const char* kVerbs[] = {"get", "update", "create", "watch"};

// A 401 passes, because the kubelet replaces the token. A proxy's answer has no Status object.
bool IsRefusal(const HttpResponse& answer) {
  constexpr int kPassing[] = {401, 408, 409, 410, 429};
  return answer.code >= 300 && answer.code < 500 && !std::ranges::contains(kPassing, answer.code) &&
         !MessageOf(answer.body).empty();
}

// A creation by PUT needs two verbs, so the server's words decide (forbiddenMessage in
// k8s.io/apiserver). A quota or a namespace that ends gives a 403 too.
std::string AdviceOnRights(const HttpResponse& answer) {
  const std::string said = answer.code == 403 ? MessageOf(answer.body) : "";
  for (const char* const verb : kVerbs) {
    if (!absl::StrContains(said, absl::StrCat("cannot ", verb, " resource"))) continue;
    return absl::StrCat(
        "allow `", verb,
        "` on this Lease: check the Role's verbs and resourceNames, and its RoleBinding; ");
  }
  return "";
}

}  // namespace

std::string CauseOf(const HttpAnswer& answer) {
  if (!answer.ok()) return std::string(answer.status().message());
  if (answer->code < 300) return "the answer is no Lease";
  const std::string said = MessageOf(answer->body);
  return absl::StrCat(
      "the API server answers ", answer->code, said.empty() ? "" : ": ", said,
      answer->code == 401 ? " (the token is wrong or has expired: replace its file)" : "");
}

std::string Failures::Describe(Verb verb, absl::string_view cause) const {
  return absl::StrCat("cannot ", kVerbs[static_cast<int>(verb)], " the Lease ",
                      context_.options.name_space, "/", lease_, ": ", cause);
}

Failure Failures::OnFailed(Verb verb, const HttpAnswer& answer) {
  Row& row = RowOf(verb);
  Failure::Kind kind = Failure::Kind::kPassing;
  std::string why = absl::IsDeadlineExceeded(answer.status())
                        ? std::string(Slowness(verb).message())
                        : Describe(verb, CauseOf(answer));
  if (!answer.ok() || answer->code >= 500) {
    outage_at_ = context_.loop.Now();
    for (Row& each : rows_) each.refused_since.reset();
  } else if (IsRefusal(*answer)) {
    kind = JudgeRefusal(row);
    if (kind != Failure::Kind::kPassing) why.insert(0, AdviceOnRights(*answer));
  } else if (verb == Verb::kUpdate && Lease::Parse(answer->body).ok()) {
    kind = Failure::Kind::kFinal;
    why =
        Describe(verb, "the server drops its annotation tenure/hold: exempt it from your webhooks");
  }
  context_.trouble = row.why = kind == Failure::Kind::kPassing ? absl::UnavailableError(why)
                                                               : absl::PermissionDeniedError(why);

  if (!row.pauses)
    row.pauses.emplace(TimeBudget::kRetryMin, TimeBudget::kBackoffMax, context_.random());
  const absl::Duration pause = row.pauses->Next();
  const absl::Duration asked =
      answer.ok() ? std::min(answer->retry_after, absl::Seconds(kTtlMaxS)) : absl::ZeroDuration();
  // Clients that got the same Retry-After should not return together.
  return {verb, kind, row.why, std::max(pause, asked + pause / 2)};
}

Failure::Kind Failures::JudgeRefusal(Row& row) const {
  const Instant now = context_.loop.Now();
  // An earlier row of refusals is over if nobody has tried since.
  if (!row.refused_since || now.Reached(row.refused_last + 2 * TimeBudget::kRefusalLasts))
    row.refused_since = now;
  row.refused_last = now;
  if (now.Reached(*row.refused_since + TimeBudget::kRefusalLasts)) return Failure::Kind::kFinal;
  const bool may_be_starting = outage_at_ && !now.Reached(*outage_at_ + TimeBudget::kRefusalLasts);
  return may_be_starting ? Failure::Kind::kPassing : Failure::Kind::kRefused;
}

absl::Status Failures::Slowness(Verb verb) const {
  return absl::UnavailableError(
      Describe(verb, absl::StrCat("the API server answers slowly or not at all",
                                  verb == Verb::kUpdate || verb == Verb::kCreate
                                      ? ": check it and its webhooks, or raise the TTL and the wait"
                                      : "")));
}

void Failures::OnSucceeded(Verb verb) {
  RowOf(verb) = {};
  context_.trouble = absl::OkStatus();
}

absl::Status Failures::trouble() const {
  absl::Status first;
  for (const Row& row : rows_) first.Update(row.why);
  return first;
}

}  // namespace tenure::k8s
