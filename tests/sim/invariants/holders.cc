// While all clocks stay within their drift bound, no two guards of one lock are Valid() at the same
// moment, and the cluster expires no session before its holder's own deadline. An invalid guard
// never becomes valid again. So a check at each grant and at each expiry is enough.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "tests/sim/excuses.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

class Holders final : public Invariant {
 public:
  explicit Holders(Scene& scene) : Invariant(scene, "holders") {}

  void OnGranted(const Hold& fresh, absl::Span<const Hold* const> holds) override {
    if (scene_.plan.wild_clocks || !fresh.guard.Valid()) return;
    for (const Hold* other : holds) {
      if (other->id == fresh.id || other->lock != fresh.lock || !other->guard.Valid()) continue;
      if (excuses::MayBothHold(scene_.facts, fresh.session, other->session)) continue;
      Fail(absl::StrCat("client ", fresh.client, " holds ", fresh.lock, " with token ", fresh.token,
                        " while client ", other->client, " holds it with token ", other->token));
    }
  }
  void OnShared(const Share& fresh, absl::Span<const Share* const> shares) override {
    if (scene_.plan.wild_clocks || fresh.breakable || !fresh.valid()) return;
    std::uint64_t taken = fresh.permits, total = fresh.total;
    for (const Share* other : shares) {
      if (other->name != fresh.name || other->id == fresh.id || !other->valid()) continue;
      if (excuses::MayBothHold(scene_.facts, fresh.session, other->session)) continue;
      // Reentrant holds of one owner share a token.
      if (other->token == fresh.token) continue;
      taken += other->permits;
      total = std::min(total, other->total);
      if (fresh.permits != 0 ? taken <= total : other->shared && fresh.shared) continue;
      Fail(absl::StrCat("client ", fresh.client, " has ", fresh.name, " with token ", fresh.token,
                        " while client ", other->client, " has it with token ", other->token));
    }
  }
  void OnApplied(const Actor&, const AppliedEntry& applied) override {
    if (scene_.plan.wild_clocks || !applied.first) return;
    if (excuses::EndsLivingSessions(applied.entry)) return;
    for (const SessionEvent& event : applied.applied.events) {
      const auto* ended = std::get_if<SessionEndedEvent>(&event.body);
      if (ended == nullptr || ended->reason != SessionEnd::kExpired) continue;
      scene_.marks.Visit("session expired");
      const auto it = scene_.sessions.find(event.session);
      if (it == scene_.sessions.end() || !it->second.Valid()) continue;
      Fail(absl::StrCat("session ", event.session, " is ended by entry ", applied.entry.index,
                        " while its holder may believe in it for another ",
                        absl::FormatDuration(it->second.remaining())));
    }
  }
};

}  // namespace

std::unique_ptr<Invariant> NewHolders(Scene& scene) { return std::make_unique<Holders>(scene); }

}  // namespace tenure::sim
