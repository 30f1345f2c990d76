#include "c/coordinator.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/escape.h"
#include "base/text.h"
#include "c/arguments.h"
#include "c/boundary.h"
#include "c/call.h"
#include "client/session/session_group.h"
#include "config/settings.h"
#include "tenure/errors.h"
#include "tenure/tenure.h"

namespace tenure::c {
namespace {

static_assert(TENURE_LOG_ERROR == std::to_underlying(LogRecord::Level::kError));

tenure_open_options OpenDefaults() {
  const CoordinatorOptions defaults;
  return {.ttl_ms = MillisecondsOf(defaults.session.ttl),
          .grace_ms = MillisecondsOf(defaults.session.grace),
          .slow_call_ms = MillisecondsOf(defaults.slow_call)};
}
tenure_replica_options ReplicaDefaults() { return {.read_environment = true}; }

// `given` has the fields `log` and `context`.
std::function<void(const LogRecord&)> SinkOf(const auto& given, const Relay& relay) {
  return
      [post = relay.poster(), log = given.log, context = given.context](const LogRecord& record) {
        post([log, context, level = static_cast<int>(record.level),
              line = WithControlsEscaped(
                  absl::StrCat(record.member, record.member.empty() ? "" : ": ", record.message))] {
          RunUsers(nullptr, [&] { log(context, level, SliceOf(line)); });
        });
      };
}

CoordinatorOptions OptionsFrom(Arguments& arguments, const tenure_open_options* options,
                               Relay& log) {
  const tenure_open_options given = arguments.Options(options, OpenDefaults());
  if (given.log != nullptr) log.StartOnDemand();
  return {.session = {.ttl = DurationOf(given.ttl_ms),
                      .label = std::string(arguments.Text(given.label, "label")),
                      .grace = DurationOf(given.grace_ms)},
          .log_record = given.log == nullptr ? nullptr : SinkOf(given, log),
          .slow_call = DurationOf(given.slow_call_ms)};
}

absl::Status ApplySettings(const tenure_replica_options& given, ReplicaOptions& options) {
  std::vector<config::Setting> table = config::MemberSettings(options);
  for (config::Setting& each : config::ReplicaSettings(options)) table.push_back(std::move(each));
  Arguments arguments;
  if (given.settings_count != 0) arguments.Given(given.settings, "settings");
  if (given.settings_count > table.size())
    arguments.Refuse("settings_count", "is above the number of settings that there are");
  config::Values values;
  for (std::size_t i = 0; arguments.ok() && i < given.settings_count; ++i) {
    const std::string name(arguments.Text(given.settings[i].name, "name"));
    const std::string value(arguments.Text(given.settings[i].value, "value"));
    if (!std::ranges::contains(table, name, &config::Setting::name)) {
      arguments.Refuse(Shown(name).c_str(),
                       "is no setting of a replica: see docs/reference/configuration.md");
    } else if (!values.try_emplace(name, config::Value{value, name}).second) {
      arguments.Refuse(name.c_str(), "is set twice");
    }
  }
  return arguments.ok() ? config::Apply(values, table) : arguments.status();
}

absl::Status Start(const tenure_replica_options& given, tenure_coordinator& made) {
  ReplicaOptions options{.read_environment = given.read_environment};
  if (absl::Status applied = ApplySettings(given, options); !applied.ok()) return applied;
  if (given.log != nullptr) {
    if (absl::Status started = made.log.Start(); !started.ok()) return started;
    options.member.log_record = SinkOf(given, made.log);
  }
  absl::StatusOr<Replica> replica = StartReplica(std::move(options));
  if (!replica.ok()) return replica.status();
  client_internal::StopAtOnce(*replica);  // a binding's finalizer must not block
  made.coordinator = replica->coordinator();
  made.replica = *std::move(replica);
  return absl::OkStatus();
}

absl::Status CheckReady(tenure_coordinator& of, absl::Duration timeout, Readiness& readiness) {
  const auto sessions = tenure::client_internal::SessionsOf(of.coordinator);
  absl::Status status = client_internal::HandleRefusal(sessions.get());
  if (!status.ok()) return status;
  if (sessions->is_ending()) return absl::CancelledError("the coordinator was shut down");
  if (of.replica.has_value()) {
    readiness = of.replica->readiness(timeout);
    return readiness.reason.empty() ? status : absl::UnavailableError(readiness.reason);
  }
  status = of.coordinator.CheckReady(timeout);
  readiness.can_grant = readiness.passes_probe = status.ok();
  return status;
}

}  // namespace
}  // namespace tenure::c

