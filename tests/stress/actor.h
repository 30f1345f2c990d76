// The context of an action: random choices, a client, and the checks of its round.
#ifndef TENURE_TESTS_STRESS_ACTOR_H_
#define TENURE_TESTS_STRESS_ACTOR_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "raft/prng.h"
#include "tests/stress/round.h"

namespace tenure::stress {

enum class Form : std::uint8_t { kBlocking, kCallback, kCoroutine };
inline constexpr const char* kFormNames[] = {"in blocking form", "in callback form",
                                             "in coroutine form"};

// How long a call waits, and what cancels it.
struct WaitLimits {
  absl::Duration wait;
  std::stop_token cancel;
};

// The context of one action. Not thread-safe: it belongs to one thread or one callback at a time.
class Actor {
 public:
  Actor(std::shared_ptr<Round> round, std::uint64_t seed, bool may_block);

  // An actor for the action `name`, with random numbers of its own and the same client.
  Actor Fork(std::string name);
  // Like Fork, but for a callback, so the new actor must not block. It keeps the client only
  // sometimes. In that case the callback owns a handle of the client, and may destroy the last one.
  Actor ForCallback();

  Round& round() const { return *round_; }
  const std::string& name() const { return name_; }
  bool may_block() const { return may_block_; }
  // Whether its next call blocks, takes a callback, or is awaited.
  Form form() const { return form_; }
  void BlockOnly();
  // Says how the call was made, for the report of a violation.
  std::string Detail() const;

  bool has_client() const { return client_ != nullptr; }
  const Client& client() const { return *client_; }
  void set_client(std::shared_ptr<const Client> client);
  // Returns `use(session)`, or `use(coordinator)` if the client has no session of its own.
  template <typename Use>
  auto From(Use use) const {
    return client_->session.id() != 0 ? use(client_->session) : use(client_->coordinator);
  }

  std::uint64_t Random();
  std::uint64_t Below(std::uint64_t limit) { return Random() % limit; }
  bool OneIn(std::uint64_t cases) { return Below(cases) == 0; }
  template <typename T>
  T OneOf(std::initializer_list<T> values) {
    return values.begin()[Below(values.size())];
  }
  // Returns `name` with this round's prefix, or with the client's own prefix if the client has its
  // own backend. So the checks never confuse locks of different rounds or backends.
  std::string Name(const std::string& name) const;
  // A rarely contended name that begins with `stem`.
  std::string QuietName(const std::string& stem);
  // Returns one of `count` contended names that begin with `stem`. One time in three, returns a
  // QuietName instead.
  std::string Name(const std::string& stem, int count);
  // A random duration, up to the time that `commands` commands take.
  absl::Duration Within(int commands);
  // A random timeout: mostly ample, sometimes negative, zero, short or infinite.
  absl::Duration Timeout();
  // A random wait and its stop token. The wait is sure to end by the end of the round.
  WaitLimits Wait();
  // A stop token that fires at a random time.
  std::stop_token Cancel();

  void Succeeded() const { round_->stage.verdict.Succeeded(name_); }
  void Expect(bool holds, const std::string& rule) const;

  // Runs `task` soon, on another thread or inside some callback.
  void Later(std::function<void()> task);
  // Destroys `handle` at once or after a short delay. If `name` is a QuietName, the delay can be up
  // to 2 s, which is longer than a lease.
  void Keep(std::shared_ptr<void> handle, const std::string& name = "");
  // Like Keep, but other actions can find the handle on `shelf` meanwhile.
  template <typename Handle>
  void Shelve(Shelf<Held<Handle>>& shelf, std::shared_ptr<Held<Handle>> held) {
    shelf.Put(held);
    const std::string name = held->name;
    Keep(std::move(held), name);
  }
  // A random handle from `shelf`, mostly a Valid() one. May be null.
  template <typename Handle>
  std::shared_ptr<Held<Handle>> Pick(Shelf<Held<Handle>>& shelf) {
    while (true) {
      auto held = shelf.Pick(Random());
      if (held == nullptr || held->handle.Valid() || OneIn(4)) return held;
    }
  }
  // Call this inside a callback, to test re-entry into the library. Sometimes runs a pending
  // cancellation or destructor, or a whole action.
  void Interfere();

  // Wraps a handle that was just granted, and calls Interfere when the grant is lost.
  template <typename Handle>
  std::shared_ptr<Held<Handle>> Hold(Handle handle, const std::string& name) {
    auto held = std::make_shared<Held<Handle>>();
    held->handle = std::move(handle);
    held->name = name;
    if constexpr (requires { held->handle.term(); }) {
      held->token = held->handle.term();
    } else {
      held->token = held->handle.token();
    }
    OnLost(held->handle.lost(), [weak = std::weak_ptr(held)] {
      const auto lost = weak.lock();
      return lost != nullptr && lost->handle.Valid();
    });
    return held;
  }
  // Registers `held` with the Holders check. Fills in the claim's token and `valid`.
  template <typename Handle>
  void Follow(const std::shared_ptr<Held<Handle>>& held, Claim claim) {
    claim.token = held->token;
    claim.valid = [handle = &held->handle] { return handle->Valid(); };
    const Claim& kept = held->claims.emplace_back(std::move(claim));
    round_->holders.Follow(std::shared_ptr<const Claim>(held, &kept));
    round_->holders.Granted(kept);
  }
  // When `lost` fires, checks that `valid` is false, and calls Interfere.
  void OnLost(const std::stop_token& lost, std::function<bool()> valid);

 private:
  std::shared_ptr<Round> round_;
  std::shared_ptr<const Client> client_;
  std::string name_;
  std::string own_names_;
  std::string detail_;
  raft::Prng random_;
  bool may_block_;
  bool blocks_only_ = false;
  Form form_;
  bool callback_keeps_client_;
};

}  // namespace tenure::stress

#endif  // TENURE_TESTS_STRESS_ACTOR_H_
