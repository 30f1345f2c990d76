#include "cli/commands/key_store.h"

#include <algorithm>
#include <optional>
#include <string>
#include <variant>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "cli/commands/connection.h"
#include "cli/io/print.h"
#include "cli/supervisor/outcome.h"
#include "tenure/backend.h"
#include "tenure/command.h"

namespace tenure::cli {
namespace {

// Nullopt if the cluster does not tell.
std::optional<bool> HasCallers(const Coordinator& coordinator, const std::string& scope,
                               absl::Duration timeout) {
  Outcome<absl::StatusOr<Reply>> answer;
  coordinator.backend()->Call({.operation = ListOperations{.scope = scope, .of_callers = true}},
                              {.timeout = timeout}, answer.callback());
  answer.Await(timeout);
  const absl::StatusOr<Reply> reply = answer.Pop(0).value_or(absl::UnavailableError("no answer"));
  const auto* const list = reply.ok() ? std::get_if<OperationList>(&reply->result) : nullptr;
  if (list == nullptr) return std::nullopt;
  // A program may also name such a scope itself, as in "charges/berlin".
  const auto is_of_caller = [&scope](const OperationDescription& key) {
    return key.scope.size() == scope.size() + 1 + Fingerprint("").size() &&
           std::ranges::all_of(key.scope.substr(scope.size() + 1), absl::ascii_isxdigit);
  };
  if (std::ranges::any_of(list->operations, is_of_caller)) return true;
  return list->more ? std::nullopt : std::optional(false);
}

}  // namespace

IdempotencyStore StoreOf(const Coordinator& coordinator, const KeyScope& keys) {
  const IdempotencyStore store = coordinator.idempotency(keys.scope);
  return keys.caller.has_value() ? store.ForCaller(*keys.caller) : store;
}

void PointToCallers(absl::string_view subcommand, const Coordinator& coordinator,
                    const KeyScope& keys, absl::Duration timeout) {
  const std::optional<bool> has_callers = HasCallers(coordinator, keys.scope, timeout);
  if (has_callers == false) return;
  Complain(subcommand,
           keys.caller.has_value() ? "each caller has keys of its own: check --caller too"
           : has_callers.has_value()
               ? "this scope has callers, and each has keys of its own: name one with --caller"
               : "if each caller has keys of its own in this scope, name one with --caller");
}

}  // namespace tenure::cli
