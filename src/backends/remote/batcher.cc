#include "backends/remote/batcher.h"

#include <cstdint>
#include <utility>

namespace tenure::backends {
namespace {

// The most requests sent in one message: a quarter of what the benchmarks in bench/ need in flight
// to keep a member busy. With larger batches, client and members would take turns instead of
// working in parallel.
constexpr std::size_t kBatchRequestsMax = 256;

// A client sends its batch once the batch holds half of all unanswered requests. With two messages
// in flight, each request leaves within a round trip.
constexpr std::size_t kFramesUnderWay = 2;

// The longest time for which requests are held back to form a batch: far above a round trip on a
// local network, and small against one between regions.
constexpr std::int64_t kBatchDelayMaxNs = 1'000'000;

}  // namespace

void Batcher::Add(const ClientRequest& request) {
  cluster_.link().Add(request);
  // A full batch leaves at once, so the member can work while this turn produces more requests.
  ++unsent_ >= kBatchRequestsMax ? Flush() : FlushSoon();
}

void Batcher::PostFlush() {
  is_posted_ = true;
  // Post, not Defer: the link writes at the end of the turn, and needs the requests before then.
  loop_->Post([this, alive = std::weak_ptr(alive_)] {
    if (alive.expired()) return;
    is_posted_ = false;
    kFramesUnderWay* unsent_ < requests_.in_flight() ? Delay() : Flush();
  });
}

// Holds the unsent requests back for at most kBatchDelayMaxNs, like Nagle's algorithm (RFC 896).
// Each new answer or request calls FlushSoon(), which may send them earlier.
void Batcher::Delay() {
  if (std::exchange(is_delayed_, true)) return;
  timer_ = loop_->At(loop_->Now().PlusNs(kBatchDelayMaxNs), [this] { Flush(); });
}

void Batcher::Flush() {
  if (std::exchange(is_delayed_, false)) timer_.Cancel();
  if (unsent_ == 0 || !cluster_.connected()) return;
  unsent_ = 0;
  cluster_.link().SendAdded();
}

void Batcher::Stop() {
  timer_.Cancel();
  unsent_ = 0;
}

}  // namespace tenure::backends
