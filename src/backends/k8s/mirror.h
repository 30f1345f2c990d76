// The newest known version of one Lease, from reads, writes and a watch.
#ifndef TENURE_BACKENDS_K8S_MIRROR_H_
#define TENURE_BACKENDS_K8S_MIRROR_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "backends/k8s/context.h"
#include "backends/k8s/lease.h"

namespace tenure::k8s {

// It sends one read or write at a time, and repeats none: it pauses after a failure, and then its
// owner decides anew.
class Mirror {
 public:
  enum class Verb : std::uint8_t { kGet, kWatch, kUpdate, kCreate };

  class Owner {
   public:
    // Something has changed, or the mirror takes requests again.
    virtual void OnNews() = 0;
    // The write that was sent at `tick` has taken effect. OnNews follows.
    virtual void OnWritten(std::uint64_t tick) = 0;
    // The server refuses the verb, until somebody changes something. OnNews follows.
    virtual void OnRefused(Verb verb, const absl::Status& why) = 0;

   protected:
    ~Owner() = default;
  };

  Mirror(Context& context, std::string name, Owner& owner)
      : context_(context),
        name_(std::move(name)),
        owner_(owner),
        known_from_(context.NextRevision()) {}

  const std::string& name() const { return name_; }
  const Lease& lease() const { return lease_; }
  // The tenant, unless its time has run out.
  const Tenancy* tenant() const { return lease_.tenant && !expired_ ? &*lease_.tenant : nullptr; }
  LockHolder holder() const;
  Revision highest_token() const { return highest_token_; }

  bool is_idle() const { return !busy_; }
  bool is_writing() const { return writing_; }
  // Whether the next request must be a read.
  bool is_doubtful() const { return doubtful_; }
  // Whether a write has failed that may still take effect.
  bool has_stray_write() const { return stray_write_; }
  // When the newest answered read or write was sent.
  std::uint64_t fresh_tick() const { return fresh_tick_; }
  bool is_watching() const { return watch_ == Watch::kOpen; }

  void Read(absl::Duration timeout);
  void Write(std::string body, absl::Duration timeout);
  // Watches the Lease for the next `ttl`, and reads it whenever it has been silent that long.
  void Follow(absl::Duration ttl);

  // The changes of holder after the revision `after`.
  Observed ChangesAfter(Revision after) const;

 private:
  enum class Watch : std::uint8_t { kNone, kOpening, kOpen, kPaused };

  void Send(Verb verb, std::string body, absl::Duration timeout);
  void OnAnswer(Verb verb, const absl::StatusOr<HttpResponse>& answer);
  // Reports a failure, and returns how long to pause.
  absl::Duration OnFailure(Verb verb, const absl::StatusOr<HttpResponse>& answer, int& failures);
  void StartWatch();
  void OnLine(const std::string& line);
  void EndWatch(const absl::StatusOr<HttpResponse>& answer);
  // `in_turn`: no version can lie between the last one and `next`.
  void Adopt(Lease next, bool in_turn);
  void Record(ChangeKind kind, const LockHolder& holder);
  bool HasRunOut() const;
  void OnTimer();

  Context& context_;
  const std::string name_;
  Owner& owner_;

  Lease lease_;
  bool known_ = false;
  Instant seen_;          // when this version arrived
  Instant granted_;       // when its tenant was first seen
  Instant heard_;         // when any version arrived last
  bool expired_ = false;  // rule 3 lets others take it
  Revision highest_token_ = 0;

  bool busy_ = false;
  bool writing_ = false;
  bool doubtful_ = true;
  bool stray_write_ = false;
  struct {
    std::uint64_t tick = 0;
    std::uint64_t version = 0;
    bool run_out = false;
  } sent_;
  std::uint64_t fresh_tick_ = 0;
  int failures_ = 0;
  TimerHandle request_;  // or the pause after it

  Watch watch_ = Watch::kNone;
  bool in_turn_ = false;  // the watch has delivered a version
  int watch_failures_ = 0;
  absl::Duration poll_;
  Instant followed_until_;
  TimerHandle stream_;  // or the pause after it
  TimerHandle timer_;

  std::deque<Change> changes_;
  Revision known_from_;  // no later change is missing from `changes_`
};

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_MIRROR_H_
