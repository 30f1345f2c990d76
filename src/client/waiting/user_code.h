// Runs users' code, so that no exception passes through the client (docs/use/callbacks.md).
#ifndef TENURE_CLIENT_WAITING_USER_CODE_H_
#define TENURE_CLIENT_WAITING_USER_CODE_H_

#include <exception>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "base/run_or_terminate.h"

namespace tenure::client_internal {

// Passes a call's result to its callback. An exception ends the process.
template <typename Done, typename Result>
void RunCallback(Done& done, Result&& result) noexcept {
  RunOrTerminate([&] { std::move(done)(std::forward<Result>(result)); });
}

// Runs `function`. Returns OK, or kUnknown if it throws. `what` names the function in the message.
inline absl::Status RunCatching(absl::string_view what, absl::FunctionRef<void()> function) {
  try {
    function();
  } catch (const std::exception& thrown) {
    return absl::UnknownError(absl::StrCat(what, " threw an exception: ", thrown.what()));
  } catch (...) {
    return absl::UnknownError(absl::StrCat(what, " threw an exception"));
  }
  return absl::OkStatus();
}

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_WAITING_USER_CODE_H_
