// The parsed command line: a struct of flags for each subcommand, and the parser. Some defaults
// come from environment variables, or from the file of `serve`. The parser reads no clock, uses no
// network and prints nothing.
#ifndef CLI_FLAGS_FLAGS_H_
#define CLI_FLAGS_FLAGS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "cli/bench/load.h"
#include "cli/flags/exit_status.h"
#include "cli/flags/help_topic.h"
#include "config/setting.h"
#include "tenure/limits.h"
#include "tenure/network_options.h"
#include "tenure/reply.h"

namespace tenure::cli {

inline constexpr char kDefaultEndpoint[] = "127.0.0.1:7400";

struct ServeFlags {
  // The settings from all sources. OptionsOf (serve_options.h) turns them into options.
  config::Values values;
  // True if no cluster was given. The member then forms a cluster by itself, for development.
  bool development = false;
  bool show_config = false;
};

// The flags that `tenure lock`, `elect` and `once` share. All three run COMMAND under a lease.
struct LeaseFlags {
  std::string endpoints;
  std::string name;
  absl::Duration wait = absl::Seconds(30);  // for the grant; zero: do not queue
  absl::Duration ttl = absl::Seconds(10);
  absl::Duration grace = absl::Seconds(5);
  // After COMMAND exits, keep the grant until all processes that COMMAND started have exited too.
  bool until_idle = false;
  std::vector<std::string> command;
};

struct LockFlags : LeaseFlags {
  std::string value;
  bool shared = false;
  std::uint64_t permits = 0;  // how many of `total` to take; 0: not a semaphore
  std::uint64_t total = 0;
  // If this holder loses the lock instead of releasing it, the cluster grants it to no client for
  // this long. Only for exclusive locks.
  absl::Duration lock_delay;
  std::string reservation;  // this and the next: as in LockOptions
  bool must_be_reserved = false;
  // The lock is reserved for this long before and after COMMAND. Zero ends that after COMMAND.
  std::optional<absl::Duration> reserve_for;
};

struct OnceFlags : LeaseFlags {  // `name` is the idempotency key
  std::string scope;
  // If it is not set, the outcome is replayed only for the same COMMAND.
  std::optional<std::string> fingerprint;
  std::string lock;  // as in BeginOptions
  // The exit statuses of COMMAND that are stored as the key's outcome. After any other status, the
  // next caller runs COMMAND again. Empty: every status is stored.
  std::vector<int> outcomes;
  absl::Duration retention = absl::Hours(24);
};

// Where an idempotency key is.
struct KeyScope {
  std::string scope;
  std::optional<std::string> caller;  // as for IdempotencyStore::ForCaller
};

struct BreakFlags {
  enum class What { kLock, kElection, kKey };
  What what = What::kLock;
  std::string name;          // the lock's or election's name, or the idempotency key
  KeyScope keys;             // for kKey
  std::uint64_t token = 0;   // the grant to break; 0: the only holder, whatever its token
  bool delay = false;        // for kLock: end a running lock delay instead of a grant
  bool reservation = false;  // for kLock: end its reservation instead
  std::string reason;
  bool json = false;
  std::string endpoints;
  absl::Duration timeout = absl::Seconds(5);
};

struct ForgetFlags {
  std::string key;
  KeyScope keys;
  std::string endpoints;
  absl::Duration timeout = absl::Seconds(5);
};

struct QuotaFlags {
  bool list = true;  // true: only list the quotas; false: set `quota`, then list
  Quota quota;
  bool json = false;
  std::string endpoints;
  absl::Duration timeout = absl::Seconds(5);
};

struct LimitFlags {
  ClusterLimits limits;  // all 0: only list the limits
  bool json = false;
  std::string endpoints;
  absl::Duration timeout = absl::Seconds(5);
};

struct ElectFlags : LeaseFlags {
  ElectFlags() { wait = absl::InfiniteDuration(); }
  std::string value;
  std::uint32_t priority = 0;
};

struct WorkFlags : LeaseFlags {  // `wait` and `until_idle` are not used
  std::string value;
  std::string id;
  std::uint32_t partitions = 0;
  std::uint32_t weight = 1;
  std::uint32_t partitions_max = UINT32_MAX;
  absl::Duration tie_delay = absl::Minutes(1);
  absl::Duration drain_timeout = absl::Seconds(10);
  absl::Duration restart_delay = absl::Seconds(1);
};

struct WatchFlags {
  enum class What { kLock, kElection, kPrefix, kValue };
  What what = What::kLock;
  std::string name;
  std::uint64_t after = 0;  // print changes after this revision; 0: begin with the current state
  std::string endpoints;
  absl::Duration timeout = absl::Seconds(5);  // for the first answer; later ones have no limit
};

struct ValueFlags {
  enum class Action { kGet, kSet, kErase, kList };
  Action action = Action::kGet;
  std::string name;                  // for kList: the prefix
  std::optional<std::string> bytes;  // for kSet; if it is not set, standard input has them
  std::optional<Revision> if_revision;
  std::optional<Hold> if_held;
  bool json = false;
  std::string endpoints;
  absl::Duration timeout = absl::Seconds(5);
};

struct StatusFlags {
  std::string endpoints;
  bool json = false;
  bool ready = false;
  bool probe = false;
  bool may_stop_one = false;
  absl::Duration timeout = absl::Seconds(5);
};

struct InitFlags {
  std::string endpoints;
  absl::Duration timeout = absl::Minutes(2);
  bool form = false;
};

struct BackupFlags {
  std::string file;  // "-": standard output
  std::string endpoints;
  absl::Duration timeout = absl::Seconds(30);  // for each answer
};

struct BenchFlags {
  std::string work = "locks";  // the name of load.work
  bench::LoadOptions load;
  bool json = false;
  std::string endpoints;
  absl::Duration timeout = absl::Seconds(5);  // for the first call
};

struct RestoreFlags {
  std::string file;    // "-": standard input
  bool check = false;  // only check the file; the other fields are empty then
  std::string id;
  std::string cluster;
  std::string data;
  std::uint64_t revision_floor = 0;
};

struct InspectFlags {
  enum class What {
    kLocks,
    kLock,
    kSessions,
    kKeys,
    kKey,
    kElections,
    kElection,
    kGroups,
    kGroup,
    kHolders
  };
  What what = What::kLocks;
  std::string name;                // the lock's, election's or group's name, or the idempotency key
  KeyScope keys;                   // for kKeys and kKey
  std::string prefix;              // for kGroups and kHolders: only names that begin with this
  std::optional<std::string> key;  // for kGroup: show only the partition of this key
  std::string endpoints;
  bool json = false;
  absl::Duration timeout = absl::Seconds(5);
};

struct HistoryFlags {
  std::string name;
  bool by_prefix = false;
  std::string contains;
  std::string since;  // this and the next: for ParseMoment (moment.h); empty: no limit
  std::string until;
  bool only_losses = false;
  std::uint32_t last = 0;  // 0: all records

