// A TCP relay on loopback that imitates a link with high latency or low bandwidth.
#ifndef TENURE_TESTS_SUPPORT_RELAY_H_
#define TENURE_TESTS_SUPPORT_RELAY_H_

#include <atomic>
#include <cstddef>
#include <string>
#include <thread>

#include "absl/time/time.h"
#include "base/descriptor.h"

namespace tenure::process {

struct RelayOptions {
  int port = 0;  // the loopback port to forward to
  absl::Duration round_trip = absl::ZeroDuration();
  std::size_t bytes_per_second = 0;  // per connection and direction; 0: no limit
};

// Forwards connections on its own thread, until the Relay is destroyed.
class Relay {
 public:
  explicit Relay(RelayOptions options);
  ~Relay();

  const std::string& address() const { return address_; }
  // Stops forwarding on the present connections without closing them, like a firewall that has lost
  // its state. New connections work.
  void DropFlows() { drops_ = true; }
  // Ends the present connections by a reset, and returns when that is done.
  void ResetFlows() {
    resets_ = true;
    resets_.wait(true);
  }
  // While it is on, new connections do not work either.
  void CutOff(bool on) { cut_off_ = on; }

 private:
  void Run();

  const RelayOptions options_;
  Descriptor listening_;
  std::string address_;
  std::atomic<bool> ending_ = false;
  std::atomic<bool> drops_ = false;
  std::atomic<bool> resets_ = false;
  std::atomic<bool> cut_off_ = false;
  std::thread thread_;
};

}  // namespace tenure::process

#endif  // TENURE_TESTS_SUPPORT_RELAY_H_
