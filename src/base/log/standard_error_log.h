// The library's log where the user has set no sink (docs/reference/logs.md, The default log).
#ifndef TENURE_BASE_LOG_STANDARD_ERROR_LOG_H_
#define TENURE_BASE_LOG_STANDARD_ERROR_LOG_H_

#include <sys/types.h>
#include <unistd.h>

#include <memory>
#include <mutex>
#include <string>

#include "base/log/line_queue.h"
#include "base/log/log_format.h"

namespace tenure {

// Writes nothing into a file that has merely taken the number of standard error. Thread-safe.
class StandardErrorLog {
 public:
  // `name` stands in each line. The variables are TENURE_LOG_LEVEL and TENURE_LOG_FORMAT.
  StandardErrorLog(std::string name, bool read_environment);
  // Does not wait for the queued lines.
  ~StandardErrorLog();

  // Never blocks. The first line starts a thread.
  void Write(LogRecord record);
  // Waits at most 250 ms for the queued lines. Do not call it on a Loop.
  void Flush();

  // Writes on this thread, and takes no lock that a thread of the parent may have held. So its time
  // is in UTC. Drops the line if standard error is full.
  static void WriteInForkedChild(LogRecord record);

 private:
  template <typename Enum, std::size_t kCount>
  void ReadChoice(const char* variable, const char* const (&names)[kCount], Enum& choice);

  const std::string name_;
  const pid_t process_ = getpid();
  LogLevel level_min_ = LogLevel::kWarning;
  LogFormat format_ = LogFormat::kText;

  std::mutex mutex_;
  std::unique_ptr<LineQueue> queue_;
};

}  // namespace tenure

#endif  // TENURE_BASE_LOG_STANDARD_ERROR_LOG_H_
