// The functions of VirtualNode that a simulated program calls.
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "backends/local/local_backend.h"
#include "backends/remote/remote_backend.h"
#include "member/member.h"
#include "tenure/testing/world.h"
#include "testing/virtual_link.h"
#include "testing/world_impl.h"

namespace tenure::for_testing {
namespace {

// Replaces a seed of 0 with one from `random`. With 0, the library would take a seed from the
// system, and the run could not be repeated.
void FillSeed(std::uint64_t* seed, raft::Prng& random) {
  if (*seed == 0) *seed = 1 + random.Below(std::uint64_t{1} << 62);
}

absl::AnyInvocable<absl::Time()> WallClockOf(const WorldImpl& world) {
  return [&events = world.events] { return events.wall_time(); };
}

}  // namespace

absl::StatusOr<std::unique_ptr<Member>> VirtualNode::StartMember(MemberOptions options) {
  WorldImpl& world = impl_->world;
  FillSeed(&options.seed, world.random);
  FillSeed(&options.incarnation, world.random);
  member::NodeEnvironment environment;
  environment.wall_clock = WallClockOf(world);
  return member::StartMember(std::move(options), NewTransport(), NewStorage(),
                             std::move(environment));
}

absl::StatusOr<Coordinator> VirtualNode::Open(TextArg uri, CoordinatorOptions options) {
  WorldImpl& world = impl_->world;
  FillSeed(&options.seed, world.random);
  if (options.session.label.empty()) options.session.label = name();
  if (uri == "memory:") {
    return Coordinator(backends::LocalBackend::New(&loop(), WallClockOf(world)),
                       std::move(options));
  }
  absl::string_view members = uri;
  if (!absl::ConsumePrefix(&members, "tenure://") || members.empty()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", uri, "' is not a coordinator in a simulation: use memory: or tenure://n1:1,n2:1"));
  }
  backends::RemoteBackendOptions backend;
  backend.endpoints = absl::StrSplit(members, ',');
  backend.log_record = options.log_record;
  backend.seed = 0;
  FillSeed(&backend.seed, world.random);
  // A shared_ptr that does not own the loop, because the node does.
  const std::shared_ptr<Loop> loop(std::shared_ptr<void>(), &this->loop());
  return Coordinator(
      backends::NewRemoteBackend(loop, VirtualLinks(world.network_handle, *this), backend),
      std::move(options));
}

void VirtualNode::Run(absl::AnyInvocable<void() &&> main) {
  impl_->world.threads.Start(impl_->loop(), std::move(main));
}

void VirtualNode::SleepFor(DurationArg duration) {
  bool over = false;
  const TimerHandle end = loop().At(loop().Now() + duration, [&over] { over = true; });
  loop().Drive([] {}, [&over] { return over; });
}

}  // namespace tenure::for_testing
