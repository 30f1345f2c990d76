// Reports why a backend's requests fail, because a wait without a time limit never does. The
// backend knows that without the network.
#ifndef TENURE_CLIENT_CORE_TROUBLE_WATCH_H_
#define TENURE_CLIENT_CORE_TROUBLE_WATCH_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/log/repeat_filter.h"
#include "tenure/backend.h"

namespace tenure::client_internal {

class TroubleWatch : public std::enable_shared_from_this<TroubleWatch> {
 public:
  using Report = std::function<void(const absl::Status& trouble)>;

  // While the result lives, `report` gets each trouble of `subject` that lasts, and each change of
  // its cause, on the Loop. The caller has already reported `known`.
  static std::shared_ptr<TroubleWatch> Start(std::shared_ptr<Backend> backend, Operation subject,
                                             Report report,
                                             const absl::Status& known = absl::OkStatus()) {
    auto watch = std::make_shared<TroubleWatch>();
    watch->backend_ = std::move(backend);
    watch->subject_ = std::move(subject);
    watch->report_ = std::move(report);
    watch->cause_ = RepeatFilter::Essence(std::string(known.message()));
    watch->backend_->loop().Post(watch->Looker());
    return watch;
  }

 private:
  std::function<void()> Looker() {
    return [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->Look();
    };
  }

  void Look() {
    Loop& loop = backend_->loop();
    timer_ = loop.At(loop.Now() + absl::Seconds(2), Looker());
    const absl::Status trouble = backend_->TroubleOf(subject_);
    // A change of the cluster's leader is over before the second look.
    const bool lasts = std::exchange(in_trouble_, !trouble.ok());
    std::string cause = RepeatFilter::Essence(std::string(trouble.message()));
    if (trouble.ok()) {
      cause_.clear();
      repeats_ = {};
    } else if (lasts && cause != cause_ && repeats_.Admit(cause, loop.Now())) {
      cause_ = std::move(cause);
      report_(trouble);
    }
  }

  std::shared_ptr<Backend> backend_;  // first, because it keeps the timer's Loop alive
  Operation subject_;
  Report report_;
  bool in_trouble_ = false;
  std::string cause_;  // of the last report
  RepeatFilter repeats_;
  TimerHandle timer_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_CORE_TROUBLE_WATCH_H_
