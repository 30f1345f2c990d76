// Decides when the Acceptor scans its connections.
//
// An idle acceptor sleeps until a connection shows activity or a deadline is due, and scans then.
// If that happens more than once per interval, the acceptor is *busy*. It then scans once per
// interval, and activity does not wake it. Either way, a scan follows activity within one interval.
#ifndef TENURE_TRANSPORT_NET_SCAN_SCHEDULE_H_
#define TENURE_TRANSPORT_NET_SCAN_SCHEDULE_H_

#include <algorithm>

#include "absl/time/time.h"
#include "tenure/types.h"

namespace tenure::net {

class ScanSchedule {
 public:
  struct Scan {
    bool active = false;  // a connection has shown activity since the previous scan
    absl::Duration interval;
    absl::Duration pause;  // until the next deadline
  };

  // Whether activity starts a scan before due().
  bool awaits_activity() const { return awaits_activity_; }
  Instant due() const { return due_; }

  void NoteScan(Instant now, const Scan& scan) {
    const absl::Duration elapsed = now.LeaderElapsed(scanned_at_);
    scanned_at_ = now;
    if (busy_) {
      busy_ = scan.active || !now.Reached(busy_until_);
      ahead_ = absl::ZeroDuration();
    } else {
      ahead_ = std::max(ahead_ + scan.interval - elapsed, absl::ZeroDuration());
      busy_ = ahead_ > kScansAheadMax * scan.interval;
      busy_until_ = now + kBusyScansMin * scan.interval;
    }
    awaits_activity_ = !busy_ && scan.pause > scan.interval;
    due_ = now + (awaits_activity_ ? scan.pause : scan.interval);
  }

 private:
  // Lets a few events come close together, such as a heartbeat and two keep-alives.
  static constexpr int kScansAheadMax = 3;
  // Keeps those early scans rare if the traffic comes in bursts.
  static constexpr int kBusyScansMin = 100;

  Instant scanned_at_;
  Instant due_;
  bool awaits_activity_ = true;
  absl::Duration ahead_;  // how far the scans are ahead of one per interval
  bool busy_ = false;
  Instant busy_until_;  // at least
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_NET_SCAN_SCHEDULE_H_
