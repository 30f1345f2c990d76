#include "client/core/error_log.h"

#include <memory>
#include <optional>

#include "absl/strings/str_cat.h"
#include "base/log/repeat_filter.h"
#include "base/log/standard_error_log.h"
#include "base/threads/scoped_lock.h"
#include "client/session/session_group.h"

namespace tenure::client_internal {
namespace {

class ErrorLog {
 public:
  ErrorLog(const Coordinator& coordinator, const char* subject, absl::string_view name,
           LogRecord::Level level)
      : backend_(coordinator.backend()),
        group_(SessionsOf(coordinator)),
        subject_(subject),
        name_(name),
        level_(level) {
    if (!group_->log()) standard_error_.emplace("tenure", /*read_environment=*/true);
  }
  ~ErrorLog() {
    if (standard_error_.has_value() && !backend_->loop().OnLoop()) standard_error_->Flush();
  }

  bool InForkedChild() const { return group_->InForkedChild(); }

  void Report(const absl::Status& error) {
    if (absl::IsUnavailable(error) && group_->outage_is_logged()) return;
    // A shutdown ends campaigns and sessions on purpose.
    if (group_->is_ending() || !Admit(error)) return;
    const LogRecord record = {
        .level = level_,
        .message = absl::StrCat(subject_, " '", name_, "': ", error.message()),
        .fields = {{"event", "unhandled_error"},
                   {"subject", subject_},
                   {"name", name_},
                   {"code", absl::StatusCodeToString(error.code())}}};
    standard_error_.has_value() ? standard_error_->Write(record) : group_->log()(record);
  }

 private:
  bool Admit(const absl::Status& error) {
    const ScopedLock lock(mutex_);
    return repeats_.Admit(error.message(), backend_->loop().Now());
  }

  const std::shared_ptr<Backend> backend_;
  const std::shared_ptr<const SessionGroup> group_;
  const char* const subject_;
  const std::string name_;
  const LogRecord::Level level_;
  std::optional<StandardErrorLog> standard_error_;
  AnnotatedMutex mutex_;
  RepeatFilter repeats_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

std::function<void(const absl::Status&)> ErrorLogOf(const Coordinator& coordinator,
                                                    const char* subject, absl::string_view name,
                                                    LogRecord::Level level) {
  const std::shared_ptr<SessionGroup> group = SessionsOf(coordinator);
  if (!HandleRefusal(group.get()).ok()) return nullptr;
  if (!group->HasLog(coordinator.backend()->loop())) return nullptr;
  return std::bind_front(&ErrorLog::Report,
                         MakeForThisProcess<ErrorLog>(coordinator, subject, name, level));
}

}  // namespace tenure::client_internal
