// A member that restarts with its data neither votes nor asks for votes within one maximum election
// timeout, measured by its slower clock. Before the restart, it may have promised a leader not to
// vote for that long.
#include <variant>

#include "absl/strings/str_cat.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

class QuietAfterStart final : public Invariant {
 public:
  explicit QuietAfterStart(Scene& scene) : Invariant(scene, "quiet after a start") {}

  void OnSend(const Actor& actor, const Envelope& envelope) override {
    if (!actor.facts->recovered || scene_.plan.wild_clocks) return;
    const auto* message = std::get_if<raft::Message>(&envelope.body);
    if (message == nullptr) return;
    const auto* vote = std::get_if<raft::VoteResponse>(message);
    if (!std::holds_alternative<raft::VoteRequest>(*message) &&
        (vote == nullptr || !vote->granted)) {
      return;
    }
    // Uses only the raw clock: CLOCK_BOOTTIME may have jumped back after the quiet time ended.
    const std::int64_t quiet =
        actor.now.monotonic_raw_ns() - actor.facts->started_by_own_clock.monotonic_raw_ns();
    if (quiet >=
        absl::ToInt64Nanoseconds(scene_.plan.election_max / scene_.plan.election_divisor_max))
      return;
    Fail(absl::StrCat(actor.facts->id.ToString(), " takes part in an election ",
                      absl::FormatDuration(absl::Nanoseconds(quiet)), " after its start"));
  }
};

}  // namespace

std::unique_ptr<Invariant> NewQuietAfterStart(Scene& scene) {
  return std::make_unique<QuietAfterStart>(scene);
}

}  // namespace tenure::sim
