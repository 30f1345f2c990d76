// The C functions that read and write shared values.
#include "c/value.h"

#include <cstdint>
#include <utility>

#include "c/arguments.h"
#include "c/boundary.h"
#include "c/call.h"
#include "c/coordinator.h"
#include "c/guard.h"
#include "tenure/shared_value.h"

namespace c = tenure::c;

namespace tenure::c {
namespace {

tenure_write_options WriteDefaults() {
  return {.if_revision = TENURE_ANY_REVISION, .timeout_ms = MillisecondsOf(WriteOptions().timeout)};
}

WriteOptions WriteOptionsFrom(Arguments& arguments, const tenure_write_options* options) {
  const tenure_write_options given = arguments.Options(options, WriteDefaults());
  WriteOptions write{.timeout = DurationOf(given.timeout_ms)};
  if (given.if_revision != TENURE_ANY_REVISION) write.if_revision = given.if_revision;
  if (given.if_held == nullptr) return write;
  write.if_held = given.if_held->hold();
  if (!write.if_held.has_value())
    arguments.Refuse("if_held", "is an attempt: give a lock, a term or a partition");
  return write;
}

// Empty after a fault.
SharedValue ValueFrom(Arguments& arguments, tenure_coordinator* coordinator, tenure_slice name) {
  arguments.Given(coordinator, "coordinator");
  const absl::string_view text = arguments.Text(name, "name");
  return arguments.ok() ? coordinator->coordinator.shared_value(text) : SharedValue();
}

Result ResultOf(StoredValue value) {
  Result result;
  result.value.reset(new tenure_value{std::move(value)});
  return result;
}

}  // namespace
}  // namespace tenure::c

tenure_slice tenure_value_bytes(const tenure_value* value) {
  return value == nullptr ? c::kEmptySlice : c::SliceOf(value->stored.bytes);
}
uint64_t tenure_value_revision(const tenure_value* value) {
  return value == nullptr ? 0 : value->stored.revision;
}
tenure_slice tenure_value_label(const tenure_value* value) {
  return value == nullptr ? c::kEmptySlice : c::SliceOf(value->stored.label);
}
void tenure_value_free(tenure_value* value) { delete value; }

void tenure_write_options_init(tenure_write_options* options, size_t size) {
  c::InitOptions(options, size, c::WriteDefaults());
}

tenure_code tenure_get_value(tenure_coordinator* coordinator, tenure_slice name, int64_t timeout_ms,
                             tenure_value** value, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    const tenure::SharedValue shared = c::ValueFrom(arguments, coordinator, name);
    arguments.Output(value, "value");
    if (!arguments.ok()) return arguments.status();
    const absl::StatusOr<tenure::StoredValue> read = shared.Get(c::DurationOf(timeout_ms));
    if (read.ok()) *value = new tenure_value{*read};
    return read.status();
  });
}

tenure_code tenure_get_value_start(tenure_coordinator* coordinator, tenure_slice name,
                                   int64_t timeout_ms, tenure_call** call, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    const tenure::SharedValue shared = c::ValueFrom(arguments, coordinator, name);
    arguments.Output(call, "call");
    if (!arguments.ok()) return arguments.status();
    const auto begin = [&](std::stop_token /*cancel*/, c::Done done) {
      shared.Get(c::DurationOf(timeout_ms), [done = std::move(done)](const auto& read) mutable {
        read.ok() ? std::move(done)(c::ResultOf(*read)) : std::move(done)(read.status());
      });
    };
    return tenure_call::Start(call, coordinator->coordinator, {}, begin);
  });
}

tenure_code tenure_set_value(tenure_coordinator* coordinator, tenure_slice name, tenure_slice bytes,
                             const tenure_write_options* options, uint64_t* revision,
                             tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    const tenure::SharedValue shared = c::ValueFrom(arguments, coordinator, name);
    const absl::string_view contents = arguments.Text(bytes, "bytes");
    tenure::WriteOptions write = c::WriteOptionsFrom(arguments, options);
    if (revision != nullptr) *revision = 0;
    if (!arguments.ok()) return arguments.status();
    const absl::StatusOr<tenure::Revision> written = shared.Set(contents, std::move(write));
    if (written.ok() && revision != nullptr) *revision = *written;
    return written.status();
  });
}

tenure_code tenure_set_value_start(tenure_coordinator* coordinator, tenure_slice name,
                                   tenure_slice bytes, const tenure_write_options* options,
                                   tenure_call** call, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    const tenure::SharedValue shared = c::ValueFrom(arguments, coordinator, name);
    const absl::string_view contents = arguments.Text(bytes, "bytes");
    const tenure::WriteOptions write = c::WriteOptionsFrom(arguments, options);
    arguments.Output(call, "call");
    if (!arguments.ok()) return arguments.status();
    const auto begin = [&](std::stop_token /*cancel*/, c::Done done) {
      shared.Set(contents, write, [done = std::move(done)](const auto& written) mutable {
        if (!written.ok()) return std::move(done)(written.status());
        std::move(done)(c::ResultOf({.revision = *written}));
      });
    };
    return tenure_call::Start(call, coordinator->coordinator, {}, begin);
  });
}

tenure_code tenure_erase_value(tenure_coordinator* coordinator, tenure_slice name,
                               const tenure_write_options* options, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    const tenure::SharedValue shared = c::ValueFrom(arguments, coordinator, name);
    tenure::WriteOptions write = c::WriteOptionsFrom(arguments, options);
    return arguments.ok() ? shared.Erase(std::move(write)) : arguments.status();
  });
}

tenure_code tenure_erase_value_start(tenure_coordinator* coordinator, tenure_slice name,
                                     const tenure_write_options* options, tenure_call** call,
                                     tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    const tenure::SharedValue shared = c::ValueFrom(arguments, coordinator, name);
    const tenure::WriteOptions write = c::WriteOptionsFrom(arguments, options);
    arguments.Output(call, "call");
    if (!arguments.ok()) return arguments.status();
    const auto begin = [&](std::stop_token /*cancel*/, c::Done done) {
      shared.Erase(write, c::WithoutResult(std::move(done)));
    };
    return tenure_call::Start(call, coordinator->coordinator, {}, begin);
  });
}
