// Starts a cluster that was restored from a backup (docs/backup.md).
//
// The restored member is the only voter, and the others join it as learners. The cluster serves no
// client until a majority of its members vote. So it never serves beside the earlier cluster at the
// same addresses, or beside another member that was restored too. The leader then appends an entry
// that begins the cluster. The first token and the wait for earlier holders count from that moment,
// because the earlier cluster may have granted locks until then.
#ifndef TENURE_MEMBER_MEMBERSHIP_RESTORED_START_H_
#define TENURE_MEMBER_MEMBERSHIP_RESTORED_START_H_

#include <cstdint>
#include <string>

#include "absl/types/span.h"
#include "member/host.h"
#include "member/membership/members.h"
#include "tenure/raft_types.h"

namespace tenure::member {

// The configuration that a restore stores for `self`, which must be named in `members`.
raft::Configuration RestoredConfiguration(const MemberId& self, absl::Span<const Peer> members);
// Whether the restored member is the only voter, and another member has never joined.
bool IsRestoredAndAlone(const raft::Configuration& configuration);
// What the cluster waits for while Machine::awaits_start(), as a message for users.
std::string WhyRestoredWaits(Host& host);

class RestoredStart final : private Part {
 public:
  RestoredStart(Host* host, const Members* members) : Part(host), members_(*members) {}

  // Appends the entry that begins the cluster, if it is due. `stamp_ns`: the leader's cluster time.
  void MaybePropose(std::int64_t stamp_ns) {
    if (state().awaits_start()) ProposeIfReady(stamp_ns);
  }

 private:
  void ProposeIfReady(std::int64_t stamp_ns);

  const Members& members_;
  std::string logged_;  // the last reason to wait
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBERSHIP_RESTORED_START_H_
