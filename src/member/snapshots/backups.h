// Answers ReadBackup on the leader. It copies the state in short steps, at its own pace, and then
// serves the copy in parts. So a slow client never keeps the machine frozen. A copy shares the
// memory of finished keys with the machine.
//
// The first request begins a copy. A request waits up to a heartbeat interval for its copy to be
// complete. A request for the copy's end drops it. kAbsent tells the client to start over.
#ifndef TENURE_MEMBER_SNAPSHOTS_BACKUPS_H_
#define TENURE_MEMBER_SNAPSHOTS_BACKUPS_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>

#include "machine/machine.h"
#include "machine/snapshot/snapshot.h"
#include "member/host.h"
#include "member/replies/responder.h"
#include "member/snapshots/shared_snapshot.h"
#include "member/upkeep/state_check.h"
#include "tenure/command.h"

namespace tenure::member {

class Backups final : private Part {
 public:
  Backups(Host* host, Responder* responder, StateCheck* state_check)
      : Part(host), responder_(*responder), state_check_(*state_check) {}

  // Call after the ReadIndex check.
  void Serve(const RequestRef& asked, const ReadBackup& read);
  // Call once in each turn, after Raft's snapshot has had its chance to freeze the machine.
  void Advance(machine::Machine& machine) {
    if (!copies_.empty() || !dropped_.empty()) Work(machine);
  }
  // True while Advance() has work that waits for nothing.
  bool busy() const { return encoder_ != nullptr || !dropped_.empty(); }
  // Call when the leadership ends, or the machine is replaced.
  void DropAll();

 private:
  struct Copy {
    BackupPart about;  // without data
    SharedSnapshot chunks;
    Instant asked_at;
    std::optional<RequestRef> waiting;  // a request that waits for the copy to be complete
    Index index = 0;                    // the last entry in its state
    std::uint64_t encoded_bytes = 0;
    bool encoded = false;

    // It is encoded, and the comparison of states allows it.
    bool complete() const { return about.bytes != 0; }
  };
  using Copies = std::list<Copy>;

  void Begin(const RequestRef& asked);
  void Work(machine::Machine& machine);
  // Continues the oldest copy that is not encoded.
  void Encode(machine::Machine& machine);
  void AnswerWaiting(Copy& copy);
  void Drop(Copies::iterator copy);

  Responder& responder_;
  StateCheck& state_check_;
  Copies copies_;   // oldest first
  Copies dropped_;  // their chunks are freed in steps
  int parts_in_turn_ = 0;
  // The copy that is being encoded.
  Copy* encoding_ = nullptr;
  std::unique_ptr<machine::SnapshotEncoder> encoder_;
  std::size_t log_bytes_ = 0;  // the log's size at the last step
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_SNAPSHOTS_BACKUPS_H_
