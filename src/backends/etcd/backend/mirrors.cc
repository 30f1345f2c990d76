#include "backends/etcd/backend/mirrors.h"

#include <optional>
#include <utility>
#include <vector>

#include "backends/etcd/rpc/signal.h"
#include "backends/etcd/rpc/watcher.h"
#include "backends/etcd/rules/room.h"
#include "backends/etcd/schema/txn.h"
#include "base/require.h"

namespace tenure::etcd {
namespace {

// A copy is read again this often, in case its watch has missed an event. An unused one is dropped.
constexpr absl::Duration kRefreshEvery = absl::Seconds(5);

}  // namespace

class Mirrors::Mirror {
 public:
  // Watches first and reads then, because etcd serves a watch from a past revision only every
  // 100 ms (syncWatchersLoop in mvcc/watchable_store.go).
  Mirror(Context& context, const Name& name)
      : context_(context),
        keys_(context.keys.Of(name)),
        watch_(context.watcher,
               {.keys = keys_.all(),
                .on_start = [this] { Refresh(); },
                .on_events = [this](std::vector<Event>& events) { OnEvents(events); }}) {
    tasks_.Spawn(Load());
  }
  ~Mirror() { Require(subscribers.empty(), "no subscription outlives its mirror"); }

  const std::optional<Queue>& queue() const { return queue_; }
  void Refresh() { due_.Set(); }

  void WakeThoseWhoCanGetOn() const {
    if (!queue_.has_value() || subscribers.empty()) return;
    if (queue_->record().has_value() && queue_->record()->done) {
      for (const auto& [id, wake] : subscribers) wake();
      return;
    }
    if (queue_->IsDelayed() && queue_->delay()->lease == 0) subscribers.begin()->second();
    for (const auto& [id, hold] : queue_->holders()) Wake(id);
    for (const auto& [id, chosen] : queue_->chosen()) Wake(id);
    for (const Claim* waiter : AdmittedWaiters(*queue_)) Wake(waiter->id);
  }

  std::map<ClaimId, std::function<void()>> subscribers;

 private:
  void Wake(const ClaimId& id) const {
    if (const auto subscriber = subscribers.find(id); subscriber != subscribers.end())
      subscriber->second();
  }

  void OnEvents(const std::vector<Event>& events) {
    if (during_read_.has_value())
      during_read_->insert(during_read_->end(), events.begin(), events.end());
    if (!queue_.has_value()) return;
    Apply(events);
    WakeThoseWhoCanGetOn();
  }

  void Apply(const std::vector<Event>& events) {
    for (const Event& event : events) {
      if (event.kv.mod_revision <= read_at_) continue;
      event.deleted ? queue_->Erase(event.kv.key) : queue_->Set(event.kv);
    }
  }

  Task<> Load() {
    const Txn read{.success = {Read(keys_.all())}};
    while (true) {
      co_await due_.Next();
      during_read_.emplace();
      RetryState retry;
      const absl::StatusOr<TxnResponse> response = co_await context_.client.Run(read, retry);
      const std::vector<Event> events = *std::exchange(during_read_, std::nullopt);
      if (!response.ok()) continue;
      queue_.emplace(keys_).SetAll(response->responses[0].range.kvs);
      read_at_ = response->header.revision;
      Apply(events);
      WakeThoseWhoCanGetOn();
      for (const auto& [id, wake] : subscribers) {
        if (queue_->FindWaiter(id) == nullptr) wake();
      }
    }
  }

  Context& context_;
  const NameKeys keys_;
  std::optional<Queue> queue_;
  EtcdRevision read_at_ = 0;
  std::optional<std::vector<Event>> during_read_;
  Signal due_{context_.loop};
  const Watcher::Watch watch_;
  Tasks tasks_;
};

Mirrors::Subscription::Subscription(Mirrors& mirrors, const Name& name, ClaimId id,
                                    std::function<void()> wake)
    : mirror_(mirrors.Open(name)), id_(std::move(id)) {
  mirror_.subscribers[id_] = std::move(wake);
  mirror_.WakeThoseWhoCanGetOn();
}

Mirrors::Subscription::~Subscription() { mirror_.subscribers.erase(id_); }

Mirrors::Mirrors(Context& context) : context_(context) {}
Mirrors::~Mirrors() = default;

const Queue* Mirrors::Find(const Name& name) const {
  const auto place = mirrors_.find(name);
  return place == mirrors_.end() || !place->second->queue().has_value() ? nullptr
                                                                        : &*place->second->queue();
}

Mirrors::Mirror& Mirrors::Open(const Name& name) {
  std::unique_ptr<Mirror>& mirror = mirrors_[name];
  if (mirror == nullptr) mirror = std::make_unique<Mirror>(context_, name);
  if (tasks_.empty()) tasks_.Spawn(Maintain());
  return *mirror;
}

Task<> Mirrors::Maintain() {
  while (!mirrors_.empty()) {
    co_await Sleep(context_.loop, kRefreshEvery);
    std::erase_if(mirrors_, [](const auto& entry) { return entry.second->subscribers.empty(); });
    for (const auto& entry : mirrors_) entry.second->Refresh();
  }
}

}  // namespace tenure::etcd
