#include "open/takeover/inherited_sessions.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/session/session_closer.h"
#include "member/majority.h"

namespace tenure::takeover {
namespace {

// Short, because a close must not act on an old status.
constexpr absl::Duration kCloseTimeout = absl::Seconds(1);
constexpr std::size_t kClosingMax = 256;

}  // namespace

bool SurvivesAnotherCrash(const ClusterStatus& of_leader, const std::optional<MemberId>& own,
                          bool is_in_crash_loop) {
  if (of_leader.leader.empty() || of_leader.leader != of_leader.answered_by) return false;
  const auto keeps_vote = [](const MemberStatus& each) {
    return each.storage.medium == "disk" || each.role == "learner";
  };
  const bool member_loops = is_in_crash_loop && own.has_value();
  if (!member_loops && std::ranges::all_of(of_leader.members, keeps_vote)) return true;
  return of_leader.may_stop_one && (!own.has_value() || member::IsVoter(of_leader, *own));
}

std::shared_ptr<InheritedSessions> InheritedSessions::End(const std::vector<SessionRecord>& records,
                                                          Parts parts) {
  if (records.empty()) return nullptr;
  std::shared_ptr<InheritedSessions> self(new InheritedSessions(records, std::move(parts)));
  self->AskLeader();
  return self;
}

InheritedSessions::InheritedSessions(const std::vector<SessionRecord>& records, Parts parts)
    : parts_(std::move(parts)),
      began_(parts_.backend->loop().Now()),
      left_(records.begin(), records.end()) {}

absl::Duration InheritedSessions::Age() const {
  return parts_.backend->loop().Now().HolderElapsed(began_);
}

void InheritedSessions::AskLeader() {
  parts_.backend->Call({.operation = GetStatus{}},
                       {.timeout = absl::Seconds(5),
                        .insist = true,
                        .wanted = weak_from_this(),
                        .from_leader = true},
                       [weak = weak_from_this()](const absl::StatusOr<Reply>& answer) {
                         if (const auto self = weak.lock()) self->OnStatus(answer);
                       });
}

// The pauses add at most a tenth to the wait.
void InheritedSessions::AskLeaderLater() {
  Loop& loop = parts_.backend->loop();
  const absl::Duration pause = std::clamp(Age() / 10, absl::Milliseconds(5), absl::Minutes(1));
  pause_ = loop.At(loop.Now() + pause, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->AskLeader();
  });
}

void InheritedSessions::OnStatus(const absl::StatusOr<Reply>& answer) {
  if (absl::IsCancelled(answer.status())) return;
  const auto* const status = answer.ok() ? std::get_if<ClusterStatus>(&answer->result) : nullptr;
  if (status == nullptr) return AskLeaderLater();
  if (!SurvivesAnotherCrash(*status, parts_.own_member(), parts_.is_in_crash_loop)) {
    if (Age() > absl::Seconds(3) && !std::exchange(wait_is_logged_, true)) {
      parts_.log({.level = LogRecord::Level::kWarning,
                  .message = "leaves the sessions of its earlier process to their TTL for now, "
                             "because another crash could cost the cluster its quorum: run all of "
                             "three or more members, or give each a disk and end repeated crashes",
                  .fields = {{"event", "takeover_waits"}}});
    }
    return AskLeaderLater();
  }
  closing_ = std::min(left_.size(), kClosingMax);
  for (std::size_t count = closing_; count > 0; --count) {
    const SessionRecord record = left_.front();
    left_.pop_front();
    Close(record);
  }
}

void InheritedSessions::Close(const SessionRecord& record) {
  const auto closer =
      std::make_shared<client_internal::SessionCloser>(parts_.backend, record.key, parts_.journal);
  closer->Begin(record.session);
  closer->ReportLapse();
  closer->Confirm(parts_.backend, kCloseTimeout,
                  [weak = weak_from_this(), record](const absl::Status& status) {
                    if (absl::IsCancelled(status)) return;
                    if (const auto self = weak.lock()) self->OnClosed(record, status);
                  });
}

void InheritedSessions::OnClosed(const SessionRecord& record, const absl::Status& status) {
  if (status.ok()) {
    ++ended_;
  } else {
    left_.push_back(record);
  }
  if (--closing_ > 0) return;
  if (!left_.empty()) return AskLeaderLater();
  parts_.log({.message = "the sessions of its earlier process have ended",
              .fields = {{"event", "earlier_sessions_ended"}, {"sessions", absl::StrCat(ended_)}}});
}

}  // namespace tenure::takeover
