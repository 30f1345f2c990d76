// Sends the same random commands to a backend and to the state machine, and compares the answers.
#ifndef TENURE_TESTING_BACKEND_CONTRACT_RANDOM_COMMANDS_H_
#define TENURE_TESTING_BACKEND_CONTRACT_RANDOM_COMMANDS_H_

#include <string>

#include "absl/status/status.h"
#include "tenure/testing/backend_contract.h"

namespace tenure::for_testing::backend_contract {

absl::Status CheckRandomCommands(const BackendContractOptions& options, const std::string& rule);

}  // namespace tenure::for_testing::backend_contract

#endif  // TENURE_TESTING_BACKEND_CONTRACT_RANDOM_COMMANDS_H_
