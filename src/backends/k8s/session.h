// A session. It lives in the client alone: the API server knows only its Leases.
#ifndef TENURE_BACKENDS_K8S_SESSION_H_
#define TENURE_BACKENDS_K8S_SESSION_H_

#include <cstdint>
#include <deque>
#include <set>
#include <string>

#include "backends/k8s/call.h"

namespace tenure::k8s {

struct ClientSession {
  struct Renewal {
    std::uint64_t tick = 0;  // when it began
    std::uint64_t attempt = 0;
    CallPtr call;
    Instant at;
  };

  const SessionId id;
  const InstanceKey key;
  const std::string label;
  const std::int64_t ttl_s;
  EventOutbox events{id};
  std::deque<Renewal> renewals = {};  // those without an answer
  std::uint64_t renewed_tick = 0;     // of the newest one that was answered
  Instant renewed_at = {};            // when that began
  Sequence acknowledged_through = 0;
  std::set<Sequence> cancelled = {};  // a cancel can overtake its request
};

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_SESSION_H_
