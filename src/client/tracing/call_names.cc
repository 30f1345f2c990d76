#include "client/tracing/call_names.h"

#include <cstddef>
#include <variant>

#include "absl/strings/str_cat.h"
#include "client/errors/describe.h"
#include "tenure/idempotency.h"

namespace tenure::client_internal {
namespace {

struct CallKind {
  absl::string_view operator()(const AcquireLock& one) const {
    if (one.mode == LockMode::kPermits) return "acquire_permits";
    return one.mode == LockMode::kShared ? "lock_shared" : "lock";
  }
  absl::string_view operator()(const AcquireAll&) const { return "acquire_all"; }
  absl::string_view operator()(const ReleaseLock&) const { return "unlock"; }
  absl::string_view operator()(const Downgrade&) const { return "downgrade"; }
  absl::string_view operator()(const ReserveLocks&) const { return "reserve"; }
  absl::string_view operator()(const BreakLock&) const { return "break"; }
  absl::string_view operator()(const GetLock&) const { return "inspect"; }

  absl::string_view operator()(const Campaign&) const { return "campaign"; }
  absl::string_view operator()(const Proclaim&) const { return "proclaim"; }
  absl::string_view operator()(const Resign&) const { return "resign"; }
  absl::string_view operator()(const HandOver&) const { return "hand_over"; }
  absl::string_view operator()(const GetElection&) const { return "get_election"; }

  absl::string_view operator()(const Begin&) const { return "begin"; }
  absl::string_view operator()(const AwaitOperation&) const { return "wait"; }
  absl::string_view operator()(const Checkpoint&) const { return "checkpoint"; }
  absl::string_view operator()(const Extend&) const { return "extend"; }
  absl::string_view operator()(const FinishAttempt& one) const {
    if (one.outcome == Outcome::kAbandoned) return "abandon";
    return one.outcome == Outcome::kFailed ? "fail" : "complete";
  }
  absl::string_view operator()(const Forget&) const { return "forget"; }
  absl::string_view operator()(const GetOperation&) const { return "get_key"; }

  absl::string_view operator()(const ReadValues& one) const {
    return one.by_prefix ? "list_values" : "get_value";
  }
  absl::string_view operator()(const WriteValue& one) const {
    return one.erases ? "erase_value" : "set_value";
  }

  absl::string_view operator()(const auto&) const { return ""; }
};

}  // namespace

absl::string_view KindOfCall(const Operation& operation) {
  return std::visit(CallKind(), operation);
}

CallName::CallName(const Operation& operation) : name_(NameOf(operation)) {
  std::visit(
      [&](const auto& one) {
        if constexpr (requires { one.scope; }) scope_ = one.scope;
      },
      operation);
}

std::string CallName::ForTracer() const { return InScope(name_); }

std::string CallName::ForLog() const {
  constexpr std::size_t kDigitsShown = 8;
  return scope_.has_value() ? InScope(UniqueKey(*scope_, name_).substr(0, kDigitsShown)) : name_;
}

std::string CallName::InScope(absl::string_view name) const {
  if (!scope_.has_value() || scope_->empty()) return std::string(name);
  return absl::StrCat(*scope_, "/", name);
}

}  // namespace tenure::client_internal
