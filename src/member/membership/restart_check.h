// Detects that this member's storage was rolled back, for example to a backup. Every member records
// the term, vote and log position that the others last reported. A member that starts from disk
// asks for the others' records of it, and compares them with its data. If data is missing, it
// erases its storage and stops.
#ifndef TENURE_MEMBER_MEMBERSHIP_RESTART_CHECK_H_
#define TENURE_MEMBER_MEMBERSHIP_RESTART_CHECK_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "member/host.h"
#include "member/life_control.h"
#include "member/membership/attestations.h"
#include "member/membership/members.h"
#include "tenure/storage.h"
#include "tenure/transport.h"

namespace tenure::member {

class RestartCheck final : private Part {
 public:
  // `process`: an id of this process, which differs after each restart. Answers echo it, so that
  // answers to an earlier process are ignored.
  RestartCheck(Host* host, LifeControl* life, Members* members, std::uint64_t process)
      : Part(host), life_(*life), members_(*members), process_(process) {}

  // Records what a peer's message says of the peer's own term, vote and log.
  void Record(const MemberId& from, const raft::Message& message);
  // This member's records of its peers. The actor saves them with its next write, or at the next
  // heartbeat.
  Attestations& records() { return records_; }

  // Begins the check after a start from disk.
  void Begin(const Recovered& recovered);
  void Advance();
  Instant ask_at() const {
    return asking_.has_value() ? asking_->ask_at : Instant::InfiniteFuture();
  }
  // Abandons the check. Called when a disaster recovery begins from this member's data, because no
  // other voter is left to ask.
  void End() { asking_.reset(); }
  // Whether Raft messages may be sent to `to`. True if no check is running, or `to` has returned
  // its record of this member. Otherwise repeats the query to `to`, and returns false.
  bool MaySpeakTo(const MemberId& to);
  // `cluster` is that of the sender.
  void OnQuery(const ClusterId& cluster, const MemberId& from, const AttestationQuery& query);
  void OnAnswer(const ClusterId& cluster, const MemberId& from, const Attestation& attestation);
  // For members whose names come and go.
  void ForgetAllBut(const std::set<std::string>& names) {
    std::erase_if(asked_by_, [&names](const auto& each) { return !names.contains(each.first); });
  }

 private:
  // The members that have not yet returned their record of this member. The voters are those of the
  // most up-to-date log, because this member's own may be the one that was rolled back.
  std::vector<Peer> NotYetAnswered() const;

  LifeControl& life_;
  Members& members_;
  const std::uint64_t process_;
  Attestations records_;
  // By member name: the id of its process that last sent an AttestationQuery. A new id means that
  // the member has restarted.
  std::map<std::string, std::uint64_t> asked_by_;
  struct Asking {
    explicit Asking(const Recovered& recovered) : found(recovered) {}
    StoredState found;
    // The names of the members whose record of this member has arrived and matched the storage.
    std::set<std::string> answered;
    // The end of the most up-to-date log among the answers, and its newest configuration.
    LogEnd newest_end;
    std::shared_ptr<const raft::Configuration> newest;
    Instant ask_all_until;
    Instant ask_at;
    int asked = 0;
  };
  std::optional<Asking> asking_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBERSHIP_RESTART_CHECK_H_
