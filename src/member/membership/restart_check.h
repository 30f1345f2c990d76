// Detects storage that was rolled back. Every member records the last reported state of the others.
// A member that starts from disk asks for these records and compares them with its own data.
#ifndef TENURE_MEMBER_MEMBERSHIP_RESTART_CHECK_H_
#define TENURE_MEMBER_MEMBERSHIP_RESTART_CHECK_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "member/host.h"
#include "member/membership/attestations.h"
#include "tenure/storage.h"
#include "tenure/transport.h"

namespace tenure::member {

class RestartCheck final : private Part {
 public:
  // `process`: distinguishes the processes of one incarnation.
  RestartCheck(Host* host, std::uint64_t process) : Part(host), process_(process) {}

  // Records what a peer's message says of the peer's own term, vote and log.
  void Record(const MemberId& from, const raft::Message& message);
  // The records of the peers. The actor writes them with other data, or at the next heartbeat.
  Attestations& records() { return records_; }

  // Begins the check after a start from disk.
  void Begin(const Recovered& recovered);
  void Advance();
  Instant ask_at() const {
    return asking_.has_value() ? asking_->ask_at : Instant::InfiniteFuture();
  }
  // Ends the check after a recovery, which leaves no other voter to ask.
  void End() { asking_.reset(); }
  // Whether Raft messages may be sent to `to`. True if no check is running, or `to` has returned
  // its record of this member. Otherwise repeats the query to `to`, and returns false.
  bool MaySpeakTo(const MemberId& to);
  // Handles an AttestationQuery or an Attestation. False for other handshakes.
  bool Handle(const Envelope& envelope, const Handshake& handshake);

 private:
  void OnAnswer(const MemberId& from, const Attestation& attestation);
  // The names of voters that have not yet returned their record of this member.
  std::vector<std::string> NotYetAnswered() const;

  const std::uint64_t process_;
  Attestations records_;
  std::map<std::string, std::uint64_t> asked_by_;  // by name: the process that asked last
  struct Asking {
    explicit Asking(const Recovered& recovered) : found(recovered) {}
    StoredState found;
    std::set<std::string> answered;  // names, whatever their incarnation
    Instant ask_at;
    int asked = 0;
  };
  std::optional<Asking> asking_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBERSHIP_RESTART_CHECK_H_
