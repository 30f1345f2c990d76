// The log's lines about slow calls.
#ifndef TENURE_CLIENT_TRACING_SLOW_CALL_LINE_H_
#define TENURE_CLIENT_TRACING_SLOW_CALL_LINE_H_

#include <cstdint>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/log_record.h"
#include "tenure/reply.h"
#include "tenure/tracer.h"

namespace tenure::client_internal {

// What a queued call has waited for. It points into the reply, and leaves out the holder's value.
struct Blocker {
  absl::string_view label = {};
  SessionId session = 0;  // 0 if it is unknown, as for a reservation
  const Hindrance* hindrance = nullptr;
  bool is_held_back = false;
};
// `queued` may be null.
Blocker BlockerIn(const Reply* queued);

inline absl::Duration DurationOf(const CallEnd& end) {
  return end.in_client + end.on_the_way + end.in_queue;
}

LogRecord SlowCallLine(const CallBegin& call, const CallEnd& end, const Blocker& blocker);
LogRecord OmittedCallsLine(std::uint64_t count);

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_TRACING_SLOW_CALL_LINE_H_
