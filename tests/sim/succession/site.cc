#include "tests/sim/succession/site.h"

#include <algorithm>
#include <string>
#include <utility>

namespace tenure::sim::succession {

Site::Site(Scene& scene, Judge& judge) : scene_(scene), judge_(judge) {
  const int size = scene.OneOf<int>({1, 2, 3, 3, 3, 3, 4, 5});
  const double disks = scene.OneOf<double>({0, 0, 0.5, 1, 1});
  const bool wait_if_removed = scene.Chance(0.5);
  for (int i = 1; i <= size; ++i) {
    Server& server = servers_.emplace_back(scene, judge, absl::StrCat("n", i), scene.Chance(disks));
    server.wait_if_removed = wait_if_removed;
    absl::StrAppend(&scene.list, i > 1 ? "," : "", server.name(), "=", server.address());
    absl::StrAppend(&scene.endpoints, i > 1 ? "," : "", server.address());
  }
  for (const char* name : {"c1", "c2", "c3"})
    clients_.push_back(std::make_unique<Client>(scene, judge, scene.world.AddNode(name)));
  Sample();
}

std::vector<Server*> Site::Servers() {
  std::vector<Server*> all;
  for (Server& server : servers_) {
    all.push_back(&server);
    std::swap(all.back(), all[scene_.world.RandomBelow(all.size())]);
  }
  return all;
}

std::vector<Server*> Site::Leaders() {
  std::vector<Server*> leaders = Servers();
  std::erase_if(leaders, [](Server* server) { return server->Leads() == 0; });
  return leaders;
}

bool Site::MayHaveHolder() {
  return judge_.AnyHolder() || std::any_of(clients_.begin(), clients_.end(),
                                           [](auto& client) { return client->node().paused(); });
}

void Site::Pass(absl::Duration time) {
  Await([] { return false; }, time);
}

bool Site::Await(absl::FunctionRef<bool()> done, absl::Duration limit) {
  const absl::Duration end = scene_.now() + limit;
  while (!done()) {
    if (scene_.now() >= end) return false;
    scene_.world.RunFor(std::min(end - scene_.now(), absl::Milliseconds(200)));
    for (Server& server : servers_) server.Supervise();
  }
  return true;
}

void Site::Disturb(int most) {
  for (auto left = scene_.world.RandomBelow(most + 1); left > 0; --left) {
    Pass(scene_.Seconds(0, 2));
    Fault();
  }
  Pass(scene_.Seconds(0, 2));
}

void Site::Fault() {
  const std::vector<Server*> servers = Servers();
  Server& server = *servers[0];
  const absl::Duration time = scene_.Seconds(0.1, scene_.Chance(0.5) ? 2 : 12);
  const std::uint64_t kind = scene_.world.RandomBelow(6);
  if (kind < 2) {
    if (!server.running()) return;
    server.Stop(/*gracefully=*/kind == 0);
    server.restart_at = scene_.now() + time;
  } else if (kind == 2) {
    if (server.running()) Pause(server.node(), time);
  } else if (kind == 3) {
    Cut({&server, servers[scene_.world.RandomBelow(servers.size())]}, time);
  } else if (kind == 4) {
    Pause(scene_.OneOf(clients_)->node(), time);
  } else {
    RestartClient();
  }
}

void Site::RestartClient() {
  // The first client lives as long as the run.
  std::unique_ptr<Client>& client = clients_[1 + scene_.world.RandomBelow(clients_.size() - 1)];
  testing::VirtualNode& node = client->node();
  scene_.Mark("client restarted", node.name());
  client = nullptr;
  client = std::make_unique<Client>(scene_, judge_, node);
}

void Site::Pause(testing::VirtualNode& node, absl::Duration time) {
  scene_.Mark("pause", node.name() + " for " + absl::FormatDuration(time));
  node.Pause();
  scene_.world.After(time, [&node] {
    if (node.alive() && node.paused()) node.Resume();
  });
}

void Site::Cut(const std::set<Server*>& side, absl::Duration time) {
  Mend();
  side_ = side;
  mend_at_ = scene_.now() + time;
  std::string text;
  for (Server& a : servers_) {
    if (side.contains(&a)) absl::StrAppend(&text, a.name(), " ");
    for (Server& b : servers_) {
      if (!Reaches(&a, &b)) scene_.world.network().SetLink(a.address(), b.address(), false);
    }
  }
  for (const auto& client : clients_) {
    if (scene_.Chance(0.4)) continue;
    const bool inside = scene_.Chance(0.5);
    absl::StrAppend(&text, inside ? "with " : "without ", client->node().name(), " ");
    for (Server& server : servers_) {
      if (side.contains(&server) != inside)
        scene_.world.network().SetLinks(client->node().name(), server.address(), false);
    }
  }
  scene_.Mark("cut", text + "for " + absl::FormatDuration(time));
}

void Site::Mend() {
  if (!side_.empty()) scene_.Say("the cut ends");
  side_.clear();
  scene_.world.network().MendAll();
}

void Site::Heal() {
  scene_.Say("all faults end");
  Mend();
  for (Server& server : servers_) {
    if (server.running() && server.node().paused()) server.node().Resume();
    if (server.restart_at != absl::InfiniteDuration()) server.Start();
  }
  for (const auto& client : clients_) {
    if (client->node().paused()) client->node().Resume();
  }
}

void Site::CheckObservers() {
  scene_.still = true;
  std::string mistake;
  const auto right = [&] {
    for (const auto& client : clients_) {
      if (mistake = client->Mistake(); !mistake.empty()) return false;
    }
    if (judge_.Holder("chief") == 0) mistake = "no client leads the election";
    return mistake.empty();
  };
  if (!Await(right, 4 * kTtlMax))
    scene_.Violate("observers", "all is quiet, and " + mistake, scene_.now());
  scene_.still = false;
}

void Site::Sample() {
  const absl::Duration now = scene_.now();
  if (!side_.empty() && now >= mend_at_) Mend();
  const bool poll = ++samples_ % 10 == 0;
  const bool cut = !side_.empty() && side_.size() < servers_.size();
  std::vector<Judge::Lead> leads;
  std::vector<Excuses::Data> data;
  for (Server& server : servers_) {
    if (poll) server.Poll();
    const Term term = server.Leads();
    if (term != 0) leads.push_back({server.name(), server.cluster(), term});
    if (!server.cluster().empty())
      data.push_back({server.cluster(), cut || !server.answers(), term != 0});
  }
  judge_.excuses.Look(now, data);
  judge_.Leading(leads);
  scene_.world.After(absl::Milliseconds(20), [this] { Sample(); });
}

}  // namespace tenure::sim::succession
