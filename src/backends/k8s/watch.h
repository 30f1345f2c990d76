// The watch of one Lease.
#ifndef TENURE_BACKENDS_K8S_WATCH_H_
#define TENURE_BACKENDS_K8S_WATCH_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "backends/k8s/failures.h"
#include "backends/k8s/lease.h"
#include "backends/k8s/time_budget.h"

namespace tenure::k8s {

class Watch {
 public:
  // OnNews follows each of the others.
  class Owner {
   public:
    // `previous` is the version of this watch's last event.
    virtual void OnEvent(Lease lease, std::optional<std::uint64_t> previous) = 0;
    // It has ended by itself, and may be started again.
    virtual void OnWatchOver() = 0;
    // It has opened without an event, so the Lease is probably missing.
    virtual void OnWatchEmpty() = 0;
    virtual void OnFailure(const Failure& failure) = 0;
    virtual void OnNews() = 0;

   protected:
    ~Owner() = default;
  };

  Watch(Context& context, std::string lease, Failures& failures, Owner& owner)
      : context_(context), lease_(std::move(lease)), failures_(failures), owner_(owner) {}

  bool is_stopped() const { return state_ == State::kStopped; }
  bool is_open() const { return state_ == State::kOpen; }
  // Of the last event, or 0.
  std::uint64_t version() const { return version_.value_or(0); }

  void Start(TimeBudget budget);
  void Stop();

 private:
  enum class State : std::uint8_t { kStopped, kOpening, kOpen, kPaused };

  void OnLine(const std::string& line);
  void End(const HttpAnswer& answer);

  Context& context_;
  const std::string lease_;
  Failures& failures_;
  Owner& owner_;

  State state_ = State::kStopped;
  std::optional<std::uint64_t> version_;
  TimerHandle stream_;
  TimerHandle timer_;  // ends the opening, the wait for the first event, or the pause
};

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_WATCH_H_
