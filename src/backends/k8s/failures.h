// The failed requests for one Lease: what they mean, how long to pause, and what to report.
#ifndef TENURE_BACKENDS_K8S_FAILURES_H_
#define TENURE_BACKENDS_K8S_FAILURES_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "backends/k8s/context.h"
#include "base/backoff.h"

namespace tenure::k8s {

enum class Verb : std::uint8_t { kGet, kUpdate, kCreate, kWatch };

struct Failure {
  enum class Kind : std::uint8_t {
    kPassing,  // an outage, or a refusal right after one
    kRefused,  // it ends the calls that have no time for another try
    kFinal,    // it ends all calls that need the verb
  };

  Verb verb;
  Kind kind;
  absl::Status why;
  absl::Duration pause;
};

// Why a request has failed, in words.
std::string CauseOf(const HttpAnswer& answer);

// Each verb has its own record, so that reads which succeed hide no writes which fail.
class Failures {
 public:
  Failures(Context& context, std::string lease) : context_(context), lease_(std::move(lease)) {}

  // An update that succeeds is a failure if the server has dropped its annotation.
  Failure OnFailed(Verb verb, const HttpAnswer& answer);
  void OnSlow(Verb verb) { context_.trouble = RowOf(verb).why = Slowness(verb); }
  void OnSucceeded(Verb verb);
  // The verb is not needed any more, so its failure is no trouble.
  void Forget(Verb verb) { RowOf(verb) = {.pauses = RowOf(verb).pauses}; }

  absl::Status trouble() const;
  absl::Status Slowness(Verb verb) const;

 private:
  struct Row {
    absl::Status why = {};
    std::optional<Backoff> pauses = {};  // from the first failure on
    std::optional<Instant> refused_since = {};
    Instant refused_last = {};
  };

  Row& RowOf(Verb verb) { return rows_[static_cast<std::size_t>(verb)]; }
  std::string Describe(Verb verb, absl::string_view cause) const;
  Failure::Kind JudgeRefusal(Row& row) const;

  Context& context_;
  const std::string lease_;
  std::array<Row, 4> rows_;
  std::optional<Instant> outage_at_;  // when the server last gave no answer, or a 5xx
};

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_FAILURES_H_
