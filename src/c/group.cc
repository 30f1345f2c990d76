// The C functions of work groups.
#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "base/sha256.h"
#include "c/arguments.h"
#include "c/boundary.h"
#include "c/coordinator.h"
#include "c/guard.h"
#include "c/relay.h"
#include "client/core/error_log.h"
#include "client/waiting/blocking.h"
#include "tenure/work_group.h"

namespace tenure::c {
namespace {

tenure_group_options GroupDefaults() {
  const WorkOptions defaults;
  return {.weight = defaults.weight,
          .partitions_max = defaults.partitions_max,
          .ttl_ms = MillisecondsOf(defaults.session.ttl),
          .drain_timeout_ms = MillisecondsOf(defaults.drain_timeout),
          .restart_delay_ms = MillisecondsOf(defaults.restart_delay),
          .grace_ms = MillisecondsOf(defaults.session.grace)};
}

// Runs the callback form of WorkGroup::Run, and passes each partition to `start` on this thread. So
// `start` may block, for example on an interpreter's lock, while the Loop renews the leases.
absl::Status RunWithoutThreads(const WorkGroup& group, WorkOptions options,
                               absl::FunctionRef<void(Partition)> start) {
  struct Mail {
    std::mutex mutex;
    std::condition_variable changed;
    std::deque<Partition> granted;
    std::optional<absl::Status> left;
  };
  const auto mail = std::make_shared<Mail>();
  group.Run(
      std::move(options),
      [mail](Partition partition) {
        const std::lock_guard lock(mail->mutex);
        mail->granted.push_back(std::move(partition));
        mail->changed.notify_one();
      },
      [mail](absl::Status status) {
        const std::lock_guard lock(mail->mutex);
        mail->left = std::move(status);
        mail->changed.notify_one();
      });
  while (true) {
    std::unique_lock lock(mail->mutex);
    mail->changed.wait(lock, [&] { return !mail->granted.empty() || mail->left.has_value(); });
    if (mail->granted.empty()) return *mail->left;
    Partition next = std::move(mail->granted.front());
    mail->granted.pop_front();
    lock.unlock();
    start(std::move(next));
  }
}

}  // namespace
}  // namespace tenure::c

namespace c = tenure::c;

void tenure_group_options_init(tenure_group_options* options, size_t size) {
  c::InitOptions(options, size, c::GroupDefaults());
}

tenure_code tenure_group_run(tenure_coordinator* coordinator, tenure_slice group,
                             const tenure_group_options* options, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(coordinator, "coordinator");
    const absl::string_view name = arguments.Text(group, "group");
    const tenure_group_options given = arguments.Options(options, c::GroupDefaults());
    if ((given.work == nullptr) == (given.on_start == nullptr))
      arguments.Refuse("work", "or else `on_start` must be set, but not both");
    tenure::WorkOptions work{
        .partitions = given.partitions,
        .weight = given.weight,
        .value = std::string(arguments.Text(given.value, "value")),
        .id = std::string(arguments.Text(given.id, "id")),
        .session = {.ttl = c::DurationOf(given.ttl_ms), .grace = c::DurationOf(given.grace_ms)},
        .drain_timeout = c::DurationOf(given.drain_timeout_ms),
        .restart_delay = c::DurationOf(given.restart_delay_ms),
        .cancel = tenure_signal::TokenOf(given.cancel),
        .partitions_max = given.partitions_max,
        .hold_limit = c::HoldLimitOf(given.hold_limit_ms)};
    if (!arguments.ok()) return arguments.status();
    c::Relay errors;
    if (given.on_error != nullptr) {
      if (absl::Status started = errors.Start(); !started.ok()) return started;
    }
    std::function<void(const absl::Status&)> report = [post = errors.poster(),
                                                       given](const absl::Status& status) {
      post([given, made = tenure_error(status)] {
        c::RunUsers(nullptr, [&] { given.on_error(given.context, &made); });
      });
    };
    if (given.on_error == nullptr)
      report = tenure::client_internal::ErrorLogOf(coordinator->coordinator, "group", name);
    work.on_error = report;
    const tenure::WorkGroup member(coordinator->coordinator, name);
    if (given.on_start != nullptr) {
      const tenure::Loop& loop = coordinator->coordinator.backend()->loop();
      if (absl::Status may = tenure::client_internal::MayBlock(loop); !may.ok()) return may;
      return c::RunWithoutThreads(member, std::move(work), [&](tenure::Partition partition) {
        const uint32_t number = partition.number();
        auto* const guard = new tenure_guard(
            std::make_unique<c::OwnedPartition>(c::OwnedPartition{std::move(partition), report}));
        c::RunUsers(nullptr, [&] { given.on_start(given.context, number, guard); });
      });
    }
    return member.Run(std::move(work), [&](const tenure::Partition& partition) {
      const tenure_guard guard(partition);
      const absl::Status worked = c::RunCallback(nullptr, [&](tenure_error** failure) {
        return given.work(given.context, partition.number(), &guard, failure);
      });
      partition.Fail(worked);
      if (!worked.ok() && report) report(worked);
    });
  });
}

void tenure_partition_end(tenure_guard* partition, const tenure_error* failure) {
  const std::unique_ptr<tenure_guard> guard(partition);
  if (guard == nullptr || guard->owned_partition == nullptr || failure == nullptr) return;
  c::Run(nullptr, [&, &owned = *guard->owned_partition] {
    owned.partition.Fail(failure->status);
    if (owned.report) owned.report(failure->status);
    return absl::OkStatus();
  });
}

tenure_code tenure_partition_of(tenure_slice key, uint32_t partitions, uint32_t* number,
                                tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    const absl::string_view text = arguments.Text(key, "key");
    if (partitions == 0) arguments.Refuse("partitions", "must be at least 1");
    arguments.Output(number, "number");
    absl::Status status = arguments.ok() ? tenure::CheckSha256() : arguments.status();
    if (status.ok()) *number = tenure::PartitionOf(text, partitions);
    return status;
  });
}
