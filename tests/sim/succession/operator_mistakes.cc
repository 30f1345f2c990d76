// The operator's mistakes with disks, and the operator's obedience to the members' messages.
#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tenure/idempotency.h"
#include "tests/sim/succession/operator.h"

namespace tenure::sim::succession {

bool Operator::WholeWithDisks() {
  return !scene_.violated() && std::ranges::all_of(site_.Servers(), &Server::has_disk) && Whole();
}

absl::StatusOr<std::string> Operator::Pay(const std::string& key, const std::string& receipt) {
  return Connect(scene_.endpoints)
      .idempotency("")
      .Execute(key, "", [&](Attempt&) -> absl::StatusOr<std::string> { return receipt; },
               {.wait = 2 * kTtlMax});
}

std::string Operator::StoreOutcome() {
  const std::string key = absl::StrCat("payment", ++locks_);
  return Pay(key, "first").ok() ? key : "";
}

void Operator::DemandOutcome(const std::string& key) {
  if (key.empty() || scene_.violated()) return;
  scene_.Mark("outcome demanded");
  const absl::StatusOr<std::string> outcome = Pay(key, "second");
  if (outcome.ok() && *outcome == "first") return;
  scene_.Violate("outcomes",
                 absl::StrCat(key, " gives ", outcome.value_or(outcome.status().ToString())),
                 scene_.now());
}

void Operator::ObeyLastWords() {
  for (Server* server : site_.Servers()) {
    const auto says = [server](const char* words) {
      return absl::StrContains(server->last_words(), words);
    };
    if (says("without its data") || (says("shows a leader, move") && !site_.Leaders().empty())) {
      scene_.Mark("data moved aside as advised", server->name());
      server->Wipe();
    }
  }
}

void Operator::MissMounts() {
  if (!WholeWithDisks()) return;
  const std::vector<Server*> servers = site_.Servers();
  const ClusterId old = servers[0]->cluster();
  if (servers.size() > 2) servers.back()->Stop(/*gracefully=*/false);  // it misses the outcome
  const std::string key = StoreOutcome();
  std::vector<Server*> bare = servers;
  bare.resize(1 + scene_.world.RandomBelow(servers.size()));
  scene_.Mark(bare == servers ? "all volumes missed" : "volumes missed");
  for (Server* server : bare) server->Unmount();
  StartAll(/*sloppy=*/false, /*assert_new=*/false);
  site_.Pass(scene_.Seconds(0, scene_.Chance(0.5) ? 3 : 25));
  for (Server* server : bare) {
    judge_.excuses.VolumesReturn(server->cluster(), old);
    server->Mount();
  }
  StartAll(/*sloppy=*/false, /*assert_new=*/false);
  site_.Pass(absl::Seconds(4));
  Repair();
  DemandOutcome(key);
}

// `--lost` is wrong here, but gets no excuse: the others reach the recovered member when they
// return.
void Operator::RecoverLaggard() {
  std::vector<Server*> others = site_.Servers();
  if (others.size() < 3 || !WholeWithDisks()) return;
  Server* const laggard = others.back();
  others.pop_back();
  scene_.Mark("laggard recovered", laggard->name());
  laggard->Stop(/*gracefully=*/false);
  std::string key = StoreOutcome();
  site_.Pass(absl::Seconds(0.5));
  RecoverOptions options = {.timeout = kTtlMax};
  for (Server* server : others) {
    server->Stop(/*gracefully=*/false);
    options.lost.push_back(server->name());
  }
  laggard->Start();
  Note("recover", Connect(laggard->address()).RecoverMember(laggard->name(), options).status());
  site_.Pass(scene_.Seconds(0, 12));
  StartAll(/*sloppy=*/false, /*assert_new=*/false);
  site_.Pass(absl::Seconds(3));
  if (scene_.Chance(0.5)) {  // they must remember the recovery
    site_.Cut({laggard}, absl::Seconds(4));
    for (Server* server : others) server->Stop(/*gracefully=*/false);
    for (Server* server : others) server->Start();
    site_.Pass(absl::Seconds(6));
  }
  const std::string advice = others[0]->status().message;
  const auto advised = std::ranges::find_if(others, [&](Server* server) {
    return absl::StrContains(advice, absl::StrCat("`tenure member recover ", server->name(), "`"));
  });
  if (advised != others.end() && scene_.Chance(0.5)) {
    scene_.Mark("old data kept as advised");
    laggard->Wipe();
    laggard->Start();
    site_.Pass(absl::Seconds(2));
    const absl::Status recovered = Connect((*advised)->address())
                                       .RecoverMember((*advised)->name(), {.timeout = kTtlMax})
                                       .status();
    if (!recovered.ok()) return scene_.Violate("repair", recovered.ToString(), scene_.now());
  } else {
    key = StoreOutcome();
  }
  Repair();
  DemandOutcome(key);
}

}  // namespace tenure::sim::succession
