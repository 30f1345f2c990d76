#include "tenure/errors.h"

#include <cstdint>
#include <limits>
#include <string>
#include <utility>

#include "absl/strings/cord.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace tenure {
namespace {

// The type URL of the status payload for RetryAfter(): nanoseconds, as a decimal number.
constexpr absl::string_view kRetryAfterUrl = "tenure/retry-after-ns";
// The type URL of an empty status payload, whose presence makes RestartHelps() false.
constexpr absl::string_view kWithoutRestartUrl = "tenure/without-restart";
// The same for IsDiskFull(), which it makes true.
constexpr absl::string_view kDiskFullUrl = "tenure/disk-full";
// The type URL of the status payload that lists the owners in a deadlock. Each entry starts with
// three decimal numbers, each followed by a blank: the session, the owner's length and the lock
// name's length. The owner and the lock name follow.
constexpr absl::string_view kDeadlockUrl = "tenure/deadlock";

// Removes a number and its blank from the front. False if there is none.
bool ConsumeNumber(absl::string_view& from, std::uint64_t* number) {
  const std::size_t blank = from.find(' ');
  if (blank == absl::string_view::npos || !absl::SimpleAtoi(from.substr(0, blank), number)) {
    return false;
  }
  from.remove_prefix(blank + 1);
  return true;
}

}  // namespace

ErrorKind KindOf(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kOk:
      return ErrorKind::kNone;
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kResourceExhausted:
      return ErrorKind::kRetrySafe;
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kUnknown:
    case absl::StatusCode::kDataLoss:
    case absl::StatusCode::kInternal:
      return ErrorKind::kUncertain;
    default:
      return ErrorKind::kRefused;
  }
}

absl::Duration RetryAfter(const absl::Status& status) {
  const auto payload = status.GetPayload(kRetryAfterUrl);
  std::int64_t ns = 0;
  if (!payload.has_value() || !absl::SimpleAtoi(std::string(*payload), &ns) || ns < 0) {
    return absl::ZeroDuration();
  }
  if (ns == std::numeric_limits<std::int64_t>::max()) return absl::InfiniteDuration();
  return absl::Nanoseconds(ns);
}

absl::Status WithRetryAfter(absl::Status status, absl::Duration after) {
  // A copy, because Clang 18 and later cannot link Cord(std::string&&) of an Abseil that GCC built.
  // The two compilers mangle its name differently.
  const std::string after_ns = absl::StrCat(absl::ToInt64Nanoseconds(after));
  status.SetPayload(kRetryAfterUrl, absl::Cord(after_ns));
  return status;
}

bool RestartHelps(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kPermissionDenied:
    case absl::StatusCode::kUnimplemented:
    case absl::StatusCode::kDataLoss:
      return false;
    default:
      return !status.GetPayload(kWithoutRestartUrl).has_value();
  }
}

absl::Status WithoutRestart(absl::Status status) {
  status.SetPayload(kWithoutRestartUrl, absl::Cord());
  return status;
}

bool IsDiskFull(const absl::Status& status) { return status.GetPayload(kDiskFullUrl).has_value(); }

absl::Status WithDiskFull(absl::Status status) {
  status.SetPayload(kDiskFullUrl, absl::Cord());
  return status;
}

std::vector<WaitingOwner> DeadlockOf(const absl::Status& status) {
  const auto payload = status.GetPayload(kDeadlockUrl);
  if (!payload.has_value()) return {};
  const std::string bytes(*payload);
  absl::string_view rest = bytes;
  std::vector<WaitingOwner> cycle;
  while (!rest.empty()) {
    WaitingOwner& waiting = cycle.emplace_back();
    std::uint64_t owner = 0, lock = 0;
    if (!ConsumeNumber(rest, &waiting.session) || !ConsumeNumber(rest, &owner) ||
        !ConsumeNumber(rest, &lock) || owner > rest.size() || lock > rest.size() - owner) {
      return {};
    }
    waiting.owner = std::string(rest.substr(0, owner));
    waiting.lock = std::string(rest.substr(owner, lock));
    rest.remove_prefix(owner + lock);
  }
  return cycle;
}

absl::Status WithDeadlock(absl::Status status, const std::vector<WaitingOwner>& cycle) {
  std::string bytes;
  for (const WaitingOwner& waiting : cycle) {
    absl::StrAppend(&bytes, waiting.session, " ", waiting.owner.size(), " ", waiting.lock.size(),
                    " ", waiting.owner, waiting.lock);
  }
  status.SetPayload(kDeadlockUrl, absl::Cord(bytes));
  return status;
}

}  // namespace tenure
