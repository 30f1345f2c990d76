// Slow disks and networks alone never expire a session whose TTL is long enough (slowness.h).
#include <set>

#include "absl/strings/str_cat.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

class KeptLeases final : public Invariant {
 public:
  explicit KeptLeases(Scene& scene) : Invariant(scene, "kept leases") {}

  void OnPromise(absl::Duration safe_ttl) override {
    safe_ttl_ = safe_ttl;
    overdue_.clear();
    for (const auto& [id, session] : scene_.sessions) {
      if (session.remaining() < 0.6 * session.ttl()) {
        overdue_.insert(id);
      } else if (session.ttl() >= safe_ttl) {
        scene_.marks.Visit("lease that must outlast slowness");
      }
    }
  }

  void OnExpired(SessionId session, absl::Duration ttl) override {
    if (ttl < safe_ttl_ || overdue_.contains(session)) return;
    Fail(absl::StrCat("session ", session, " with a TTL of ", absl::FormatDuration(ttl),
                      " is lost, although ", absl::FormatDuration(safe_ttl_),
                      " leave room for all that is slow"));
  }

 private:
  absl::Duration safe_ttl_ = absl::InfiniteDuration();
  // Sessions that may expire, because their renewals were already late when the check began.
  std::set<SessionId> overdue_;
};

}  // namespace

std::unique_ptr<Invariant> NewKeptLeases(Scene& scene) {
  return std::make_unique<KeptLeases>(scene);
}

}  // namespace tenure::sim
