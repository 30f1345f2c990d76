// Keeps the sightings of one Lease up to date, from reads, writes and a watch.
#ifndef TENURE_BACKENDS_K8S_MIRROR_H_
#define TENURE_BACKENDS_K8S_MIRROR_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "backends/k8s/requests.h"
#include "backends/k8s/sightings.h"
#include "backends/k8s/watch.h"

namespace tenure::k8s {

class Mirror final : private Requests::Owner, private Watch::Owner {
 public:
  // OnNews follows each of the others.
  class Owner {
   public:
    // The write has taken effect.
    virtual void OnWritten(const Requests::Sent& write) = 0;
    virtual void OnFailure(const Failure& failure) = 0;
    // Something has changed, or the mirror takes requests again.
    virtual void OnNews() = 0;

   protected:
    ~Owner() = default;
  };

  Mirror(Context& context, std::string name, Owner& owner)
      : context_(context), name_(std::move(name)), owner_(owner) {}

  const std::string& name() const { return name_; }
  const Sightings& seen() const { return seen_; }
  const Lease& lease() const { return seen_.lease(); }
  const Requests& requests() const { return requests_; }
  Failures& failures() { return failures_; }
  bool is_watching() const { return watch_.is_open(); }
  // lease() is no older than this tick.
  std::uint64_t fresh_tick() const { return fresh_tick_; }
  // Whether a read is due.
  bool is_doubtful() const { return requests_.must_read() || fresh_tick_ <= doubt_tick_; }

  void Doubt() { doubt_tick_ = context_.NextTick(); }
  void Read(TimeBudget budget) { requests_.Read(lease(), budget); }
  void Write(std::string body, TimeBudget budget) {
    requests_.Write(lease(), std::move(body), budget);
  }
  // Watches the Lease for a while, and asks for a read whenever it has been silent for `ttl`.
  void Follow(absl::Duration ttl);

 private:
  void OnLease(const Requests::Sent& sent, Lease next) override;
  void OnEvent(Lease next, std::optional<std::uint64_t> previous) override;
  void OnWatchOver() override { Doubt(); }  // a new watch would not show a deletion
  void OnWatchEmpty() override {
    if (lease().exists()) Doubt();
  }
  void OnFailure(const Failure& failure) override { owner_.OnFailure(failure); }
  void OnNews() override;

  bool WatchHasMissed(const Requests::Sent& sent, const Lease& next) const;
  absl::Duration TimeToNextRead() const;

  Context& context_;
  const std::string name_;
  Owner& owner_;
  Sightings seen_{context_};
  Failures failures_{context_, name_};
  Requests requests_{context_, name_, failures_, *this};
  Watch watch_{context_, name_, failures_, *this};

  Instant heard_;  // when any version arrived last
  std::uint64_t fresh_tick_ = 0;
  std::uint64_t doubt_tick_ = 0;
  absl::Duration poll_ = absl::Seconds(kTtlMinS);
  Instant followed_until_;
  TimerHandle timer_;
};

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_MIRROR_H_
