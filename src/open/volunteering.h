// The client's part of a replica under dns://. It sends the leader a notice each second, and writes
// what it hears on the replica's board (src/member/volunteers/README.md).
#ifndef TENURE_OPEN_VOLUNTEERING_H_
#define TENURE_OPEN_VOLUNTEERING_H_

#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "backends/remote/remote_backend.h"
#include "protocol/replica_board.h"
#include "tenure/backend.h"
#include "tenure/command.h"
#include "tenure/loop.h"

namespace tenure {

// Thread-safe. The notices end with the last owner.
class Volunteering : public std::enable_shared_from_this<Volunteering> {
 public:
  struct Self {
    std::string name;
    std::string address;
    VolunteerNotice notice;  // its place and its versions
  };

  // `backend` comes from NewRemoteBackend with the name as its endpoint, and has had no call yet.
  static std::shared_ptr<Volunteering> Start(std::shared_ptr<Backend> backend,
                                             backends::NameOptions::LookUp look_up,
                                             std::shared_ptr<client_internal::ReplicaBoard> board,
                                             Self self);
  Volunteering(std::shared_ptr<Backend> backend,
               std::shared_ptr<client_internal::ReplicaBoard> board, Self self);

  // Call it once, when the client knows what the member has stored.
  void BeginNotices();
  // Tells the leader that this replica stops within `limit`. A later call changes nothing.
  void BeginLeaving(absl::Duration limit);
  const std::shared_ptr<client_internal::ReplicaBoard>& board() const { return board_; }

 private:
  struct Leaving {
    Instant since;
    absl::Duration limit;
  };

  // These run on the Loop.
  void OnView(const ClusterView& view);
  void Send();
  void OnAnswer(const absl::StatusOr<Reply>& answer);

  const std::shared_ptr<Backend> backend_;
  Loop& loop_;
  const std::shared_ptr<client_internal::ReplicaBoard> board_;
  const Self self_;
  const Instant started_;
  std::string leader_;
  std::optional<Leaving> leaving_;
  TimerHandle timer_;
};

}  // namespace tenure

#endif  // TENURE_OPEN_VOLUNTEERING_H_
