#include "client/session/session_group.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/threadless_loop.h"
#include "base/threads/scoped_lock.h"
#include "base/threads/user_threads.h"
#include "client/errors/answers.h"
#include "client/session/session_core.h"
#include "tenure/errors.h"

namespace tenure::client_internal {
namespace {

std::string ListOfWork(std::vector<std::string> names) {
  constexpr std::size_t kNamedMax = 5;
  if (const std::size_t count = names.size(); count > kNamedMax) {
    names.resize(kNamedMax);
    names.push_back(absl::StrCat("and ", count - kNamedMax, " more"));
  }
  return absl::StrJoin(names, ", ");
}

// It counts as a transient conflict, so that an operation which returns it stores no outcome.
absl::Status DeferredCloseStatus(std::vector<std::string> running) {
  return WithTransientConflict(absl::FailedPreconditionError(absl::StrCat(
      "the shutdown has released nothing yet, because it was called from inside the work under ",
      ListOfWork(std::move(running)),
      ". The locks are released when that work has returned, or when their leases expire if the "
      "process exits first. Return from the work, and then shut down")));
}

}  // namespace

void SessionGroup::Join(const std::shared_ptr<SessionGroup>& parent) {
  fork_check_ = parent->fork_check_;
  if (InForkedChild()) return;
  parent_ = parent;
  work_ = parent->work_;
  on_parent_ending_ = StopHook::Forward(parent->ending(), ending_);
}

bool SessionGroup::HasLog(const Loop& loop) const {
  return log_ || (parent_ == nullptr && HasThread(loop));
}

StandardErrorLog& SessionGroup::standard_error() const {
  const ScopedLock lock(mutex_);
  if (!standard_error_.has_value()) standard_error_.emplace("tenure", /*read_environment=*/true);
  return *standard_error_;
}

void SessionGroup::Warn(const LogRecord& record, const Loop& loop) const {
  if (HasLog(loop)) log_ ? log_(record) : standard_error().Write(record);
}

void SessionGroup::FlushLog() const {
  ScopedLock lock(mutex_);
  if (!standard_error_.has_value()) return;
  StandardErrorLog& log = *standard_error_;
  lock.unlock();
  log.Flush();
}

void SessionGroup::WarnOfMisplacedCall(const char* call, absl::string_view why) const {
  SeenLiterals& seen = InForkedChild() ? misplaced_calls_in_child_ : misplaced_calls_;
  if (!seen.Add(call)) return;
  const LogRecord record = {.level = LogLevel::kWarning,
                            .message = absl::StrCat(call, " was refused: ", why),
                            .fields = {{"event", "misplaced_call"}, {"call", call}}};
  // A forked child bypasses the log callback, which may need a mutex or a thread of the parent.
  if (InForkedChild()) return StandardErrorLog::WriteInForkedChild(record);
  log_ ? log_(record) : standard_error().Write(record);
}

void SessionGroup::WarnOnce(const char* key, const LogRecord& record) const {
  if (misplaced_calls_.Add(key)) log_ ? log_(record) : standard_error().Write(record);
}

void SessionGroup::WarnOfMissingMember() const {
  if (!lacks_member_.exchange(false)) return;
  standard_error().Write(
      {.level = LogLevel::kWarning,
       .message = "a coordinator is used after its Replica was destroyed, which has stopped its "
                  "member and its log: keep the Replica for as long as you use its coordinator",
       .fields = {{"event", "replica_destroyed"}}});
}

void SessionGroup::WarnOfOverload(Instant now, const Loop& loop) const {
  {
    const ScopedLock lock(mutex_);
    if (!now.Reached(next_overload_warning_)) return;
    next_overload_warning_ = now + absl::Minutes(1);
  }
  Warn({.level = LogLevel::kWarning,
        .message = "calls time out, because the cluster or this client is overloaded: send fewer "
                   "calls, or give the members faster machines",
        .fields = {{"event", "calls_refused"}}},
       loop);
}

void SessionGroup::Add(const SessionPtr& session) {
  if (parent_ != nullptr) parent_->Add(session);
  const ScopedLock lock(mutex_);
  entries_.push_back({session, session->closer()});
  if (entries_.size() < clean_at_) return;
  std::erase_if(entries_, [](const Entry& entry) { return entry.closer->is_confirmed(); });
  // The cluster fails to confirm the end of a session only during an outage. Remember at most this
  // many such sessions, and drop the oldest, which have long expired.
  constexpr std::ptrdiff_t kUnconfirmedMax = 4096;
  const auto is_idle = [](const Entry& entry) { return entry.closer->is_idle(); };
  std::ptrdiff_t excess = std::ranges::count_if(entries_, is_idle) - kUnconfirmedMax;
  std::erase_if(entries_, [&](const Entry& entry) { return is_idle(entry) && excess-- > 0; });
  clean_at_ = std::max(clean_at_, 2 * entries_.size());
}

std::vector<SessionGroup::Entry> SessionGroup::Entries() const {
  const ScopedLock lock(mutex_);
  return entries_;
}

std::vector<SessionPtr> SessionGroup::LiveSessions() const {
  std::vector<SessionPtr> sessions;
  for (const Entry& entry : Entries()) {
    if (SessionPtr session = entry.session.lock()) sessions.push_back(std::move(session));
  }
  return sessions;
}

bool SessionGroup::HoldsAnything() const {
  return std::ranges::any_of(Entries(), [](const Entry& entry) {
    const SessionPtr session = entry.session.lock();
    return session != nullptr && session->HoldsAnything();
  });
}

bool SessionGroup::Has(SessionId id) {
  return std::ranges::any_of(Entries(), [id](const Entry& entry) {
    const SessionPtr session = entry.session.lock();
    return session != nullptr && session->id() == id;
  });
}

bool SessionGroup::HasCalls() const {
  return std::ranges::any_of(Entries(), [](const Entry& entry) {
    const SessionPtr session = entry.session.lock();
    return session != nullptr && session->HasCalls();
  });
}

std::shared_ptr<WaitWatch> SessionGroup::ShareWaitWatch(
    absl::FunctionRef<std::shared_ptr<WaitWatch>()> make) const {
  const ScopedLock lock(mutex_);
  std::shared_ptr<WaitWatch> watch = wait_watch_.lock();
  if (watch != nullptr) return watch;
  outage_is_logged_ = false;
  wait_watch_ = watch = make();
  return watch;
}

void SessionGroup::EndWaits() {
  ending_.request_stop();
  for (const SessionPtr& session : LiveSessions()) session->EndWaits();
}

absl::Status SessionGroup::AwaitWork(Loop& loop, absl::Duration limit) const {
  const WorkList::Selection others = WorkExcept(ThisThreadNumber());
  std::stop_source ended;
  work_->WhenEnded(others, [ended]() mutable { ended.request_stop(); });
  const auto wait = [&](absl::Duration most) {
    if (!ended.stop_requested()) SleepUnlessStopped(loop, most, ended.get_token());
  };
  if (limit == absl::InfiniteDuration()) {
    // Work that watches only Valid() would never end.
    wait(kValidWithoutLimit);
    if (!ended.stop_requested()) DisownGrants();
  }
  wait(limit);
  std::vector<std::string> running = work_->Describe(others);
  if (running.empty()) return absl::OkStatus();
  return absl::DeadlineExceededError(absl::StrCat(
      "the work under ", ListOfWork(std::move(running)), " has not ended within ",
      absl::FormatDuration(std::max(limit, absl::ZeroDuration())),
      ", which is half of the shutdown's limit. Others must wait until it ends, or until the "
      "leases end after this process: end the work when its stop fires, or raise the limit"));
}

void SessionGroup::DisownGrants() const {
  for (const SessionPtr& session : LiveSessions())
    session->DisownGrants("made invalid, because its coordinator was shut down");
}

// Bare guards and other sessions stay too, because the work may rely on any of them.
void SessionGroup::CloseAfterWork() {
  DisownGrants();
  work_->WhenEnded(WorkExcept(0), [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    for (const SessionPtr& session : self->LiveSessions())
      session->ShutDown(absl::InfiniteDuration(), [](const absl::Status& /*lease_ends_it*/) {});
  });
}

void SessionGroup::ReportLapses() {
  for (const Entry& entry : Entries()) entry.closer->ReportLapse();
}

void SessionGroup::Close(const std::shared_ptr<Backend>& fallback, absl::Duration timeout,
                         StatusDone done) {
  if (std::vector<std::string> running = work_->Describe(WorkExcept(0)); !running.empty()) {
    CloseAfterWork();
    return std::move(done)(DeferredCloseStatus(std::move(running)));
  }
  const std::vector<Entry> entries = Entries();
  if (entries.empty()) return std::move(done)(absl::OkStatus());
  const auto answers = std::make_shared<Answers>(entries.size(), std::move(done));
  const auto on_closed = [answers](absl::Status status) {
    answers->Add(absl::IsNotFound(status) ? absl::OkStatus() : std::move(status));
  };
  for (const Entry& entry : entries) {
    if (const SessionPtr session = entry.session.lock()) {
      session->ShutDown(timeout, on_closed);
    } else {
      entry.closer->Confirm(fallback, timeout, on_closed);
    }
  }
}

bool LogIfUnusable(const SessionGroup* group, const char* call) {
  if (group == nullptr) return true;
  const absl::Status refusal = HandleRefusal(group);
  if (!refusal.ok()) group->WarnOfMisplacedCall(call, refusal.message());
  return !refusal.ok();
}

void SleepOrWarn(const SessionGroup& group, Loop& loop, absl::Duration timeout,
                 const std::stop_token& stop) {
  if (!loop.OnLoop()) return SleepUnlessStopped(loop, timeout, stop);
  if (timeout <= absl::ZeroDuration() || stop.stop_requested()) return;
  group.WarnOfMisplacedCall("AwaitStop",
                            "a callback must not wait: use a std::stop_callback on stop()");
}

}  // namespace tenure::client_internal
