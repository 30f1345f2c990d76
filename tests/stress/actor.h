// What an action works with: random choices, a client, and the checks of its round.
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
#include "tests/stress/round.h"

namespace tenure::stress {

enum class Form : std::uint8_t { kBlocking, kCallback, kCoroutine };
inline constexpr const char* kFormNames[] = {"in blocking form", "in callback form",
                                             "in coroutine form"};

// How long a call waits, and what cancels it.
struct Patience {
  absl::Duration wait;
  std::stop_token cancel;
};

// Belongs to one thread or one callback at a time.
class Actor {
 public:
  Actor(std::shared_ptr<Round> round, std::uint64_t seed, bool may_block);

  // An actor for the action `name`, with random numbers of its own and the same client.
  Actor Fork(std::string name);
  // The same for a callback. It must not block. Only sometimes it has the client, so that the
  // callback owns a handle, perhaps the last one.
  Actor ForCallback();

  Round& round() const { return *round_; }
  const std::string& name() const { return name_; }
  bool may_block() const { return may_block_; }
  // The form that its next call takes.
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
  // `name` within this round and backend.
  std::string Name(const std::string& name) const;
  // A name that begins with `stem`, and that few ask for.
  std::string QuietName(const std::string& stem);
  // Mostly one of `count` names that begin with `stem`. Otherwise a quiet one.
  std::string Name(const std::string& stem, int count);
  // A random time up to that of so many commands.
  absl::Duration Within(int commands);
  // Mostly ample. Sometimes negative, zero, short or infinite.
  absl::Duration Timeout();
  // The same for a wait. The wait ends by the end of the round.
  Patience Wait();
  // A token that fires at some moment.
  std::stop_token Cancel();

  void Succeeded() const { round_->stage.verdict.Succeeded(name_); }
  void Expect(bool holds, const std::string& rule) const;

  // Runs `task` soon, on another thread or inside some callback.
  void Later(std::function<void()> task);
  // Destroys `handle` at once or soon. If `name` is a quiet one, it may take longer than a lease.
  void Keep(std::shared_ptr<void> handle, const std::string& name = "");
  // The same, and other actions find it meanwhile.
  template <typename Handle>
  void Shelve(Shelf<Held<Handle>>& shelf, std::shared_ptr<Held<Handle>> held) {
    shelf.Put(held);
    const std::string name = held->name;
    Keep(std::move(held), name);
  }
  // Mostly a handle that is Valid(). May be null.
  template <typename Handle>
  std::shared_ptr<Held<Handle>> Pick(Shelf<Held<Handle>>& shelf) {
    while (true) {
      auto held = shelf.Pick(Random());
      if (held == nullptr || held->handle.Valid() || OneIn(4)) return held;
    }
  }
  // What callbacks do: nothing, cancel, drop, or a whole action.
  void Meddle();

  // Wraps a handle that was just granted, and meddles when it is lost.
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
  // Tells the check of holders what `held` holds. Fills in the claim's token and `valid`.
  template <typename Handle>
  void Follow(const std::shared_ptr<Held<Handle>>& held, Claim claim) {
    claim.token = held->token;
    claim.valid = [handle = &held->handle] { return handle->Valid(); };
    const Claim& kept = held->claims.emplace_back(std::move(claim));
    round_->holders.Follow(std::shared_ptr<const Claim>(held, &kept));
    round_->holders.Granted(kept);
  }
  // When `lost` fires, checks that `valid` is false, and meddles.
  void OnLost(const std::stop_token& lost, std::function<bool()> valid);

 private:
  std::shared_ptr<Round> round_;
  std::shared_ptr<const Client> client_;
  std::string name_;
  std::string own_names_;
  std::string detail_;
  std::uint64_t random_;
  bool may_block_;
  bool blocks_only_ = false;
  Form form_;
  bool callback_keeps_client_;
};

}  // namespace tenure::stress

#endif  // TENURE_TESTS_STRESS_ACTOR_H_
