// The parsed command line, with defaults from the environment. Parsing uses no clock, no network
// and no output.
#ifndef CLI_FLAGS_FLAGS_H_
#define CLI_FLAGS_FLAGS_H_

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "cli/flags/exit_status.h"
#include "tenure/grpc/transport.h"
#include "tenure/reply.h"

namespace tenure::cli {

inline constexpr char kDefaultEndpoint[] = "127.0.0.1:7400";

// The TLS settings. The strings are file paths, except `cluster_id`.
struct TlsFlags {
  std::string cert;
  std::string key;
  std::string ca;
  bool required = false;
  std::string bearer_token;  // clients only
  std::string member_ca;     // members only
  std::string crl;
  std::string cluster_id;  // clients only; not a file
};

struct ServeFlags {
  std::string id;
  std::string cluster;
  std::string listen;
  std::string data;  // a directory; empty: in memory
  bool strict_restart = false;
  bool assert_new = false;
  // True without --cluster: one member, for development.
  bool development = false;
  absl::Duration election_timeout =
      absl::Milliseconds(300);  // the minimum; the maximum is twice that
  absl::Duration ttl_max = absl::Seconds(60);
  std::uint64_t revision_floor = 0;
  absl::Duration leave_timeout = absl::Seconds(20);
  int final_status = kExitUnavailable;  // the exit status if a restart cannot help
  std::string permissions;              // a file; empty: all clients may do everything
  std::string audit_log;                // a file; empty: none
  TlsFlags tls;
  std::size_t max_connections = grpc::TransportOptions().max_connections;
  absl::Duration spin = grpc::TransportOptions().spin;
};

// For all subcommands that run COMMAND under a lease.
struct LeaseFlags {
  std::string endpoints;
  std::string name;
  absl::Duration wait = absl::Seconds(30);  // zero: try once
  absl::Duration ttl = absl::Seconds(10);
  absl::Duration grace = absl::Seconds(5);
  bool until_idle = false;  // also wait for the processes that COMMAND started
  std::vector<std::string> command;
};

struct LockFlags : LeaseFlags {
  std::string value;
  bool shared = false;
  std::uint64_t permits = 0;  // how many of `total` to take; 0: not a semaphore
  std::uint64_t total = 0;
  absl::Duration lock_delay;  // how long the lock stays blocked after a loss; exclusive only
};

struct OnceFlags : LeaseFlags {  // `name` is the key
  std::string scope;
  std::string fingerprint;
  // The exit statuses to store as the key's outcome. Empty: all.
  std::vector<int> outcomes;
  absl::Duration retention = absl::Hours(24);
};

struct BreakFlags {
  enum class What { kLock, kElection, kKey };
  What what = What::kLock;
  std::string name;         // for kKey, the key
  std::string scope;        // only for kKey
  std::uint64_t token = 0;  // 0: break the only holder, whatever its token
  bool delay = false;       // only for kLock: end a lock_delay
  std::string reason;
  bool json = false;
  std::string endpoints;
  absl::Duration timeout = absl::Seconds(5);
};

struct ForgetFlags {
  std::string key;
  std::string scope;
  std::string endpoints;
  absl::Duration timeout = absl::Seconds(5);
};

struct QuotaFlags {
  bool list = true;  // false: set `quota` in the cluster first
  Quota quota;
  bool json = false;
  std::string endpoints;
  absl::Duration timeout = absl::Seconds(5);
};

struct ElectFlags : LeaseFlags {
  ElectFlags() { wait = absl::InfiniteDuration(); }
  std::string value;
  std::uint32_t priority = 0;
};

struct WatchFlags {
  enum class What { kLock, kElection };
  What what = What::kLock;
  std::string name;
  std::uint64_t after = 0;  // a revision; 0: begin with the current state
  std::string endpoints;
  absl::Duration timeout = absl::Seconds(5);  // for the first answer only
};

struct StatusFlags {
  std::string endpoints;
  bool json = false;
  bool ready = false;
  bool may_stop_one = false;
  absl::Duration timeout = absl::Seconds(5);
};

struct InspectFlags {
  enum class What { kLocks, kLock, kSessions, kKeys, kKey, kElections, kElection };
  What what = What::kLocks;
  std::string name;   // for kLock and kElection; for kKey, the key
  std::string scope;  // for kKeys and kKey
  std::string endpoints;
  bool json = false;
  absl::Duration timeout = absl::Seconds(5);
};

struct MemberFlags {
  enum class What { kList, kAdd, kRemove, kPromote, kTransfer, kRecover };
  What what = What::kList;
  std::string name;               // empty for kTransfer: the member that lags least
  std::string address;            // for kAdd
  std::string replaced;           // for kAdd: the member to remove, if any
  std::vector<std::string> lost;  // for kRecover
  bool assert_new = false;        // for kRecover
  std::string endpoints;
  bool json = false;
  absl::Duration timeout = absl::Seconds(30);
};

// The result of parsing --help, --version or invalid arguments. The program only prints `text` and
// exits with `status`. The text goes to standard output if `status` is 0, and otherwise to standard
// error.
struct Ending {
  int status = 0;
  std::string text;
};

using Invocation =
    std::variant<Ending, ServeFlags, LockFlags, OnceFlags, ElectFlags, WatchFlags, BreakFlags,
                 ForgetFlags, StatusFlags, InspectFlags, MemberFlags, QuotaFlags>;

// `arguments` are those after the program's name. `environment_endpoints` is the value of
// TENURE_ENDPOINTS. `tls` gets the files for TLS, which every subcommand takes.
Invocation ParseArguments(const std::vector<std::string>& arguments,
                          const std::string& environment_endpoints, TlsFlags* tls = nullptr);

}  // namespace tenure::cli

#endif  // CLI_FLAGS_FLAGS_H_
