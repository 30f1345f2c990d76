// One client's program, as the simulator runs it.
#ifndef TENURE_TESTS_SIM_PROCESS_H_
#define TENURE_TESTS_SIM_PROCESS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "backends/remote/remote_backend.h"
#include "tenure/idempotency.h"
#include "testing/virtual_link.h"
#include "tests/sim/clients.h"
#include "tests/sim/distant_link.h"
#include "tests/sim/observed_backend.h"
#include "tests/sim/others.h"

namespace tenure::sim {

// Wraps a process's loop. After Die, it collects posted work, which Drain runs. That lets a killed
// client break the reference cycles between its pending calls, sessions and backend, and so leak no
// memory.
class MortalLoop final : public Loop {
 public:
  explicit MortalLoop(Loop& under) : under_(under) {}
  Instant Now() override { return under_.Now(); }
  TimerHandle At(Instant when, absl::AnyInvocable<void() &&> wake) override {
    return under_.At(when, std::move(wake));
  }
  void Post(absl::AnyInvocable<void() &&> work) override {
    if (!dead_) return under_.Post(std::move(work));
    left_.push_back(std::move(work));
  }
  void Defer(absl::AnyInvocable<void() &&> work) override {
    if (!dead_) return under_.Defer(std::move(work));
    left_.push_back(std::move(work));
  }
  bool OnLoop() const override { return draining_ || under_.OnLoop(); }

  void Die() { dead_ = true; }
  void Drain() {
    draining_ = true;
    while (!left_.empty()) {
      for (auto& work : std::exchange(left_, {})) std::move(work)();
    }
    draining_ = false;
  }

 private:
  Loop& under_;
  bool dead_ = false;
  bool draining_ = false;
  std::vector<absl::AnyInvocable<void() &&>> left_;
};

// One process of a client. It runs on its machine's loop, and ends with that loop.
class Process {
 public:
  Process(Clients& all, int number)
      : all_(all),
        scene_(all.scene_),
        number_(number),
        machine_(*all.slots_[number].machine),
        alive_(std::make_shared<bool>(true)),
        loop_(std::make_shared<MortalLoop>(machine_.loop())) {
    backends::RemoteBackendOptions options;
    options.endpoints = all.members_.endpoints();
    options.linger = absl::ZeroDuration();
    options.seed = 1 + scene_.world.RandomBelow(1u << 30);
    auto backend =
        backends::NewRemoteBackend(loop_,
                                   DistantLinks(*loop_, all.slots_[number].set_up,
                                                testing::VirtualLinks(scene_.world, machine_)),
                                   options);
    if (number < scene_.plan.clients_with_member) {
      const int member = number % all.members_.size();
      backends::UseShortcut(*backend, all.members_.shortcut(member));
      backend = std::make_shared<ObservedBackend>(scene_, all.members_, member, std::move(backend));
    }
    // The default label has the process id, which would differ between two runs of a seed.
    coordinator_ =
        Coordinator(std::move(backend), {.session = {.label = absl::StrCat("c", number_)},
                                         .seed = 1 + scene_.world.RandomBelow(1ull << 62)});
    sessions_.resize(static_cast<std::size_t>(scene_.plan.sessions));
    others_ = std::make_unique<Others>(scene_, machine_, number_, all_.history_, all_.last_id_,
                                       [this] { return all_.Shares(); });
    // The first action runs later, on the process's own loop.
    Rearm();
  }
  // Called after the machine was killed, or at the end of the run. No callback runs afterwards.
  ~Process() {
    *alive_ = false;
    for (auto& [id, held] : holds_)
      all_.history_.MayEnd(held.hold.lock, held.hold.token, LastValid(held));
    others_->Die();
    for (Slot& slot : sessions_) scene_.sessions.erase(slot.session.id());
    if (extra_.id() != 0) scene_.sessions.erase(extra_.id());
    loop_->Die();
    coordinator_.backend()->Shutdown();
    loop_->Drain();
    // Closes the sessions explicitly. A pending call keeps its session alive, and its timeout can
    // no longer fire.
    for (Slot& slot : sessions_) slot.session.Close(absl::ZeroDuration(), [](absl::Status) {});
    extra_.Close(absl::ZeroDuration(), [](absl::Status) {});
    holds_.clear();
    attempts_.clear();
    waits_.clear();
    sessions_.clear();
    extra_ = Session();
    coordinator_ = Coordinator();
    loop_->Drain();
  }

  void Quiesce();
  void ReleaseKept();
  bool Idle() const {
    if (!waits_.empty() || !holds_.empty() || unlocking_ > 0) return false;
    if (!attempts_.empty() || finishing_ > 0) return false;
    return others_->Idle();
  }
  bool progressed() const { return progressed_; }
  void ResetProgress() { progressed_ = false; }
  std::string Describe() const;

