// Where one call of the application has spent its time (src/client/README.md, Slow calls).
#ifndef TENURE_CLIENT_TRACING_CALL_RECORD_H_
#define TENURE_CLIENT_TRACING_CALL_RECORD_H_

#include <array>
#include <cstdint>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "client/tracing/call_names.h"
#include "tenure/command.h"
#include "tenure/tracer.h"
#include "tenure/types.h"

namespace tenure::client_internal {

class CallWatch;

// The places of CallEnd.
enum class Place : std::uint8_t { kClient, kWay, kQueue };

struct StatusOfResult {
  const absl::Status& operator()(const absl::Status& status) const { return status; }
  const absl::Status& operator()(const auto& result) const { return result.status(); }
};

// A call that needs several commands has one record for them all. Not thread-safe: a session uses
// it under its mutex while the caller waits, and then the thread that answers the caller.
class CallRecord : public std::enable_shared_from_this<CallRecord> {
 public:
  // The call has been at `place` since `began`. `is_logged` is false if it is meant to last.
  CallRecord(std::weak_ptr<CallWatch> watch, const Operation& operation, Instant began, Place place,
             bool is_logged);

  // Runs users' code.
  void BeginSpan(std::shared_ptr<Tracer> tracer);

  void MoveTo(Place place);
  void OnQueued(const std::shared_ptr<const Reply>& queued);
  void OnWaitAnswered(Revision token) { token_ = token; }

  // Makes `done` end this record before it runs. Only the first call counts, because a later
  // `done` belongs to one step of the call.
  template <typename Result, typename StatusOf = StatusOfResult>
  void EndBefore(absl::AnyInvocable<void(Result) &&>& done, StatusOf status_of = {}) {
    if (std::exchange(has_end_, true)) return;
    done = [self = shared_from_this(), status_of,
            of_caller = std::move(done)](Result result) mutable {
      self->End(status_of(result));
      std::move(of_caller)(std::move(result));
    };
  }

 private:
  void End(const absl::Status& status) noexcept;
  absl::Duration TimeAt(Place place) const { return times_[std::to_underlying(place)]; }

  const std::weak_ptr<CallWatch> watch_;  // weak, because it keeps the backend alive
  const absl::string_view kind_;
  const CallName name_;
  const bool is_logged_;
  std::shared_ptr<Tracer> tracer_;  // outlives span_
  std::unique_ptr<Tracer::Span> span_;

  Place place_;
  Instant since_;  // when the call came to place_
  std::array<absl::Duration, 3> times_ = {};
  std::shared_ptr<const Reply> first_queued_;
  Revision token_;
  bool has_end_ = false;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_TRACING_CALL_RECORD_H_
