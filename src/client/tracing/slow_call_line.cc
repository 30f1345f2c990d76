#include "client/tracing/slow_call_line.h"

#include <string>
#include <variant>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "client/errors/describe.h"

namespace tenure::client_internal {
namespace {

std::string InSeconds(absl::Duration time) {
  return absl::StrFormat("%.3f", absl::ToDoubleSeconds(time));
}

Blocker BlockerOf(const auto& queued) {
  if (queued.hindrance.kind != Hindrance::Kind::kNone)
    return {.label = queued.hindrance.label, .hindrance = &queued.hindrance};
  return {.label = queued.holder.label,
          .session = queued.holder.session,
          .is_held_back = queued.held_back_ns > 0};
}

std::string DescribeBlocker(const Blocker& blocker) {
  if (blocker.hindrance != nullptr)
    return absl::StrCat(". At first, ", DescribeHindrance(*blocker.hindrance));
  if (blocker.session != 0)
    return absl::StrCat(". It first waited for ", blocker.label, " (session ", blocker.session,
                        ")");
  return blocker.is_held_back ? ". It first waited for a lock_delay, or for a new cluster" : "";
}

}  // namespace

Blocker BlockerIn(const Reply* queued) {
  if (queued == nullptr) return {};
  if (const auto* lock = std::get_if<LockQueued>(&queued->result)) return BlockerOf(*lock);
  if (const auto* key = std::get_if<AttemptInProgress>(&queued->result)) return BlockerOf(*key);
  return {};
}

// The line has only the status's code, because a message can quote users' data.
LogRecord SlowCallLine(const CallBegin& call, const CallEnd& end, const Blocker& blocker) {
  const std::string seconds = InSeconds(DurationOf(end));
  const std::string code = absl::StatusCodeToString(end.status.code());
  LogRecord line = {
      .level = LogRecord::Level::kWarning,
      .message = absl::StrCat("slow call: ", call.kind, " ", call.name, " took ", seconds, " s (",
                              code, "): ", InSeconds(end.in_client), " s in the client, ",
                              InSeconds(end.on_the_way), " s on the way, ", InSeconds(end.in_queue),
                              " s in the queue", DescribeBlocker(blocker)),
      .fields = {{"event", "slow_call"},
                 {"call", std::string(call.kind)},
                 {"name", std::string(call.name)},
                 {"seconds", seconds},
                 {"code", code}}};
  if (!blocker.label.empty()) line.fields.push_back({"holder", std::string(blocker.label)});
  return line;
}

LogRecord OmittedCallsLine(std::uint64_t count) {
  return {.level = LogRecord::Level::kWarning,
          .message = absl::StrCat("slow call: ", count, " more within that second"),
          .fields = {{"event", "slow_calls_omitted"}, {"count", absl::StrCat(count)}}};
}

}  // namespace tenure::client_internal
