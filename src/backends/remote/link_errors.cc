#include "backends/remote/link_errors.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"

namespace tenure::backends {
namespace {

// A member that still runs repeats its reason within this time.
constexpr absl::Duration kNoLeaderReasonLasts = absl::Seconds(2);

}  // namespace

absl::Status UnavailableAt(const std::string& address, absl::string_view what) {
  const std::string prefix = absl::StrCat(address, ": ");
  // The errors of streams have the prefix already.
  return absl::UnavailableError(absl::StrCat(prefix, absl::StripPrefix(what, prefix)));
}

void LinkErrors::Note(Instant now, Cause cause, absl::Status error) {
  if (error.ok()) return Forget(cause);
  errors_[cause] = {std::move(error), now};
}

absl::Status LinkErrors::MostTelling(Instant now) const {
  for (const auto& [cause, error] : errors_) {
    const bool outdated = cause == Cause::kNoLeader && now.Reached(error.at + kNoLeaderReasonLasts);
    if (!outdated) return error.status;
  }
  return absl::OkStatus();
}

}  // namespace tenure::backends
