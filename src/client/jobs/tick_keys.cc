#include "client/jobs/tick_keys.h"

#include <memory>
#include <utility>
#include <variant>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/core/handle_core.h"
#include "client/waiting/blocking.h"

namespace tenure::client_internal {

TickKeys::TickKeys(const Coordinator& coordinator, absl::string_view job)
    : prefix_(absl::StrCat(job, "@")),
      store_(std::make_shared<HandleCore>(absl::StrCat(job, ":ticks"), CoreOf(coordinator),
                                          /*has_lasting_calls=*/true)) {}

// The keys sort by time, also with fractions of a second, because "+" sorts before "." and digits.
std::string TickKeys::KeyOf(absl::Time due) const {
  return prefix_ + absl::FormatTime(absl::RFC3339_full, due, absl::UTCTimeZone());
}

std::string TickKeys::PointOf(std::uint32_t runs) { return absl::StrCat("runs=", runs); }

std::uint32_t TickKeys::RunsIn(const std::string& point) {
  std::uint32_t runs = 0;
  return absl::SimpleAtoi(absl::StripPrefix(point, "runs="), &runs) ? runs : 0;
}

absl::StatusOr<Begun> TickKeys::Begin(absl::Time due, absl::Duration wait, absl::Duration retention,
                                      std::stop_token cancel) const {
  return store_.Begin(
      KeyOf(due), "tick",
      {.wait = wait, .cancel = std::move(cancel), .retention = retention, .lock = store_.scope()});
}

absl::StatusOr<TickKeys::State> TickKeys::StateOf(absl::Time due) const {
  const absl::StatusOr<OperationDescription> key = store_.Get(KeyOf(due), kTimeout);
  if (!key.ok()) return key.status();
  if (key->state == OperationState::kDone) return State::kDone;
  if (key->state == OperationState::kFailed) return State::kFailed;
  if (key->point.empty()) return State::kNotBegun;
  return key->holder.session == 0 ? State::kBegun : State::kHeld;
}

absl::StatusOr<ClusterId> TickKeys::Cluster() const {
  const std::shared_ptr<Backend> backend = store_.backend();
  const auto answer = Block<absl::StatusOr<Reply>>(backend->loop(), [&](auto done) {
    backend->Call({.operation = GetStatus{}}, {.timeout = kTimeout, .from_leader = true},
                  std::move(done));
  });
  if (absl::IsUnimplemented(answer.status())) return ClusterId();
  if (!answer.ok()) return answer.status();
  const auto* const status = std::get_if<ClusterStatus>(&answer->result);
  return status == nullptr ? ClusterId() : status->cluster;
}

absl::StatusOr<std::vector<absl::Time>> TickKeys::After(absl::Time due, std::uint32_t limit,
                                                        absl::Duration timeout) const {
  const absl::StatusOr<OperationList> page =
      store_.List(due == absl::InfinitePast() ? prefix_ : KeyOf(due), limit, timeout);
  if (!page.ok()) return page.status();
  std::vector<absl::Time> ticks;
  for (const OperationDescription& each : page->operations) {
    absl::Time tick;
    if (absl::ParseTime(absl::RFC3339_full, absl::StripPrefix(each.key, prefix_), &tick, nullptr) &&
        KeyOf(tick) == each.key) {
      ticks.push_back(tick);
    }
  }
  return ticks;
}

}  // namespace tenure::client_internal
