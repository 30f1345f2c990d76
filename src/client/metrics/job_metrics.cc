#include "client/metrics/job_metrics.h"

#include <cstddef>
#include <utility>

#include "base/escape.h"

namespace tenure::client_internal {
namespace {

constexpr std::size_t kJobNamesMax = 100;

constexpr MetricInfo kJobTicks = {MetricInfo::Type::kCounter, "tenure_client_job_ticks_total",
                                  "The ticks of scheduled jobs that have ended."};
constexpr MetricInfo kJobLastSuccess = {
    MetricInfo::Type::kGauge, "tenure_client_job_last_success_timestamp_seconds",
    "When this replica last stored a success of the job, or 0."};
constexpr MetricInfo kJobNextDue = {MetricInfo::Type::kGauge,
                                    "tenure_client_job_next_due_timestamp_seconds",
                                    "When the job's next tick is due. It stays in the past until "
                                    "this replica runs a tick, skips one, or sees one end."};
constexpr MetricInfo kJobEnded = {MetricInfo::Type::kGauge, "tenure_client_job_ended",
                                  "1 if an error has ended the job for good, and otherwise 0."};

constexpr const char* kTickLabels[] = {"completed", "failed", "skipped"};

double UnixSecondsOf(absl::Time time) { return absl::ToDoubleSeconds(time - absl::UnixEpoch()); }

}  // namespace

JobSeries::JobSeries(std::shared_ptr<MetricSink> sink, const std::string& name)
    : sink_(std::move(sink)) {
  for (std::size_t end = 0; end < ticks_.size(); ++end)
    ticks_[end] = sink_->OpenCounter(kJobTicks, {{"name", name}, {"result", kTickLabels[end]}});
  if (name.empty()) return;
  last_success_ = sink_->OpenGauge(kJobLastSuccess, {{"name", name}});
  next_due_ = sink_->OpenGauge(kJobNextDue, {{"name", name}});
  ended_ = sink_->OpenGauge(kJobEnded, {{"name", name}});
  Set(&JobSeries::last_success_, 0);
  Set(&JobSeries::ended_, 0);
}

void JobSeries::OnTicksEnded(TickEnd end, std::uint64_t ticks) {
  const ScopedLock lock(mutex_);
  if (const auto& counter = ticks_.at(static_cast<std::size_t>(end))) counter->Add(ticks);
}

void JobSeries::OnSuccess(absl::Time now) { Set(&JobSeries::last_success_, UnixSecondsOf(now)); }
void JobSeries::OnNextDue(absl::Time due) { Set(&JobSeries::next_due_, UnixSecondsOf(due)); }

void JobSeries::OnEndedByError() {
  Set(&JobSeries::ended_, 1);
  const ScopedLock lock(mutex_);
  next_due_ = nullptr;
}

void JobSeries::CloseGauges() {
  Set(&JobSeries::ended_, 0);  // another job of this name may keep the series open
  const ScopedLock lock(mutex_);
  last_success_ = nullptr;
  next_due_ = nullptr;
  ended_ = nullptr;
}

void JobSeries::Set(std::unique_ptr<MetricSink::Gauge> JobSeries::* gauge, double value) {
  const ScopedLock lock(mutex_);
  if (this->*gauge != nullptr) (this->*gauge)->Set(value);
}

JobMetrics::JobMetrics(std::shared_ptr<MetricSink> sink) : sink_(std::move(sink)) {
  for (const MetricInfo* metric : {&kJobTicks, &kJobLastSuccess, &kJobNextDue, &kJobEnded})
    sink_->Describe(*metric);
  const JobSeries unnamed(sink_, "");  // so that the sum of the ticks exists without any job
}

std::unique_ptr<JobSeries> JobMetrics::Open(absl::string_view name) {
  const std::string label = Escaped(name);
  ScopedLock lock(mutex_);
  if (names_.size() < kJobNamesMax) names_.insert(label);
  const bool has_own_series = names_.contains(label);
  lock.unlock();
  return std::make_unique<JobSeries>(sink_, has_own_series ? label : "");
}

}  // namespace tenure::client_internal
