// SPDX-License-Identifier: Apache-2.0
// Part of postgres/kit.h and http/idempotent_handler.h. Programs do not include it.
#ifndef TENURE_INTERNAL_DATABASE_KEYS_H_
#define TENURE_INTERNAL_DATABASE_KEYS_H_

#include <functional>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace tenure::client_internal {

// A function for http::Options::database that can also read a committed answer by itself.
struct DatabaseKeys {
  using Text = const std::string&;
  using Operation = absl::FunctionRef<absl::StatusOr<std::string>()>;

  absl::StatusOr<std::string> operator()(Text scope, Text key, Text fingerprint,
                                         Operation operation) const {
    return run_once(scope, key, fingerprint, operation);
  }

  std::function<absl::StatusOr<std::string>(Text scope, Text key, Text fingerprint, Operation)>
      run_once;
  // It may miss an answer.
  std::function<absl::StatusOr<std::optional<std::string>>(Text scope, Text key, Text fingerprint)>
      look_up;
};

}  // namespace tenure::client_internal

#endif  // TENURE_INTERNAL_DATABASE_KEYS_H_
