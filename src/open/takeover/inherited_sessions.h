// Ends the sessions that earlier processes have left in a session file.
#ifndef TENURE_OPEN_TAKEOVER_INHERITED_SESSIONS_H_
#define TENURE_OPEN_TAKEOVER_INHERITED_SESSIONS_H_

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/session/session_journal.h"
#include "open/takeover/file_content.h"
#include "tenure/backend.h"
#include "tenure/log_record.h"
#include "tenure/loop.h"
#include "tenure/reply.h"

namespace tenure::takeover {

// Whether the cluster survives if the next holder crashes at once too. `own` is this replica's
// member, if it has one. Voters with disks survive any crash, but a loop of crashes must still
// leave them a quorum.
bool SurvivesAnotherCrash(const ClusterStatus& of_leader, const std::optional<MemberId>& own,
                          bool is_in_crash_loop = false);

// Works on the backend's Loop until it is done or destroyed.
class InheritedSessions : public std::enable_shared_from_this<InheritedSessions> {
 public:
  struct Parts {
    std::shared_ptr<Backend> backend;
    std::weak_ptr<client_internal::SessionJournal> journal;
    std::function<std::optional<MemberId>()> own_member;
    std::function<void(const LogRecord&)> log;
    bool is_in_crash_loop = false;
  };

  static std::shared_ptr<InheritedSessions> End(const std::vector<SessionRecord>& records,
                                                Parts parts);

 private:
  InheritedSessions(const std::vector<SessionRecord>& records, Parts parts);

  void AskLeader();
  void AskLeaderLater();
  void OnStatus(const absl::StatusOr<Reply>& answer);
  void Close(const SessionRecord& record);
  void OnClosed(const SessionRecord& record, const absl::Status& status);
  absl::Duration Age() const;

  const Parts parts_;  // first, because it keeps the timer's Loop alive
  const Instant began_;
  std::deque<SessionRecord> left_;
  std::size_t closing_ = 0;
  std::size_t ended_ = 0;
  bool wait_is_logged_ = false;
  TimerHandle pause_;
};

}  // namespace tenure::takeover

#endif  // TENURE_OPEN_TAKEOVER_INHERITED_SESSIONS_H_
