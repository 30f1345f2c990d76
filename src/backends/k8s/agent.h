// Acts on one Lease for all sessions of a backend: it waits, claims, renews, releases and observes.
#ifndef TENURE_BACKENDS_K8S_AGENT_H_
#define TENURE_BACKENDS_K8S_AGENT_H_

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "backends/k8s/call.h"
#include "backends/k8s/mirror.h"
#include "backends/k8s/session.h"

namespace tenure::k8s {

using SessionRef = std::shared_ptr<ClientSession>;

// A command that may wait: for the Lease, or for a change of it.
struct Wait {
  SessionRef session;
  Sequence sequence = 0;
  CallPtr call;  // after its answer, an event ends the wait
  std::int64_t wait_ns = kWaitForever;
  LockHolder holder = {};              // of a request: whom it makes the holder
  std::optional<Revision> after = {};  // of an Observe
  std::uint64_t tick = 0;              // when it came
  Instant until = Instant::InfiniteFuture();
  TimerHandle deadline = {};
  TimerHandle last_look = {};
};

// The methods only note what is wanted. Advance then does the next thing that is due.
class Agent final : private Mirror::Owner {
 public:
  // `on_news` must call Advance.
  Agent(Context& context, ObjectKind kind, std::string name, std::function<void()> on_news);

  void Add(Wait wait);
  void Describe(CallPtr call, Revision after);
  // Both answer kNotHeld unless the session holds the Lease with `token`.
  void Release(const ClientSession& session, Revision token, CallPtr call);
  void Proclaim(const ClientSession& session, Revision token, std::string value, CallPtr call);
  // False if this agent has no such wait.
  bool Cancel(const ClientSession& session, Sequence sequence, const CallPtr& call);
  // Keeps `closed` until the session's hold is released.
  void Close(const ClientSession& session, const std::shared_ptr<Ending>& closed);

  void Advance();

  // Rule 5: whether the session may count on this Lease from the tick `renewal` on.
  bool AllowsRenewal(const ClientSession& session, std::uint64_t renewal) const;
  bool IsWantedBy(const ClientSession& session) const;
  bool is_unused() const { return waits_.empty() && reads_.empty() && !hold_.has_value(); }
  absl::Status trouble();
  bool knows_a_holder() const { return mirror_.seen().TimeLeft() != absl::InfiniteDuration(); }
  std::size_t waits() const { return waits_.size(); }

 private:
  // From the first write of a claim until the release.
  struct Hold {
    enum class State : std::uint8_t { kClaiming, kGranted, kLeaving };

    SessionRef session;
    Sequence sequence = 0;
    Tenancy tenancy;
    std::uint64_t claimed_version = 0;  // the version that the claim replaces
    std::uint64_t began_tick = 0;
    State state = State::kClaiming;
    bool watches = false;  // from soon after the grant, until the server refuses that for good
    TimerHandle starts_watch = {};
    bool release_sent = false;
    std::uint64_t written_tick = 0;  // of the newest write that was acknowledged
    Instant written_at = {};         // when that write was sent
    std::uint64_t value_tick = 0;    // of the last Proclaim
    std::vector<CallPtr> proclaims = {};
    std::vector<CallPtr> releases = {};
    std::vector<std::shared_ptr<Ending>> until_gone = {};
    TimerHandle gives_up = {};
  };
  struct Read {
    CallPtr call;
    Revision after = 0;
    std::uint64_t tick = 0;
  };

  void OnNews() override { on_news_(); }
  void OnWritten(const Requests::Sent& write) override;
  void OnFailure(const Failure& failure) override;

  bool Holds(const ClientSession& session, Revision token) const;
  std::list<Wait>::iterator Find(const ClientSession& session, Sequence sequence);
  // Removes the wait, and gives up a claim for it.
  Wait Take(std::list<Wait>::iterator wait);
  void Leave();
  // `why` completes the refusal of its open calls: "NAME ...".
  void EndHold(absl::string_view why);
  void FailWaits(const absl::Status& why, absl::FunctionRef<bool(const Wait&)> which);
  bool IsClaimedFor(const Wait& wait) const;

  // The steps of Advance.
  void SettleHold();
  void AnswerReads();
  void AnswerWaits();
  bool AnswerObserver(Wait& wait);
  // Whether each call has got a version that is no older than the call.
  bool IsFreshForAll() const;
  TimeBudget Budget() const;
  // Returns whether a write for the hold was due.
  bool WriteHold();
  void SendNext();
  void Claim(const Wait& wait);

  Context& context_;
  const ObjectKind kind_;
  const std::string name_;
  const std::function<void()> on_news_;
  Mirror mirror_;
  std::list<Wait> waits_;
  std::list<Read> reads_;
  std::optional<Hold> hold_;
};

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_AGENT_H_
