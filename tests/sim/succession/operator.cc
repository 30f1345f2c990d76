#include "tests/sim/succession/operator.h"

#include <algorithm>
#include <set>
#include <string>

#include "absl/strings/str_join.h"
#include "tenure/backup.h"

namespace tenure::sim::succession {
namespace {

constexpr absl::Duration kCommandTimeout = absl::Seconds(3);

// The status can also list an earlier incarnation of the same name, in another role.
bool SaysItWasRemoved(const ClusterStatus& own) {
  return std::ranges::count(own.members, std::string("removed"), &MemberStatus::role) > 0;
}

// The role of `name` in `status`; empty if it is no member.
std::string RoleOf(const ClusterStatus& status, const std::string& name) {
  for (const MemberStatus& member : status.members) {
    if (member.id.name == name) return member.role;
  }
  return "";
}

}  // namespace

Coordinator& Operator::Connect(const std::string& endpoints) {
  node_.Kill();
  coordinator_ = {};
  node_.Restart();
  return coordinator_ = *node_.Open("tenure://" + endpoints);
}

void Operator::Note(const std::string& command, const absl::Status& result) {
  scene_.Mark(result.ok() ? command : command + " failed", std::string(result.message()));
}

void Operator::Backup() {
  const std::string file = directory_ / absl::StrCat(backups_.size());
  const absl::Status status =
      TakeBackup(Connect(scene_.endpoints), file, {.timeout = kCommandTimeout}).status();
  Note("backup", status);
  if (status.ok()) backups_.push_back(file);
}

void Operator::Remove(const std::string& name) {
  scene_.Say("the operator removes " + name);
  Note("remove", Connect(scene_.endpoints).RemoveMember(name, kCommandTimeout).status());
}

std::vector<Server*> Operator::Clear(bool sloppy) {
  const bool gracefully = scene_.Chance(0.6);
  std::vector<Server*> empty;
  const std::vector<Server*> servers = site_.Servers();
  // The last member can serve alone, if the others have left or were removed.
  const bool misses_last = sloppy && scene_.Chance(0.5);
  const bool removes = misses_last && scene_.Chance(0.5);
  for (Server* server : servers) {
    const bool skips = sloppy && !empty.empty();
    if (skips && server->running() &&
        (misses_last ? server == servers.back() : scene_.Chance(0.45))) {
      scene_.Mark("running member overlooked", server->name());
      continue;
    }
    if (removes) Remove(server->name());
    server->Stop(gracefully);
    if (skips && !misses_last && !server->cluster().empty() && scene_.Chance(0.3)) {
      scene_.Mark("old data left", server->name());
    } else {
      server->Wipe();
      empty.push_back(server);
    }
    site_.Pass(scene_.Seconds(0, 0.5));
  }
  return empty;
}

bool Operator::OutwaitHolders() {
  if (scene_.Chance(0.8)) return false;
  site_.Pass(kTtlMax * 1.1);
  if (scene_.now() - judge_.last_led() < kTtlMax * 1.05) return false;
  scene_.Mark("--new");
  return true;
}

void Operator::StartAll(bool sloppy, bool assert_new) {
  const double longest = scene_.Chance(0.7) ? 0.3 : 4;
  for (Server* server : site_.Servers()) {
    if (sloppy && !server->running() && scene_.Chance(0.15)) {
      scene_.Mark("member not started", server->name());
      continue;
    }
    server->Start(assert_new);
    site_.Pass(scene_.Seconds(0, longest));
  }
}

void Operator::Init() {
  if (scene_.Chance(0.6)) return;
  site_.Pass(scene_.Seconds(0, 4));
  if (site_.MayHaveHolder()) judge_.excuses.InitBesideHolder();
  Note("init", Connect(scene_.endpoints).InitCluster(2 * kCommandTimeout));
}

void Operator::StartAnew(bool sloppy) {
  scene_.Mark("new start");
  Clear(sloppy);
  StartAll(sloppy, !sloppy && OutwaitHolders());
  Init();
}

void Operator::Restore(bool sloppy) {
  if (backups_.empty()) return;
  scene_.Mark("restore");
  std::vector<Server*> restored = Clear(sloppy);
  const bool assert_new = !sloppy && OutwaitHolders();
  const std::size_t count = sloppy ? scene_.OneOf<std::size_t>({1, 1, 1, 2, 5}) : 1;
  restored.resize(std::min(count, restored.size()));
  if (restored.size() > 1) scene_.Mark("several members restored");
  for (Server* server : restored) server->Restore(scene_.OneOf(backups_));
  if (scene_.Chance(0.7)) {
    restored[0]->Start(assert_new);
    site_.Pass(scene_.Seconds(0, 4));
  }
  // Both clusters invite the empty members. The restored one wins while the old one is cut off.
  std::set<Server*> old;
  for (Server* server : site_.Servers()) {
    if (!server->cluster().empty() && server != restored[0]) old.insert(server);
  }
  if (!old.empty() && scene_.Chance(0.7))
    site_.Cut(old, scene_.Chance(0.7) ? scene_.Seconds(0.7, 1.4) : scene_.Seconds(1.4, 25));
  StartAll(sloppy, assert_new);
  // "Remove a member that will never start."
  for (Server* server : site_.Servers()) {
    if (!sloppy || server == restored[0] || !scene_.Chance(server->running() ? 0.1 : 0.6)) continue;
    scene_.Say("the operator removes " + server->name() + " at " + restored[0]->name());
    Note("remove after restore",
         Connect(restored[0]->address()).RemoveMember(server->name(), kCommandTimeout).status());
  }
  Init();
}

void Operator::Recover(bool sloppy) {
  scene_.Mark("majority lost");
  const std::vector<Server*> servers = site_.Servers();
  Server* const kept = servers.back();
  const std::size_t losses =
      servers.size() - 1 - scene_.world.RandomBelow((servers.size() + 1) / 2) / 2;
  const bool cut = sloppy && scene_.Chance(0.5);
  if (!cut && scene_.Chance(0.3)) {
    scene_.Mark("survivor misses terms", kept->name());
    site_.Cut({kept}, absl::Seconds(4));
    for (int terms = 0; terms < 3; ++terms) {
      site_.Pass(absl::Seconds(0.8));
      Connect(servers[0]->address()).TransferLeadership("", absl::Seconds(0.5)).IgnoreError();
    }
  }
  std::set<Server*> side;
  std::vector<Server*> lost;
  for (std::size_t i = 0; i < losses; ++i) {
    Server* const server = servers[i];
    if (cut) {
      side.insert(server);
    } else if (sloppy && scene_.Chance(0.5)) {
      server->Stop(/*gracefully=*/false);
    } else {
      server->Wipe();
      if (scene_.Chance(0.5)) server->Start();
    }
    if (cut || !server->running()) lost.push_back(server);
  }
  if (cut) site_.Cut(side, scene_.Seconds(3, 25));
  kept->Start();
  site_.Pass(scene_.Seconds(1, 4));
  RecoverOptions options = {.assert_new = !sloppy && OutwaitHolders(),
                            .timeout = 2 * kCommandTimeout};
  for (Server* server : lost) {
    options.lost.push_back(server->name());
    if (!server->cluster().empty() && !(server->answers() && site_.Reaches(server, kept)))
      judge_.excuses.NamedLost(server->cluster());
  }
  scene_.Say("the operator recovers " + kept->name() +
             " --lost=" + absl::StrJoin(options.lost, ","));
  Note("recover", Connect(kept->address()).RecoverMember(kept->name(), options).status());
  // This needs no excuse, because `init` does not end the wait after a recovery.
  if (sloppy && scene_.Chance(0.3))
    Note("init after recovery", Connect(kept->address()).InitCluster(kCommandTimeout));
  site_.Pass(scene_.Seconds(0, 4));
  StartAll(sloppy, /*assert_new=*/false);
}

absl::Status Operator::TakeLock(const std::string& endpoints, absl::Duration wait) {
  const std::string name = absl::StrCat("probe", ++locks_);
  const absl::Duration asked = scene_.now();
  const absl::StatusOr<LockGuard> guard = Connect(endpoints).mutex(name).Lock({.wait = wait});
  if (guard.ok()) judge_.Granted({name, node_.name(), guard->token(), asked, [] { return false; }});
  return guard.status();
}

bool Operator::AnyLeaderGrants() {
  const std::vector<Server*> leaders = site_.Leaders();
  return std::any_of(leaders.begin(), leaders.end(), [this](Server* leader) {
    return TakeLock(leader->address(), absl::Milliseconds(500)).ok();
  });
}

void Operator::CheckNewClient() {
  if (!AnyLeaderGrants()) return;
  std::set<ClusterId> clusters;
  for (Server* server : site_.Servers()) {
    if (server->running() && !server->cluster().empty()) clusters.insert(server->cluster());
  }
  scene_.Mark(clusters.size() > 1 ? "new client among several clusters" : "new client");
  // The client may choose a second cluster, which still waits for earlier holders.
  const absl::Status status = TakeLock(scene_.endpoints, 2 * kTtlMax);
  if (status.ok() || !AnyLeaderGrants()) return;
  scene_.Violate("new-client", "a cluster serves, but " + status.ToString(), scene_.now());
}

bool Operator::Whole() {
  const std::vector<Server*> leaders = site_.Leaders(), servers = site_.Servers();
  return leaders.size() == 1 && std::all_of(servers.begin(), servers.end(), [&](Server* server) {
           const std::string role = RoleOf(leaders[0]->status(), server->name());
           return server->answers() && server->cluster() == leaders[0]->cluster() &&
                  RoleOf(server->status(), server->name()) == role &&
                  (role == "leader" || role == "follower");
         });
}

// One step of docs/operate/recovering.md. All members were started some time ago.
void Operator::RepairOnce() {
  const std::vector<Server*> leaders = site_.Leaders();
  std::vector<Server*> with_data = site_.Servers();
  std::erase_if(with_data, [](Server* server) { return server->cluster().empty(); });
  if (with_data.empty()) return;
  Server* const kept = leaders.empty() ? with_data[0] : leaders[0];
  const ClusterId cluster = kept->cluster();
  bool emptied = false;
  for (Server* server : with_data) {
    if (server->cluster() == cluster) continue;
    scene_.Mark("other cluster's member emptied", server->name());
    server->Wipe();
    emptied = true;
  }
  if (emptied) return;
  for (Server* server : leaders.empty() ? with_data : site_.Servers()) {
    if (leaders.empty()) {
      const absl::Status status =
          Connect(server->address())
              .RecoverMember(server->name(), {.timeout = 2 * kCommandTimeout})
              .status();
      Note("recover in a repair", status);
      if (status.ok()) return;
      // The data of a removed member is not usable.
      if (SaysItWasRemoved(server->status())) server->Wipe();
    } else if (RoleOf(kept->status(), server->name()).empty()) {
      server->wait_if_removed = true;
      server->Start();
      Note("add", Connect(kept->address())
                      .AddMember(server->name(), server->address(), kCommandTimeout)
                      .status());
    }
  }
}

void Operator::Repair() {
  for (int steps = 0;; ++steps) {
    ObeyLastWords();
    for (Server* server : site_.Servers()) server->Start();
    if (site_.Await([this] { return Whole(); }, absl::Seconds(9))) break;
    if (steps < 6) {
      RepairOnce();
      continue;
    }
    std::string text = "the manual does not lead to one cluster";
    for (Server* server : site_.Servers())
      absl::StrAppend(&text, "\n  ", server->name(), ": ", server->status().message);
    return scene_.Violate("repair", text, scene_.now());
  }
  if (const absl::Status status = TakeLock(scene_.endpoints, 2 * kTtlMax); !status.ok())
    return scene_.Violate("repair", "one cluster is left, but " + status.ToString(), scene_.now());
  scene_.Say("one cluster serves");
  const std::vector<Server*> servers = site_.Servers();
  for (Server* server : servers) {
    // One of two would need another recovery.
    if (servers.size() > 2 && Whole()) server->ReturnToMemory();
  }
}

}  // namespace tenure::sim::succession
