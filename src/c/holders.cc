// The C functions that say who holds a lock.
#include <utility>
#include <vector>

#include "c/arguments.h"
#include "c/boundary.h"
#include "c/call.h"
#include "c/coordinator.h"

namespace c = tenure::c;

struct tenure_holders {
  explicit tenure_holders(const tenure::LockDescription& lock) : list(lock.sharers) {
    if (list.empty() && lock.holder.session != 0) list.push_back(lock.holder);
  }

  std::vector<tenure::LockHolder> list;
};

size_t tenure_holders_count(const tenure_holders* holders) {
  return holders == nullptr ? 0 : holders->list.size();
}
uint64_t tenure_holders_token(const tenure_holders* holders, size_t index) {
  return index < tenure_holders_count(holders) ? holders->list[index].token : 0;
}
tenure_slice tenure_holders_value(const tenure_holders* holders, size_t index) {
  if (index >= tenure_holders_count(holders)) return c::kEmptySlice;
  return c::SliceOf(holders->list[index].value);
}
tenure_slice tenure_holders_label(const tenure_holders* holders, size_t index) {
  if (index >= tenure_holders_count(holders)) return c::kEmptySlice;
  return c::SliceOf(holders->list[index].label);
}
void tenure_holders_free(tenure_holders* holders) { delete holders; }

tenure_code tenure_get_holders(tenure_coordinator* coordinator, tenure_slice name,
                               int64_t timeout_ms, tenure_holders** holders, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(coordinator, "coordinator");
    const absl::string_view lock = arguments.Text(name, "name");
    arguments.Output(holders, "holders");
    if (!arguments.ok()) return arguments.status();
    const auto read = coordinator->coordinator.mutex(lock).Inspect(c::DurationOf(timeout_ms));
    if (read.ok()) *holders = new tenure_holders(*read);
    return read.status();
  });
}

tenure_code tenure_get_holders_start(tenure_coordinator* coordinator, tenure_slice name,
                                     int64_t timeout_ms, tenure_call** call, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(coordinator, "coordinator");
    const absl::string_view lock = arguments.Text(name, "name");
    arguments.Output(call, "call");
    if (!arguments.ok()) return arguments.status();
    const auto begin = [&](std::stop_token /*cancel*/, c::Done done) {
      coordinator->coordinator.mutex(lock).Inspect(
          c::DurationOf(timeout_ms), [done = std::move(done)](const auto& read) mutable {
            if (!read.ok()) return std::move(done)(read.status());
            c::Result result;
            result.holders.reset(new tenure_holders(*read));
            std::move(done)(std::move(result));
          });
    };
    return tenure_call::Start(call, coordinator->coordinator, {}, begin);
  });
}
