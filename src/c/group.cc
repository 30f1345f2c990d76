// The C functions of work groups.
#include <functional>
#include <string>
#include <utility>

#include "c/arguments.h"
#include "c/boundary.h"
#include "c/coordinator.h"
#include "c/guard.h"
#include "c/relay.h"
#include "client/core/error_log.h"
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
    if (given.work == nullptr) arguments.Refuse("work", "must not be NULL");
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
    return tenure::WorkGroup(coordinator->coordinator, name)
        .Run(std::move(work), [&](const tenure::Partition& partition) {
          const tenure_guard guard(partition);
          const absl::Status worked = c::RunCallback(nullptr, [&](tenure_error** failure) {
            return given.work(given.context, partition.number(), &guard, failure);
          });
          partition.Fail(worked);
          if (!worked.ok() && report) report(worked);
        });
  });
}

tenure_code tenure_partition_of(tenure_slice key, uint32_t partitions, uint32_t* number,
                                tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    const absl::string_view text = arguments.Text(key, "key");
    if (partitions == 0) arguments.Refuse("partitions", "must be at least 1");
    arguments.Output(number, "number");
    if (arguments.ok()) *number = tenure::PartitionOf(text, partitions);
    return arguments.status();
  });
}