namespace c = tenure::c;

void tenure_open_options_init(tenure_open_options* options, size_t size) {
  c::InitOptions(options, size, c::OpenDefaults());
}

tenure_code tenure_open(tenure_slice uri, const tenure_open_options* options,
                        tenure_coordinator** coordinator, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    const absl::string_view text = arguments.Text(uri, "uri");
    auto made = std::make_unique<tenure_coordinator>();
    const tenure::CoordinatorOptions given = c::OptionsFrom(arguments, options, made->log);
    arguments.Output(coordinator, "coordinator");
    if (!arguments.ok()) return arguments.status();
    absl::StatusOr<tenure::Coordinator> opened = tenure::Open(text, given);
    if (!opened.ok()) return opened.status();
    made->coordinator = *std::move(opened);
    *coordinator = made.release();
    return absl::OkStatus();
  });
}

tenure_code tenure_open_beside(tenure_coordinator* other, const tenure_open_options* options,
                               tenure_coordinator** coordinator, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(other, "other");
    auto made = std::make_unique<tenure_coordinator>();
    const tenure::CoordinatorOptions given = c::OptionsFrom(arguments, options, made->log);
    arguments.Output(coordinator, "coordinator");
    if (!arguments.ok()) return arguments.status();
    const tenure::Coordinator& first = other->coordinator;
    absl::Status refusal =
        tenure::client_internal::HandleRefusal(tenure::client_internal::SessionsOf(first).get());
    if (!refusal.ok()) return refusal;
    made->coordinator = tenure::Coordinator(first.backend(), given);
    *coordinator = made.release();
    return absl::OkStatus();
  });
}

void tenure_replica_options_init(tenure_replica_options* options, size_t size) {
  c::InitOptions(options, size, c::ReplicaDefaults());
}

tenure_code tenure_start_replica(const tenure_replica_options* options,
                                 tenure_coordinator** coordinator, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    const tenure_replica_options given = arguments.Options(options, c::ReplicaDefaults());
    arguments.Output(coordinator, "coordinator");
    if (!arguments.ok()) return arguments.status();
    auto made = std::make_unique<tenure_coordinator>();
    absl::Status started = c::Start(given, *made);
    if (started.ok()) *coordinator = made.release();
    return started;
  });
}

tenure_code tenure_check_ready(tenure_coordinator* coordinator, int64_t timeout_ms, bool* can_grant,
                               bool* passes_probe, tenure_error** error) {
  tenure::Readiness readiness;
  const tenure_code code = c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(coordinator, "coordinator");
    if (!arguments.ok()) return arguments.status();
    return c::CheckReady(*coordinator, c::DurationOf(timeout_ms), readiness);
  });
  if (can_grant != nullptr) *can_grant = readiness.can_grant;
  if (passes_probe != nullptr) *passes_probe = readiness.passes_probe;
  return code;
}

tenure_code tenure_check_ready_start(tenure_coordinator* coordinator, int64_t timeout_ms,
                                     tenure_call** call, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(coordinator, "coordinator");
    arguments.Output(call, "call");
    if (!arguments.ok()) return arguments.status();
    const auto begin = [&](std::stop_token /*cancel*/, c::Done done) {
      coordinator->coordinator.CheckReady(c::DurationOf(timeout_ms),
                                          c::WithoutResult(std::move(done)));
    };
    return tenure_call::Start(call, coordinator->coordinator, {}, begin);
  });
}

tenure_code tenure_cancel_waits(tenure_coordinator* coordinator, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(coordinator, "coordinator");
    if (!arguments.ok()) return arguments.status();
    const auto sessions = tenure::client_internal::SessionsOf(coordinator->coordinator);
    absl::Status refusal = tenure::client_internal::HandleRefusal(sessions.get());
    if (refusal.ok()) sessions->EndWaits();
    return refusal;
  });
}

tenure_code tenure_shutdown(tenure_coordinator* coordinator, int64_t limit_ms,
                            tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(coordinator, "coordinator");
    if (!arguments.ok()) return arguments.status();
    const absl::Duration limit = c::DurationOf(limit_ms);
    absl::Status ended = coordinator->replica.has_value()
                             ? coordinator->replica->Shutdown(limit)
                             : coordinator->coordinator.Shutdown(limit);
    if (!tenure::IsMisplacedCall(ended)) coordinator->log.Close();  // unless it was refused
    return ended;
  });
}

void tenure_coordinator_free(tenure_coordinator* coordinator) { delete coordinator; }
