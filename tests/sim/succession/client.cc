#include "tests/sim/succession/client.h"

#include <utility>

namespace tenure::sim::succession {

Client::Client(Scene& scene, Judge& judge, testing::VirtualNode& node)
    : scene_(scene), judge_(judge), node_(node) {
  node.Restart();
  const SessionOptions session = {.ttl = scene.world.RandomDuration(absl::Seconds(2), kTtlMax),
                                  .label = node.name()};
  coordinator_ = *node.Open("tenure://" + scene.endpoints, {.session = session});
  const std::string who = node.name() + "'s observer of the ";
  watchers_.emplace_back(scene, who + "lock", "locks/a", coordinator_.mutex("locks/a").Observe());
  watchers_.emplace_back(scene, who + "election", "chief",
                         coordinator_.election("chief").Observe());
  watchers_.emplace_back(scene, who + "prefix", "", coordinator_.ObservePrefix("locks/"));
  WorkGroup(coordinator_, "work")
      .Run(
          {.partitions = 3, .session = session, .cancel = leave_.get_token()},
          [this](Partition partition) {
            const std::string name = absl::StrCat("partition ", partition.number());
            const Revision token = partition.token();
            partitions_.push_back(Hold(std::move(partition), name, token, absl::ZeroDuration()));
          },
          [this](const absl::Status& why) {
            if (node_.alive())
              scene_.Violate("repair", node_.name() + " left its group: " + why.ToString(),
                             scene_.now());
          });
  Step();
}

Client::~Client() {
  node_.Kill();
  leave_.request_stop();
}

std::string Client::Mistake() const {
  for (const Watcher& watcher : watchers_) {
    if (std::string mistake = watcher.Mistake(judge_); !mistake.empty()) return mistake;
  }
  return "";
}

void Client::Step() {
  const absl::Duration asked = scene_.now();
  if (Wants(lock_)) {
    const std::string name = scene_.Chance(0.8) ? "locks/a" : "locks/b";
    coordinator_.mutex(name).Lock({}, [this, name, asked](absl::StatusOr<LockGuard> guard) {
      lock_.asking = false;
      if (!guard.ok()) return;
      const Revision token = guard->token();
      lock_.guard = Hold(*std::move(guard), name, token, asked);
    });
  }
  if (Wants(election_)) {
    coordinator_.election("chief").Campaign({}, [this, asked](absl::StatusOr<Leadership> won) {
      election_.asking = false;
      if (!won.ok()) return;
      const Revision term = won->term();
      election_.guard = Hold(*std::move(won), "chief", term, asked);
    });
  }
  std::erase_if(partitions_, [](const auto& held) { return held->stop().stop_requested(); });
  for (Watcher& watcher : watchers_) watcher.Ask();
  timer_ = node_.loop().At(node_.loop().Now() + scene_.Seconds(0.1, 0.5), [this] { Step(); });
}

template <typename Guard>
bool Client::Wants(Claim<Guard>& claim) {
  if (claim.guard == nullptr) return !std::exchange(claim.asking, true);
  if (!claim.guard->Valid() || (!scene_.still && scene_.Chance(0.12))) claim.guard = nullptr;
  return false;
}

template <typename Guard>
std::shared_ptr<Guard> Client::Hold(Guard guard, std::string name, Revision token,
                                    absl::Duration asked) {
  auto held = std::make_shared<Guard>(std::move(guard));
  judge_.Granted({std::move(name), node_.name(), token, asked, [weak = std::weak_ptr(held)] {
                    const std::shared_ptr<Guard> alive = weak.lock();
                    return alive != nullptr && alive->Valid();
                  }});
  return held;
}

}  // namespace tenure::sim::succession
