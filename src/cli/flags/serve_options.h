// The settings of `tenure serve`: those of every member, and those of the program.
#ifndef CLI_FLAGS_SERVE_OPTIONS_H_
#define CLI_FLAGS_SERVE_OPTIONS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/log/log_format.h"
#include "cli/flags/exit_status.h"
#include "cli/flags/flags.h"
#include "config/setting.h"
#include "tenure/replica.h"

namespace tenure::cli {

struct ServeOptions {
  ReplicaOptions replica;  // `tenure serve` uses only `member` and `transport`
  LogLevel log_level = LogLevel::kInfo;
  LogFormat log_format = LogFormat::kText;
  absl::Duration leave_timeout = absl::Seconds(20);
  // The exit status if the member stops for a reason that a restart cannot fix, such as damaged
  // data or its removal from the cluster.
  int final_status = kExitUnavailable;
  std::string audit_log;  // the audit log's path; empty: no audit log
  std::string http;       // the address of the HTTP server; empty: none
};

// They read and write `options`, which must outlive them.
std::vector<config::Setting> ServeSettings(ServeOptions& options);

// Adds to the values of the command line those of the environment, then those of the file that the
// value "config" names, and then the member's name and list if they are missing. kInvalidArgument
// names the source of a wrong value.
absl::StatusOr<ServeFlags> ResolveServeFlags(config::Values command_line);

// `flags` must come from ResolveServeFlags.
ServeOptions OptionsOf(const ServeFlags& flags);

// The endpoints of a client that was given none: those of TENURE_CLUSTER, or else kDefaultEndpoint.
// A `probe` gets only an address of this host (docs/reference/configuration.md).
absl::StatusOr<std::string> EndpointsOfClusterVariable(bool probe);

// config::WarningsOfVariables() for all variables that the program reads.
std::vector<std::string> WarningsOfProgramVariables();

}  // namespace tenure::cli

#endif  // CLI_FLAGS_SERVE_OPTIONS_H_
