#include "backends/remote/read_window.h"

#include <algorithm>
#include <utility>

#include "absl/time/time.h"
#include "base/require.h"

namespace tenure::backends {
namespace {

// A read counts this much before the first reply of its kind. Replies of up to 4 KiB then fill at
// most half of the member's queue.
constexpr std::size_t kUnknownReplyBytes = 1024;
// The newest reply makes up an eighth of the mean, as for TCP's round trip (RFC 6298).
constexpr std::size_t kRepliesInMean = 8;
// The window has room for what the connection has delivered in this time. So a fast link with a
// long round trip stays full, and a renewal waits little longer than this.
constexpr absl::Duration kDeliveryPeriod = absl::Milliseconds(250);

}  // namespace

void ReadWindow::OnSent(Request& read) {
  const std::size_t mean = mean_bytes_.at(read.traits.reply_kind);
  read.reply_bytes = mean == 0 ? kUnknownReplyBytes : std::max(mean, kLongReplyBytes);
  bytes_ += read.reply_bytes;
  limit_.OnSent();
}

void ReadWindow::OnReturned(const Request& read) {
  Require(bytes_ >= read.reply_bytes, "each read in flight has its share");
  bytes_ -= read.reply_bytes;
  limit_.OnReturned(read.stage == Stage::kPushedBack);
}

void ReadWindow::OnReply(const Request& read, std::size_t bytes, Instant now) {
  Learn(read.traits.reply_kind, bytes);
  Resize(bytes, now);
  if (limit_.applies()) limit_.OnServed(now);
}

void ReadWindow::Resize(std::size_t bytes, Instant now) {
  const auto fit = [](std::size_t delivered) {
    return std::clamp(delivered, kLongRepliesBytesMax, kRepliesBytesMax);
  };
  if (now.Reached(period_end_)) {
    bytes_max_ = fit(std::exchange(period_bytes_, 0));
    period_end_ = now + kDeliveryPeriod;
  }
  period_bytes_ += bytes;
  bytes_max_ = std::max(bytes_max_, fit(period_bytes_));
}

void ReadWindow::OnOverdue(const Request& read) {
  overdue_[read.id()] = {read.traits.reply_kind, read.reply_bytes};
  bytes_ += read.reply_bytes;
  Shrink();  // the window may hold more than its readers can wait for
}

void ReadWindow::OnLateReply(std::uint64_t id, std::size_t bytes) {
  const auto late = overdue_.extract(id);
  if (late.empty()) return;
  bytes_ -= late.mapped().reply_bytes;
  if (bytes > 0) Learn(late.mapped().reply_kind, bytes);
}

void ReadWindow::OnDisconnected() {
  for (const auto& [id, late] : overdue_) bytes_ -= late.reply_bytes;
  overdue_.clear();
  Shrink();
}

void ReadWindow::Shrink() {
  bytes_max_ = kLongRepliesBytesMax;
  period_bytes_ = 0;
}

void ReadWindow::Learn(std::uint8_t reply_kind, std::size_t bytes) {
  std::size_t& mean = mean_bytes_.at(reply_kind);
  mean = std::max<std::size_t>(
      1, mean == 0 ? bytes : ((kRepliesInMean - 1) * mean + bytes) / kRepliesInMean);
}

}  // namespace tenure::backends
