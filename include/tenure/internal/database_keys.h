// SPDX-License-Identifier: Apache-2.0
// The option `database` of the handlers for HTTP and gRPC. Programs do not include this header.
#ifndef TENURE_INTERNAL_DATABASE_KEYS_H_
#define TENURE_INTERNAL_DATABASE_KEYS_H_

#include "tenure/internal/toolchain.h"

#include <concepts>
#include <functional>
#include <optional>
#include <random>
#include <string>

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

// Spares a replay the wait for the cluster, if `database` holds DatabaseKeys. An answer that this
// misses is found later.
template <std::same_as<RunOnceFunction> Function>
absl::StatusOr<std::optional<std::string>> LookUp(const Function& database,
                                                  const std::string& scope, const std::string& key,
                                                  const std::string& fingerprint) {
  // libstdc++ has target() without RTTI too (bits/std_function.h). Another library may lack it.
  if constexpr (requires { database.template target<DatabaseKeys>(); }) {
    if (const DatabaseKeys* const keys = database.template target<DatabaseKeys>())
      return keys->look_up(scope, key, fingerprint);
  }
  return std::nullopt;
}

// An operation that returns this has its transaction rolled back.
inline absl::Status NothingToStore() { return absl::UnavailableError("a temporary answer"); }

// For the transaction of a request that has no key.
inline std::string RandomKey() {
  std::random_device random;
  return absl::StrCat(random(), ",", random(), ",", random(), ",", random());
}

}  // namespace tenure::client_internal

#endif  // TENURE_INTERNAL_DATABASE_KEYS_H_
