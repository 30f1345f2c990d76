// SPDX-License-Identifier: Apache-2.0
// The option `database` of the handlers for HTTP and gRPC. Programs do not include this header.
#ifndef TENURE_INTERNAL_DATABASE_KEYS_H_
#define TENURE_INTERNAL_DATABASE_KEYS_H_

#include <functional>
#include <optional>
#include <random>
#include <string>
#include <type_traits>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"

namespace tenure::client_internal {

using DatabaseOperation = absl::FunctionRef<absl::StatusOr<std::string>()>;
using RunOnceFunction =
    std::function<absl::StatusOr<std::string>(const std::string& scope, const std::string& key,
                                              const std::string& fingerprint, DatabaseOperation)>;
// Reads a committed answer. It may miss one.
using LookUpFunction = std::function<absl::StatusOr<std::optional<std::string>>(
    const std::string& scope, const std::string& key, const std::string& fingerprint)>;

// What a driver of the kit gives to the option.
struct DatabaseKeys {
  absl::StatusOr<std::string> operator()(const std::string& scope, const std::string& key,
                                         const std::string& fingerprint,
                                         DatabaseOperation operation) const {
    return run_once(scope, key, fingerprint, operation);
  }

  RunOnceFunction run_once;
  LookUpFunction look_up;
};

// A std::function that keeps the `look_up` of DatabaseKeys within reach, also without RTTI.
class DatabaseOption : public RunOnceFunction {
 public:
  DatabaseOption() = default;
  DatabaseOption(DatabaseKeys keys)  // NOLINT(google-explicit-constructor)
      : RunOnceFunction(keys), look_up_(std::move(keys.look_up)) {}
  template <typename Function,
            typename = std::enable_if_t<std::is_convertible_v<Function, RunOnceFunction>>>
  DatabaseOption(Function callable)  // NOLINT(google-explicit-constructor)
      : RunOnceFunction(std::move(callable)) {
#ifdef __cpp_rtti
    // The program may have kept the keys in a std::function of its own.
    if (const auto* const keys = target<DatabaseKeys>()) look_up_ = keys->look_up;
#endif
  }

  // Spares a replay the wait for the cluster. An answer that this misses is found later.
  absl::StatusOr<std::optional<std::string>> LookUp(const std::string& scope,
                                                    const std::string& key,
                                                    const std::string& fingerprint) const {
    if (!look_up_) return std::optional<std::string>();
    return look_up_(scope, key, fingerprint);
  }

 private:
  LookUpFunction look_up_;
};

// An operation that returns this has its transaction rolled back.
inline absl::Status NothingToStore() { return absl::UnavailableError("a temporary answer"); }

// For the transaction of a request that has no key.
inline std::string RandomKey() {
  std::random_device random;
  return absl::StrCat(random(), ",", random(), ",", random(), ",", random());
}

}  // namespace tenure::client_internal

#endif  // TENURE_INTERNAL_DATABASE_KEYS_H_
