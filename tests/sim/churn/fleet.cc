#include "tests/sim/churn/fleet.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "backends/remote/remote_backend.h"
#include "member/member.h"
#include "testing/virtual_link.h"

namespace tenure::sim::churn {
namespace {

using client_internal::ReplicaBoard;

constexpr char kPeers[] = "peers:1";
constexpr absl::Duration kTendEvery = absl::Milliseconds(20);

}  // namespace

Fleet::~Fleet() {
  for (Pod& pod : pods_) Kill(pod);
}

// ---- The platform

Pod& Fleet::Add(PodOptions options) {
  Pod& pod = pods_.emplace_back();
  pod.name = absl::StrCat(service_, "-", pods_.size());
  pod.options = std::move(options);
  if (pod.options.address.empty()) pod.options.address = pod.name + ":1";
  pod.node = &world_.AddNode(pod.name, {.disk = {.durable = pod.options.has_disk}});
  Start(pod);
  return pod;
}

void Fleet::Terminate(Pod& pod, absl::Duration limit) {
  if (!pod.stays()) return;
  log(absl::StrCat(pod.name, " is terminated"));
  pod.stop_at = world_.now() + limit;
  pod.volunteering->BeginLeaving(limit);
}

void Fleet::Kill(Pod& pod) {
  if (!pod.runs()) return;
  log(absl::StrCat(pod.name, " ends"));
  pod.node->Kill();
  pod.member = nullptr;
  pod.volunteering = nullptr;
  pod.coordinator = Coordinator();
}

void Fleet::Restart(Pod& pod) {
  pod.node->Restart();
  pod.stop_at.reset();
  Start(pod);
}

void Fleet::Order(Pod& pod) {
  log(absl::StrCat(pod.name, " gets an order"));
  for_testing::VirtualNode& node = world_.AddNode(absl::StrCat(service_, "-order-", ++orders_));
  const std::shared_ptr<Backend> backend = NewBackend(node, pod.options.address);
  const ChangeMembers order = {.action = MemberAction::kForm,
                               .incarnations = {pod.member->id().incarnation}};
  bool is_answered = false;
  backend->Call({.operation = order}, {}, [&](const auto& /*reply*/) { is_answered = true; });
  RunUntil([&] { return is_answered; }, absl::InfiniteDuration());
}

Coordinator Fleet::Connect(for_testing::VirtualNode& node) {
  std::shared_ptr<Backend> backend = NewBackend(node, kPeers);
  backends::UseName(*backend, {LookUp()});
  return Coordinator(std::move(backend),
                     {.session = {.label = node.name()}, .seed = 1 + world_.RandomBelow(1U << 30)});
}

bool Fleet::RunUntil(absl::FunctionRef<bool()> done, absl::Duration limit) {
  for (const absl::Duration end = world_.now() + limit; !done();) {
    if (world_.now() >= end) return false;
    world_.RunFor(kTendEvery);
    for (Pod& pod : pods_) Tend(pod);
  }
  return true;
}

// ---- One replica

std::shared_ptr<Backend> Fleet::NewBackend(for_testing::VirtualNode& node, std::string endpoint) {
  const std::shared_ptr<Loop> loop(std::shared_ptr<void>(), &node.loop());
  return backends::NewRemoteBackend(loop, for_testing::VirtualLinks(world_, node),
                                    {.endpoints = {std::move(endpoint)},
                                     .linger = absl::ZeroDuration(),
                                     .seed = world_.RandomBelow(1U << 30)});
}

backends::NameOptions::LookUp Fleet::LookUp() {
  return [this](backends::NameOptions::Found found) {
    std::vector<std::string> addresses = dns();
    if (addresses.empty()) return std::move(found)(absl::NotFoundError("no such name"));
    std::move(found)(std::move(addresses));
  };
}

void Fleet::Start(Pod& pod) {
  log(absl::StrCat(pod.name, " starts at ", pod.options.address));
  const std::shared_ptr<Backend> backend = NewBackend(*pod.node, kPeers);
  pod.board = std::make_shared<ReplicaBoard>(voters_);
  pod.volunteering = Volunteering::Start(
      backend, LookUp(), pod.board,
      {pod.name,
       pod.options.address,
       {.place = pod.options.place, .machine_version = pod.options.machine_version}});
  pod.coordinator = Coordinator(
      backend, {.session = {.label = pod.name}, .seed = 1 + world_.RandomBelow(1U << 30)});
  StartMember(pod);
  backend->SuggestCluster(member::ViewOf(*pod.member));
  pod.volunteering->BeginNotices();
}

void Fleet::StartMember(Pod& pod) {
  MemberOptions options = {.id = pod.name,
                           .cluster = absl::StrCat(pod.name, "=", pod.options.address),
                           .ttl_max = absl::Seconds(10),
                           .seed = 1 + world_.RandomBelow(1U << 30),
                           .incarnation = 2 + world_.RandomBelow(1U << 30),
                           .wait_if_removed = true,
                           .board = pod.board};
  options.on_stopped = [&pod](absl::Status why) { pod.member_stopped = std::move(why); };
  options.on_new_leader = [&pod](const std::string& address) {
    pod.coordinator.backend()->SuggestLeader(address);
  };
  options.log_record = [this, &pod](const LogRecord& record) {
    if (record.level == LogRecord::Level::kDebug) return;
    if (record.level >= LogRecord::Level::kWarning) pod.warnings.push_back(record.message);
    log(absl::StrCat(pod.name, ": ", record.message));
  };
  member::NodeEnvironment environment;
  environment.wall_clock = [this] { return absl::FromUnixSeconds(1'900'000'000) + world_.now(); };
  environment.machine_version = pod.options.machine_version;
  pod.member_stopped.reset();
  pod.member = member::StartMember(std::move(options), pod.node->NewTransport(),
                                   pod.node->NewStorage(), std::move(environment))
                   .value();
}

void Fleet::Tend(Pod& pod) {
  if (!pod.runs() || pod.node->paused()) return;
  if (pod.stop_at.has_value()) {
    pod.stopped_as_member = pod.facts().member == ReplicaBoard::Member::kInCluster;
    if (!pod.stopped_as_member || world_.now() >= *pod.stop_at) Kill(pod);
  } else if (pod.member_stopped.has_value() && absl::IsAborted(*pod.member_stopped)) {
    pod.member = nullptr;
    if (!pod.options.has_disk) pod.node->disk().Wipe();
    StartMember(pod);
  }
}

// ---- What an observer sees

std::vector<Pod*> Fleet::Staying() {
  std::vector<Pod*> staying;
  for (Pod& pod : pods_) {
    if (pod.stays()) staying.push_back(&pod);
  }
  return staying;
}

std::vector<std::string> Fleet::Addresses() const {
  std::vector<std::string> addresses;
  for (const Pod& pod : pods_) {
    if (pod.runs()) addresses.push_back(pod.options.address);
  }
  return addresses;
}

ClusterStatus Fleet::StatusOf(Pod& pod) {
  const absl::StatusOr<Reply> reply = [&] {
    std::optional<absl::StatusOr<Reply>> answer;
    pod.member->ReadLocally(GetStatus(), std::nullopt, [&](auto got) { answer = std::move(got); });
    world_.RunUntil([&] { return answer.has_value(); }, absl::Seconds(1));
    return answer.value();
  }();
  return std::get<ClusterStatus>(reply.value().result);
}

std::optional<ClusterStatus> Fleet::LeadersStatus() {
  std::optional<ClusterStatus> newest;
  for (Pod& pod : pods_) {
    if (!pod.runs() || pod.node->paused() || !member::ViewOf(*pod.member).leads()) continue;
    ClusterStatus status = StatusOf(pod);
    if (!newest.has_value() || status.term > newest->term) newest = std::move(status);
  }
  return newest;
}

std::vector<Pod*> Fleet::Voters() {
  std::vector<Pod*> voters;
  const ClusterStatus status = LeadersStatus().value_or(ClusterStatus());
  for (const MemberStatus& member : status.members) {
    Pod& pod = *std::ranges::find(pods_, member.id.name, &Pod::name);
    if (!pod.runs() && !member.reachable) continue;
    const bool votes = member.role == "leader" || member.role == "follower";
    if (!votes || !member.reachable || !pod.stays() || pod.member->id() != member.id) return {};
    voters.insert(member.role == "leader" ? voters.begin() : voters.end(), &pod);
  }
  return voters;
}

bool Fleet::IsSettled() {
  const std::ptrdiff_t staying = std::ssize(Staying());
  return std::ranges::count_if(pods_, &Pod::runs) == staying &&
         std::ssize(Voters()) == std::min<std::ptrdiff_t>(staying, voters_) &&
         std::ssize(LeadersStatus().value_or(ClusterStatus()).members) <= voters_;
}

}  // namespace tenure::sim::churn
