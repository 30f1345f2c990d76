// What all parts of the backend share.
#ifndef TENURE_BACKENDS_K8S_CONTEXT_H_
#define TENURE_BACKENDS_K8S_CONTEXT_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <random>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "backends/k8s/http.h"
#include "tenure/own_backend.h"

namespace tenure::k8s {

struct BackendOptions {
  std::string name_space;
  std::string prefix = {};
  std::unique_ptr<Http> http;
  std::function<absl::Time()> wall_clock;
  std::uint64_t seed = 0;  // for the ids of sessions and holds; no other backend may have it
};

struct Context {
  // Orders the writes and the renewals of this backend. Two events can have the same time.
  std::uint64_t NextTick() { return ++tick; }
  // A revision for a change or an event. Only this backend knows it.
  Revision NextRevision(Revision above = 0) { return revision = std::max(revision, above) + 1; }
  std::string LeasesPath() const {
    return "/apis/coordination.k8s.io/v1/namespaces/" + options.name_space + "/leases";
  }

  Loop& loop;
  BackendOptions options;
  std::mt19937_64 random{options.seed};
  std::uint64_t tick = 0;
  // Begins at the wall clock, so that the revision of an earlier process gives a gap.
  Revision revision = FirstTokenAt(options.wall_clock()).value_or(1);
  absl::Status trouble = {};  // why the last request failed, until any succeeds
};

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_CONTEXT_H_
