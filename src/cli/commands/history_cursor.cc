#include "cli/commands/history_cursor.h"

#include <algorithm>
#include <utility>

namespace tenure::cli {

absl::Status HistoryCursor::Begin(const HistoryQuery& query, std::uint32_t last) {
  query_ = query;
  HistoryQuery backwards = query;
  backwards.newest_first = true;
  backwards.limit = std::max<std::uint32_t>(last, 1);
  do {
    absl::StatusOr<HistoryPage> page = coordinator_->ReadHistory(backwards, timeout_);
    if (!page.ok()) return page.status();
    for (const HistoryRecord& record : page->records) {
      newest_ = std::max(newest_, record.number);
      if (last != 0) query_.after = record.number - 1;
      --backwards.limit;
    }
    backwards.after = page->next;
    page->records.clear();
    summary_ = *std::move(page);
  } while (backwards.after != 0 && backwards.limit > 0);
  if (last == 0) summary_.next = 0;
  return absl::OkStatus();
}

absl::StatusOr<std::vector<HistoryRecord>> HistoryCursor::Next() {
  absl::StatusOr<HistoryPage> page = coordinator_->ReadHistory(query_, timeout_);
  if (!page.ok()) return page.status();
  query_.after = page->next == 0 ? newest_ : page->next;
  std::erase_if(page->records,
                [this](const HistoryRecord& record) { return record.number > newest_; });
  return std::move(page->records);
}

}  // namespace tenure::cli
