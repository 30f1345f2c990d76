// The time of one decision, and when the decision must be made again.
#ifndef TENURE_BACKENDS_REMOTE_ALARM_H_
#define TENURE_BACKENDS_REMOTE_ALARM_H_

#include <optional>

#include "tenure/types.h"

namespace tenure::backends {

// A rule that waits for a moment asks IsDue(). So no rule can forget to set its timer.
class Alarm {
 public:
  explicit Alarm(Instant now) : now_(now) {}

  Instant now() const { return now_; }
  // The earliest moment for which IsDue() was false, if there is one.
  const std::optional<Instant>& next() const { return next_; }

  bool IsDue(Instant moment) {
    if (now_.Reached(moment)) return true;
    next_ = Instant::Earlier(next_.value_or(moment), moment);
    return false;
  }

 private:
  Instant now_;
  std::optional<Instant> next_;
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_ALARM_H_
