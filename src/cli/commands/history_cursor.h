// Reads the records of a query of the history, page by page, with the oldest first.
#ifndef TENURE_CLI_COMMANDS_HISTORY_CURSOR_H_
#define TENURE_CLI_COMMANDS_HISTORY_CURSOR_H_

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/coordinator.h"
#include "tenure/history.h"

namespace tenure::cli {

class HistoryCursor {
 public:
  // `timeout` is for each request.
  HistoryCursor(Coordinator* coordinator, absl::Duration timeout)
      : coordinator_(coordinator), timeout_(timeout) {}

  // The records end with the newest one that exists now, so that a busy cluster cannot keep the
  // reader going. `last`: only that many of the newest; 0: all.
  absl::Status Begin(const HistoryQuery& query, std::uint32_t last);
  bool done() const { return query_.after >= newest_; }
  // The next page, which may be empty.
  absl::StatusOr<std::vector<HistoryRecord>> Next();
  // The settings and what was dropped, without records. `next` leads to the records before `last`.
  const HistoryPage& summary() const { return summary_; }

 private:
  Coordinator* coordinator_;
  absl::Duration timeout_;
  HistoryQuery query_;
  std::uint64_t newest_ = 0;  // the number of the last record
  HistoryPage summary_;
};

}  // namespace tenure::cli

#endif  // TENURE_CLI_COMMANDS_HISTORY_CURSOR_H_
