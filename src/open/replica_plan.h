// Decides what StartReplica starts. Pure: it learns of the host only through a ReplicaHost.
#ifndef TENURE_OPEN_REPLICA_PLAN_H_
#define TENURE_OPEN_REPLICA_PLAN_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "config/local_member.h"
#include "tenure/log_record.h"
#include "tenure/replica.h"
#include "tenure/transport.h"

namespace tenure {

// The facts that a plan may need. Some are slow to find out, so PlanReplica asks only for those
// that it uses.
class ReplicaHost {
 public:
  // config::DefaultName()
  virtual std::string DefaultName(const std::string& cluster) const = 0;
  // config::FindNameByAddress(), which waits for DNS if `data` has a member's data
  virtual absl::StatusOr<config::NameByAddress> FindName(const std::vector<Peer>& members,
                                                         const std::string& data) const = 0;
  // config::OwnIpAddress()
  virtual std::optional<std::string> OwnIpAddress() const = 0;
  // The same for all containers of one host. Empty if it is not known.
  virtual std::string BootId() const = 0;
  // NeededMemberIn()
  virtual absl::StatusOr<std::string> OwnerOf(const std::string& data) const = 0;
  // Warnings of the environment's variables, and the error of one that a member must not ignore.
  virtual std::vector<std::string> VariableWarnings(const ReplicaOptions& options) const = 0;
  virtual absl::Status CheckVariablesOfMember(const ReplicaOptions& options) const = 0;

 protected:
  ~ReplicaHost() = default;
};

struct ReplicaPlan {
  enum class Role : std::uint8_t {
    kAlone,          // on memory:
    kClientOfUri,    // of a cluster, or of another store
    kClientOfList,   // its name is not among the members
    kAwaitsAddress,  // the same, but it runs a member once a listed address leads to this host
    kMember,
    kVolunteer,  // under dns://
  };

  bool may_run_member() const { return role >= Role::kAwaitsAddress; }

  Role role = Role::kAlone;
  std::string name = {};
  std::vector<Peer> members = {};  // a volunteer has only itself; empty for another URI
  bool uses_members = false;       // and not memory: or another store
  std::string description = {};    // says what this replica is, and why
  std::vector<LogRecord> warnings = {};
  std::string listen = {};  // of a volunteer
  std::string place = {};   // of a volunteer
};

// `options` has the settings of the environment already. An error says what to correct.
absl::StatusOr<ReplicaPlan> PlanReplica(const ReplicaOptions& options, const ReplicaHost& host);

// The record with the event replica_started.
LogRecord StartRecordOf(const ReplicaPlan& plan);

}  // namespace tenure

#endif  // TENURE_OPEN_REPLICA_PLAN_H_
