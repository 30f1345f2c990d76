// SPDX-License-Identifier: Apache-2.0
// Checks your own Storage against the rules S1 to S19 of tenure/storage.h. Target tenure::testing.
// It works in any test framework (docs/internals/own_parts.md):
//
//   const absl::Status status = tenure::testing::Summary(tenure::testing::CheckStorage(
//       {.create = [](const std::string& directory) { return NewMyStorage(directory); }}));
//
// The storage runs only in children of fork(). So a storage that hangs or crashes breaks a rule,
// and the caller goes on. To check durability, the suite kills a process that writes, and reads the
// data in another process. Call the suite while the process has no other threads, because a child
// inherits the mutexes that they hold.
//
// The suite cannot see these faults:
// - A missing fsync. The kernel keeps the writes of a killed process. Only a power failure loses
//   them.
// - A Write that blocks on the disk, and then lets another thread call `done`.
// - Files that grow without bound.
#ifndef TENURE_TESTING_STORAGE_CONTRACT_H_
#define TENURE_TESTING_STORAGE_CONTRACT_H_

#include "tenure/internal/toolchain.h"

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/storage.h"
#include "tenure/testing/contract.h"
#include "tenure/testing/namespace.h"

namespace tenure::for_testing {

struct StorageContractOptions {
  // Creates a storage, and does not open it. Runs in a child process. The same `directory` must
  // lead to the same data. At first, the directory exists and is empty. A storage that keeps its
  // data elsewhere can use the directory's name as a key. S18 and S19 are then not checked.
  std::function<std::unique_ptr<Storage>(const std::string& directory)> create = {};
  // Where the suite creates those directories, and removes them again. Empty: $TMPDIR or /tmp.
  std::string parent_directory = {};
  // The suite kills a child process after this time, and its rule is broken. At least 1 ms.
  DurationArg timeout = absl::Seconds(30);
};

// Checks all rules, and returns one result for each, in order. It starts about 70 processes, one at
// a time, and waits for a few hundred syncs.
//
// Some rules are not checked (kUnimplemented), so that one fault breaks one rule:
// - all later rules, if S1 or S2 is broken;
// - S16 to S19, if any of S1 to S15 is broken;
// - S18 and S19, if S16 or S17 is broken.
// If durable() is false, S14 and S16 to S19 do not apply, and are not checked either.
std::vector<RuleResult> CheckStorage(const StorageContractOptions& options);

// The labels of all rules, in order.
std::vector<std::string> StorageRules();

// Checks the rule with this label, such as "S3". kInvalidArgument: there is no such rule.
RuleResult CheckStorageRule(const StorageContractOptions& options, absl::string_view rule);

}  // namespace tenure::for_testing

#endif  // TENURE_TESTING_STORAGE_CONTRACT_H_