  void RecordDeadlines();
  void AcquireAndKeep(const std::string& lock, absl::Duration ttl,
                      absl::AnyInvocable<void(Revision)> done);
  void SendVersionedCommand(std::uint32_t machine_version,
                            absl::AnyInvocable<void(std::optional<bool> taken)> done);
  void List(absl::AnyInvocable<void(absl::StatusOr<LockList>)> done);
  void Resume() { others_->Resume(); }
  void AddShares(std::vector<const Share*>* shares) const {
    others_->AddShares(shares);
    for (const auto& [id, working] : attempts_) {
      if (!working.share.name.empty()) shares->push_back(&working.share);
    }
  }
  void AddHolds(std::vector<const Hold*>* holds) const {
    for (const auto& [id, held] : holds_) holds->push_back(&held.hold);
  }

 private:
  struct Slot {
    Session session;
    bool opening = false;
    absl::Duration seen_left;  // time left until the client's deadline, at `seen_at`
    Instant seen_at;
  };
  struct Wait {
    std::stop_source stop;
    TimerHandle cancel_timer;
  };
  struct Held {
    Hold hold;
    TimerHandle timer;          // fires when the lock is to be released
    TimerHandle write_timer;    // fires for the next write to the protected resource
    bool keep = false;          // hold the lock for long, without a release timer
    absl::Duration last_valid;  // when the guard was last seen valid
  };

  struct Working {
    Attempt attempt;
    Share share;  // the attempt's lock; the invariants skip it if its name is empty
    TimerHandle timer;
    int point = 0;
  };

  // The last state of a shared value that this process has read or written.
  struct SeenValue {
    std::string name;
    std::int64_t number = 0;
    Revision revision = 0;
  };

  // Wraps a callback, so that it is skipped once the process is gone.
  template <typename F>
  auto IfAlive(F work) {
    return [alive = alive_, work = std::move(work)](auto&&... args) mutable {
      if (*alive) work(std::forward<decltype(args)>(args)...);
    };
  }
  absl::Duration now() const { return scene_.world.now(); }
  absl::Duration Random(absl::Duration min, absl::Duration max) {
    return scene_.world.RandomDuration(min, max);
  }
  bool Chance(double p) { return scene_.world.Chance(p); }
  TimerHandle In(absl::Duration delay, absl::AnyInvocable<void()> work) {
    return machine_.loop().At(machine_.loop().Now() + delay, IfAlive(std::move(work)));
  }

  // The last time at which the guard was seen valid, and so the earliest at which the cluster may
  // have ended the grant. With Plan::wild_clocks, Valid() proves nothing, so this stays the time of
  // the request.
  absl::Duration LastValid(Held& held) {
    if (!scene_.plan.wild_clocks && held.hold.guard.Valid()) held.last_valid = now();
    return held.last_valid;
  }
  void Rearm();
  void Act();
  void Open(Slot& slot);
  void OnSession(Slot& slot, Session session);
  void RecordDeadline(Slot& slot);
  void OnExpired(SessionId session);
  void OnSessionEnded(SessionId session, bool report_loss);
  void LockOne(Slot& slot);
  void RequestLock(const Session& session, const std::string& lock, LockOptions options, bool keep,
                   absl::AnyInvocable<void(Revision)> done);
  void OnGuard(LockGuard guard, SessionId session, checker::LockHistory::Id asked, bool keep,
               bool pinned);
  void BeginOne(Slot& slot);
  void OnBegun(Begun begun, Share share, absl::Duration asked);
  void WorkOn(std::uint64_t id);
  void FinishAttempt(std::uint64_t id);
  void GuardedWrite(std::uint64_t id);
  void Release(std::uint64_t id);
  void Drop(std::uint64_t id);
  void UseValue(Slot& slot);
  void WriteValue(const SharedValue& value);
  std::optional<tenure::Hold> RandomHold();
  void Inspect();
  void Transfer();
  std::string RandomLock() {
    return absl::StrCat("lock-",
                        scene_.world.RandomBelow(static_cast<std::uint64_t>(scene_.plan.locks)));
  }

  Clients& all_;
  Scene& scene_;
  const int number_;
  testing::VirtualNode& machine_;
  const std::shared_ptr<bool> alive_;
  const std::shared_ptr<MortalLoop> loop_;
  Coordinator coordinator_;
  std::vector<Slot> sessions_;
  Session extra_;  // the session of AcquireAndKeep
  std::unique_ptr<Others> others_;
  std::map<std::uint64_t, Wait> waits_;
  std::map<std::uint64_t, Held> holds_;
  std::map<std::uint64_t, Working> attempts_;
  SeenValue seen_value_;
  int finishing_ = 0;
  int unlocking_ = 0;
  bool progressed_ = false;
  TimerHandle next_;
};

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_PROCESS_H_
