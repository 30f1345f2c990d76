// The machine version rises only when all members' programs support it. The leader relies only on
// recent reports of their versions. A command is refused for its version if, and only if, it needs
// a newer version than the active one. docs/operate/operating.md, "Upgrade".
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "machine/codec.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

// For how many heartbeat intervals a leader relies on a member's report of its machine version: 40,
// plus one as a margin.
constexpr int kReportLifetimeHeartbeats = 41;

class Versions final : public Invariant {
 public:
  explicit Versions(Scene& scene) : Invariant(scene, "versions") {}

  void OnStep(const Actor& actor, const ClusterId&, const raft::Core& core,
              const raft::Output& output) override {
    if (core.role() != raft::Role::kLeader || !output.write.has_value()) return;
    for (const raft::Entry& entry : output.write->entries) {
      if (entry.kind != raft::EntryKind::kVersion) continue;
      const absl::StatusOr<std::uint32_t> version =
          machine::DecodeVersionRaise(*entry.payload, kNewestProgram);
      if (!version.ok()) return Fail(version.status().message());
      scene_.marks.Visit("machine version raised");
      for (const auto* servers :
           {&core.configuration().voters, &core.configuration().voters_outgoing,
            &core.configuration().learners}) {
        for (const raft::Server& server : *servers) Check(actor, *version, server.id);
      }
    }
  }
  void OnApplied(const Actor& actor, const AppliedEntry& applied) override {
    for (std::size_t i = 0; i < applied.commands.size(); ++i) {
      const std::uint32_t needed = applied.commands[i].machine_version;
      const bool refused = applied.applied.replies[i].code == ReplyCode::kVersion;
      if (refused == (needed > applied.machine.version())) continue;
      return Fail(absl::StrCat(actor.facts->id.ToString(), refused ? " refuses" : " takes",
                               " a command of version ", needed, ", and lives by version ",
                               applied.machine.version()));
    }
  }

 private:
  void Check(const Actor& actor, std::uint32_t version, const MemberId& id) const {
    if (scene_.plan.wild_clocks) return;
    const auto it = scene_.facts.incarnations.find(id);
    if (it == scene_.facts.incarnations.end())
      return Fail(absl::StrCat(id.ToString(), " is a member and was never started"));
    const IncarnationFacts& facts = it->second;
    if (facts.program >= version) return;
    const auto had = facts.had_program_until.lower_bound(version);
    absl::Duration last = -absl::InfiniteDuration();
    for (auto each = had; each != facts.had_program_until.end(); ++each)
      last = std::max(last, each->second);
    const absl::Duration ago = scene_.world.now() - last;
    scene_.marks.Visit("raised past one that was taken back meanwhile");
    if (ago <= kReportLifetimeHeartbeats * scene_.plan.heartbeat * (1 + scene_.plan.drift_max))
      return;
    Fail(absl::StrCat(actor.facts->id.ToString(), " raises the version to ", version,
                      ", and the program of ", id.ToString(), " has ", facts.program, " for ",
                      absl::FormatDuration(ago)));
  }
};

}  // namespace

std::unique_ptr<Invariant> NewVersions(Scene& scene) { return std::make_unique<Versions>(scene); }

}  // namespace tenure::sim
