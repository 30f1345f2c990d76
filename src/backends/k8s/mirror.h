// The newest known version of one Lease, from reads, writes and a watch.
#ifndef TENURE_BACKENDS_K8S_MIRROR_H_
#define TENURE_BACKENDS_K8S_MIRROR_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>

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
    // The server refuses the verb. It is `lasting` after some seconds, because a server that starts
    // refuses all for a moment. OnNews follows.
    virtual void OnRefused(Verb verb, const absl::Status& why, bool lasting) = 0;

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

  // `held_ttl` is that of a hold that depends on the request, or else infinite.
  void Read(absl::Duration held_ttl);
  void Write(std::string body, absl::Duration held_ttl);
  // Watches the Lease for the next `ttl`, and reads it whenever it has been silent that long.
  void Follow(absl::Duration ttl);

  // The changes of holder after the revision `after`.
  Observed ChangesAfter(Revision after) const;

 private:
  enum class Watch : std::uint8_t { kNone, kOpening, kOpen, kPaused };

  // A row of failed requests.
  struct Failures {
    int count = 0;
    std::optional<Instant> refused_since = {};
    Instant refused_last = {};
  };

  void Send(Verb verb, std::string body, absl::Duration held_ttl);
  void OnAnswer(Verb verb, const absl::StatusOr<HttpResponse>& answer);
  void OnLease(Lease lease, bool read);
  // Reports a failure, and returns how long to pause.
  absl::Duration OnFailure(Verb verb, const absl::StatusOr<HttpResponse>& answer);
  void StartWatch();
  void OnLine(const std::string& line);
  void EndWatch(const absl::StatusOr<HttpResponse>& answer);
  // `in_turn`: no version can lie between the last one and `next`.
  void Adopt(Lease next, bool in_turn);
  void MarkGap();
  void Record(ChangeKind kind, const LockHolder& holder);
  bool HasRunOut() const;
  void OnTimer();

  Context& context_;
  const std::string name_;
  Owner& owner_;

  Lease lease_;
  bool known_ = false;
  Instant seen_;          // when this record arrived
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
    Instant at = {};
    absl::Duration held_ttl = {};
    Revision token = 0;  // in the body of a write
  } sent_;
  absl::Duration write_took_;
  // The answer to the last write, if that may mean that another write came first.
  std::optional<std::pair<Verb, HttpResponse>> conflict_;
  std::uint64_t conflict_version_ = 0;  // that write's. The watch may have brought a newer one
  std::uint64_t fresh_tick_ = 0;
  Failures failures_[4];  // by verb
  TimerHandle request_;   // or the pause after it

  Watch watch_ = Watch::kNone;
  bool in_turn_ = false;  // the watch has delivered a version
  absl::Duration poll_;
  Instant followed_until_;
  TimerHandle stream_;  // or the pause after it
  TimerHandle opening_;
  TimerHandle timer_;

  std::deque<Change> changes_;
  Revision known_from_;  // no later change is missing from `changes_`
};

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_MIRROR_H_