  bool settings = false;  // show the settings, after the changes below, and no records
  std::vector<std::string> record;
  std::vector<std::string> stop_recording;
  std::optional<std::uint64_t> bytes_max;

  std::string endpoints;
  bool json = false;
  absl::Duration timeout = absl::Seconds(5);
};

struct MemberFlags {
  enum class What { kList, kAdd, kRemove, kPromote, kTransfer, kRecover };
  What what = What::kList;
  // The member to act on. For kTransfer it may be empty: leadership then goes to the member that
  // lags least.
  std::string name;
  std::string address;            // for kAdd: the new member's host:port
  std::string replaced;           // for kAdd: a member to remove in the same change, if any
  std::vector<std::string> lost;  // for kRecover: voters whose data is gone for good
  bool assert_new = false;        // for kRecover: no process still holds an earlier lock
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
    std::variant<Ending, BackupFlags, RestoreFlags, ServeFlags, LockFlags, OnceFlags, ElectFlags,
                 WatchFlags, BreakFlags, ForgetFlags, StatusFlags, InspectFlags, HistoryFlags,
                 MemberFlags, QuotaFlags, LimitFlags, InitFlags, WorkFlags, BenchFlags, ValueFlags>;

// `arguments` are those after the program's name. `environment_endpoints` is the value of
// TENURE_ENDPOINTS. If `client` is not null, it receives the settings of the connection, such as
// the TLS files.
Invocation ParseArguments(const std::vector<std::string>& arguments,
                          const std::string& environment_endpoints,
                          ConnectOptions* client = nullptr);

// What --help says of all subcommands.
HelpTopic DescribeProgram();

}  // namespace tenure::cli

#endif  // CLI_FLAGS_FLAGS_H_
