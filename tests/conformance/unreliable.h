// Wraps a backend, and loses or delays single requests and answers as a test decides.
#ifndef TENURE_TESTS_CONFORMANCE_UNRELIABLE_H_
#define TENURE_TESTS_CONFORMANCE_UNRELIABLE_H_

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <variant>
#include <vector>

#include "tenure/backend.h"
#include "tenure/coordinator.h"

namespace tenure::conformance {

template <typename T>
bool Is(const Command& command) {
  return std::holds_alternative<T>(command.operation);
}

// Thread-safe.
class Unreliable {
 public:
  enum class Fate {
    kPass,
    kLoseRequest,  // not applied, and the client knows: kUnavailable
    kLoseReply,    // applied, and the client cannot know: kUnknown
    kHoldReply,    // applied; the answer waits for Release()
  };
  // Decides whether a command passes, is lost or has its reply held. Runs under a mutex, once for
  // each send, in the order of the sends.
  using FatePolicy = std::function<Fate(const Command&)>;

  explicit Unreliable(const Coordinator& coordinator);

  // Returns a client whose commands pass through this object.
  Coordinator Connect(CoordinatorOptions options = {});

  void SetPolicy(FatePolicy policy);
  // Applies `fate` to all commands of type T, until another policy is set.
  template <typename T>
  void Lose(Fate fate) {
    SetPolicy([fate](const Command& command) { return Is<T>(command) ? fate : Fate::kPass; });
  }
  // Applies `fate` to the next `count` commands of type T. All other commands pass.
  template <typename T>
  void LoseFirst(int count, Fate fate) {
    SetPolicy([fate, count](const Command& command) mutable {
      return Is<T>(command) && count-- > 0 ? fate : Fate::kPass;
    });
  }
  // From now on, the cluster's events (grants, losses, changes) do not reach the clients of
  // Connect().
  void LoseEvents();

  struct Renewal {
    SessionId session = 0;
    Instant sent;
    bool answered = false;  // the client has received a Reply
  };
  std::vector<Renewal> renewals() const;
  // Waits until `count` more renewals of the session have been answered.
  void AwaitRenewals(SessionId session, int count) const;
  // Blocks until at least one reply is held back (Fate::kHoldReply).
  void AwaitHeld() const;
  // Blocks like AwaitHeld(). Returns the time at which the first renewal through this object was
  // sent.
  Instant AwaitHeldRenewal() const;
  // Delivers the held answers, and returns when the client has them.
  void Release();

 private:
  class FaultyBackend;
  const std::shared_ptr<FaultyBackend> backend_;
};

}  // namespace tenure::conformance

#endif  // TENURE_TESTS_CONFORMANCE_UNRELIABLE_H_
