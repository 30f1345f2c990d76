#include "tests/sim/stranger.h"

#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"

namespace tenure::sim {

Stranger::Stranger(Scene& scene, const std::string& name, const std::string& address)
    : scene_(scene),
      machine_(scene.world.AddNode("stranger")),
      transport_(machine_.NewTransport()),
      storage_(machine_.NewStorage()) {
  MemberOptions options;
  options.id = name;
  options.cluster = absl::StrCat(name, "=", address);
  options.assert_new = true;
  options.seed = 1 + scene.world.RandomBelow(std::uint64_t{1} << 62);
  options.incarnation = 1 + scene.world.RandomBelow(std::uint64_t{1} << 62);
  options.log = [&scene](absl::string_view text) {
    scene.timeline.Log(absl::StrCat("the stranger: ", text));
  };
  member::NodeEnvironment environment;
  environment.wall_clock = [&scene] { return scene.WallClock(); };
  environment.observer = this;
  auto node = member::Node::Start(std::move(options), transport_.get(), storage_.get(),
                                  std::move(environment));
  if (node.ok()) {
    node_ = *std::move(node);
  } else {
    scene.Violated("start", absl::StrCat("the stranger does not start: ", node.status().message()));
  }
}

Stranger::~Stranger() { machine_.Kill(); }

void Stranger::OnApplied(const ClusterId& /*cluster*/, const raft::Entry& /*entry*/,
                         absl::Span<const Command> commands, const machine::Applied& /*applied*/,
                         const machine::Machine& /*machine*/) {
  for (const Command& command : commands)
    scene_.NotifyInvariants([&](Invariant& each) { each.OnAppliedByStranger(command); });
}

}  // namespace tenure::sim
