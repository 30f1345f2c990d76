#include "open/replica_log.h"

#include <utility>

#include "absl/cleanup/cleanup.h"
#include "member/log_sinks.h"

namespace tenure {

std::shared_ptr<ReplicaLog> ReplicaLog::Attach(ReplicaOptions& options) {
  auto log = std::make_shared<ReplicaLog>();
  MemberOptions& member = options.member;
  if (!member.log && !member.log_record)
    log->standard_error_.emplace(member.id, options.read_environment);
  log->sinks_.id = member.id;
  log->sinks_.log = std::exchange(member.log, nullptr);
  log->sinks_.log_record =
      std::exchange(member.log_record, [log](const LogRecord& record) { log->Write(record); });
  if (auto& of_client = options.client.coordinator.log_record; !of_client) {
    of_client = [weak = std::weak_ptr(log)](const LogRecord& record) {
      if (const std::shared_ptr<ReplicaLog> alive = weak.lock()) alive->Write(record);
    };
  }
  return log;
}

void ReplicaLog::Write(LogRecord record) {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return closed_ || !AnotherThreadIsInSink(); });
  if (closed_) return;
  if (standard_error_.has_value()) return standard_error_->Write(std::move(record));
  const absl::Cleanup leave = [&, outer = std::exchange(in_sink_, std::this_thread::get_id())] {
    lock.lock();
    in_sink_ = outer;
    changed_.notify_all();
  };
  lock.unlock();
  record.member = sinks_.id;
  member::LogToSinks(sinks_, record);
}

void ReplicaLog::Close(bool flush) {
  {
    std::unique_lock lock(mutex_);
    closed_ = true;
    changed_.wait(lock, [this] { return !AnotherThreadIsInSink(); });
  }
  if (flush && standard_error_.has_value()) standard_error_->Flush();
}

bool ReplicaLog::IsInSink() {
  const std::lock_guard lock(mutex_);
  return in_sink_ == std::this_thread::get_id();
}

void ReplicaLog::CloseIfInSink() {
  const std::lock_guard lock(mutex_);
  closed_ |= in_sink_ == std::this_thread::get_id();
  changed_.notify_all();
}

}  // namespace tenure
