// Knows whether the cluster has removed this member, and tells other removed members so.
#ifndef TENURE_MEMBER_MEMBERSHIP_REMOVAL_H_
#define TENURE_MEMBER_MEMBERSHIP_REMOVAL_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "member/bootstrap/peer_directory.h"
#include "member/host.h"
#include "tenure/raft_types.h"
#include "tenure/transport.h"

namespace tenure::member {

inline constexpr char kWasRemoved[] =
    "it was removed from the cluster. To let it return, start it with --wait-if-removed "
    "(MemberOptions::wait_if_removed), and run `tenure member add`";

class Removal final : private Part {
 public:
  // A member that was removed recently. It stays a peer of the transport, so that it can be told.
  struct Departed {
    Peer peer;
    Instant tell_until;
  };

  Removal(Host* host, PeerDirectory* directory) : Part(host), directory_(*directory) {}

  // Call when `committed` follows `before`, which may be null. Returns the other members that it
  // removes.
  std::vector<MemberId> OnConfiguration(const raft::Configuration* before,
                                        const raft::Configuration& committed);
  // A recovered cluster's first configuration may lack this incarnation. That is no removal.
  void BeginCluster();
  // Both are for a disaster recovery. LeaveCluster(): this member's data begins the new cluster.
  // Follow(): another member's data does.
  void LeaveCluster() { departed_.clear(); }
  void Follow();

  // ---- This member

  // Whether the last committed configuration has removed this incarnation.
  bool is_removed() const { return standing_ == Standing::kRemoved; }
  // Call when a leader has confirmed this member's removal, which its own log may lack.
  void OnTold() {
    told_at_ = Now();
    told_after_ = core().configuration_index();
  }
  void ForgetIfLed();  // called once a heartbeat
  // Whether this member was removed, and no leader has taken it back since.
  bool IsOutside() const;

  // ---- The others

  const std::vector<Departed>& departed() const { return departed_; }
  // Tells them again, because they forget it if they restart without data.
  void TellDeparted(absl::FunctionRef<bool(const std::string& name)> is_back);
  // Drops those that were told for long enough. True if there was one.
  bool ForgetTold();
  // `number`: the question from `id` that this answers, or 0.
  void Tell(const MemberId& id, std::uint64_t number = 0);

 private:
  // What the committed configurations of this cluster say of this incarnation.
  enum class Standing : std::uint8_t { kNeverNamed, kNamed, kRemoved };

  PeerDirectory& directory_;
  Standing standing_ = Standing::kNeverNamed;
  std::optional<Instant> told_at_;
  Index told_after_ = 0;  // the newest configuration of its log at that time
  std::vector<Departed> departed_;
  Instant tell_at_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBERSHIP_REMOVAL_H_
