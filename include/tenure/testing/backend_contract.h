// SPDX-License-Identifier: Apache-2.0
// Checks your own Backend against the rules B1 to B14 of docs/internals/own_parts.md. Target
// tenure::testing. It works in any test framework, on a real store or in a World:
//
//   const absl::Status status = tenure::testing::Summary(tenure::testing::CheckBackend(
//       {.connect = [] { return NewMyBackend("localhost:1234"); }}));
//
// The suite injects no faults into the store. So it cannot see what a lost answer, a late write or
// a pause does to your backend.
#ifndef TENURE_TESTING_BACKEND_CONTRACT_H_
#define TENURE_TESTING_BACKEND_CONTRACT_H_

#include "tenure/internal/toolchain.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/backend.h"
#include "tenure/testing/contract.h"

namespace tenure::for_testing {

struct BackendContractOptions {
  // Returns a new client of one store, which grants locks already.
  std::function<std::shared_ptr<Backend>()> connect = {};
  // Each name begins with this. No other client may use such names.
  std::string prefix = "contract-";
  // How long each step may take. It must be above the store's shortest TTL.
  DurationArg timeout = absl::Seconds(30);
  // Chooses the random commands of B14.
  std::uint64_t seed = 1;
};

// Checks all rules, and returns one result for each, in order. Blocks for about five times the
// store's shortest TTL, and at least ten seconds. A rule that needs a feature which the backend
// lacks is not checked. Nor is B7 if the store answers too slowly for a short TTL, or B9 while B13
// is broken.
std::vector<RuleResult> CheckBackend(const BackendContractOptions& options);

}  // namespace tenure::for_testing

#endif  // TENURE_TESTING_BACKEND_CONTRACT_H_
