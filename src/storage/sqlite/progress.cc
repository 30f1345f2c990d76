#include "storage/sqlite/progress.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace tenure::sqlite {
namespace {

// Up to this size, a step ends too soon to be worth a line.
constexpr std::uint64_t kSilentBytes = 64 << 20;

}  // namespace

Progress::Progress(Connection& connection, const char* what, std::uint64_t data_bytes, int passes,
                   Report report)
    : what_(what),
      expected_bytes_(data_bytes * static_cast<std::uint64_t>(passes)),
      report_(report) {
  if (data_bytes <= kSilentBytes) return;
  watcher_.emplace(connection, [this](std::uint64_t, std::uint64_t bytes) { OnRead(bytes); });
  ReportTenths(0);
}

void Progress::Finish() const {
  if (watcher_.has_value()) ReportTenths(10);
}

void Progress::OnRead(std::uint64_t bytes) {
  read_bytes_ += bytes;
  // expected_bytes_ is an estimate, so only Finish reports the last tenth.
  const auto tenths = std::min<std::uint64_t>(9, read_bytes_ * 10 / expected_bytes_);
  if (tenths > tenths_) {
    tenths_ = tenths;
    ReportTenths(tenths);
  }
}

void Progress::ReportTenths(std::uint64_t tenths) const {
  report_(absl::StrCat(what_, ": ", tenths * 10, " %"));
}

}  // namespace tenure::sqlite
