// The reads and writes of one Lease.
#ifndef TENURE_BACKENDS_K8S_REQUESTS_H_
#define TENURE_BACKENDS_K8S_REQUESTS_H_

#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <utility>

#include "backends/k8s/failures.h"
#include "backends/k8s/hedged_request.h"
#include "backends/k8s/lease.h"
#include "backends/k8s/time_budget.h"

namespace tenure::k8s {

// One request at a time is the current one. After a failure, it pauses, and then its owner decides
// anew. Copies of earlier requests may still be open, and their success counts too.
class Requests {
 public:
  struct Sent {
    Verb verb;
    std::uint64_t version = 0;  // of the Lease, as it was known then
    Revision token = 0;         // in the body of an update
    std::uint64_t tick = 0;
    Instant at = {};
  };

  // Neither of the first two may send a request. OnNews follows each.
  class Owner {
   public:
    virtual void OnLease(const Sent& sent, Lease lease) = 0;
    virtual void OnFailure(const Failure& failure) = 0;
    virtual void OnNews() = 0;

   protected:
    ~Owner() = default;
  };

  Requests(Context& context, const std::string& lease, Failures& failures, Owner& owner)
      : context_(context),
        path_(context.LeasesPath() + "/" + lease),
        failures_(failures),
        owner_(owner) {}

  bool may_read() const { return current_ == nullptr && !pause_.has_value(); }
  // A write overtakes a read, so that no read delays a renewal.
  bool may_write() const { return !is_writing() && !pause_.has_value() && !must_read(); }
  // Rule 8.
  bool must_read() const { return fresh_tick_ < failed_write_tick_; }
  // Whether a write may still replace that version.
  bool MayStillReplace(std::uint64_t version) const {
    return is_writing() || stray_version_ == version;
  }
  // When the newest read or write that succeeded was sent.
  std::uint64_t fresh_tick() const { return fresh_tick_; }
  absl::Duration write_took() const { return write_took_; }
  // How long the current write takes at least, judged by its age and by the last one.
  absl::Duration WriteDelay() const;

  void Read(const Lease& known, TimeBudget budget);
  void Write(const Lease& known, std::string body, TimeBudget budget);

 private:
  struct Open {
    Sent sent;
    TimeBudget budget;
    std::optional<HedgedRequest> copies = {};
  };

  bool is_writing() const { return current_ != nullptr && current_->sent.verb != Verb::kGet; }
  void Send(Sent sent, std::string body, TimeBudget budget);
  void OnAnswer(Open& open, const HttpAnswer& answer, absl::Duration took);
  void OnSuccess(Sent sent, TimeBudget budget, Lease lease);
  void Fail(Verb verb, const HttpAnswer& answer, TimeBudget budget);
  void EndCurrent();

  Context& context_;
  const std::string path_;
  Failures& failures_;
  Owner& owner_;

  std::list<Open> open_;
  Open* current_ = nullptr;
  TimerHandle overdue_;  // of the current one
  std::optional<TimerHandle> pause_;
  absl::Duration read_took_, write_took_;

  std::uint64_t fresh_tick_ = 0;
  std::uint64_t failed_write_tick_ = 0;
  bool suspects_connections_ = false;           // one was silent while another was answered
  std::optional<std::uint64_t> stray_version_;  // named by an update whose outcome is unknown
  // A write whose answer may mean that another one came first. The next read tells.
  std::optional<std::pair<Sent, HttpResponse>> conflict_;
};

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_REQUESTS_H_
