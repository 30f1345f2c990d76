// A process of tenure_driven_replica. bench/load/replica_main.cc lists its commands.
#ifndef TENURE_BENCH_COMPARE_DRIVEN_REPLICA_H_
#define TENURE_BENCH_COMPARE_DRIVEN_REPLICA_H_

#include <chrono>
#include <memory>
#include <string>

#include "bench/compare/process.h"

namespace tenure::bench {

inline constexpr std::chrono::milliseconds kRenewalInterval(3333);  // with the default TTL

// `bin` is the directory of the program. Each variable has the form NAME=VALUE.
inline std::unique_ptr<Process> StartDrivenReplica(const std::string& bin,
                                                   const CommandLine& variables) {
  CommandLine command = {"/usr/bin/env"};
  command.insert(command.end(), variables.begin(), variables.end());
  command.push_back(bin + "/tenure_driven_replica");
  return std::make_unique<Process>(command);
}

inline std::string AwaitAnswer(Process& replica) {
  return replica.ReadLine(std::chrono::steady_clock::now() + std::chrono::minutes(1));
}

inline std::string Tell(Process& replica, const std::string& command) {
  replica.WriteLine(command);
  return AwaitAnswer(replica);
}

}  // namespace tenure::bench

#endif  // TENURE_BENCH_COMPARE_DRIVEN_REPLICA_H_
