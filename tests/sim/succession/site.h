// All members and clients of a run, and the faults that happen to them.
#ifndef TENURE_TESTS_SIM_SUCCESSION_SITE_H_
#define TENURE_TESTS_SIM_SUCCESSION_SITE_H_

#include <list>
#include <memory>
#include <set>
#include <vector>

#include "absl/functional/function_ref.h"
#include "tests/sim/succession/client.h"
#include "tests/sim/succession/server.h"

namespace tenure::sim::succession {

class Site {
 public:
  Site(Scene& scene, Judge& judge);

  // All servers, in a new random order.
  std::vector<Server*> Servers();
  std::vector<Server*> Leaders();
  bool Reaches(Server* a, Server* b) const { return side_.contains(a) == side_.contains(b); }
  // Whether a client holds something, or is paused and may have a grant on its way.
  bool MayHaveHolder();

  void Pass(absl::Duration time);
  bool Await(absl::FunctionRef<bool()> done, absl::Duration limit);

  // Lets time pass, with up to `most` faults.
  void Disturb(int most);
  void RestartClient();
  void Pause(testing::VirtualNode& node, absl::Duration time);
  // Cuts `side` off from the other members. Each client reaches one side or both.
  void Cut(const std::set<Server*>& side, absl::Duration time);
  // Ends all cuts and pauses.
  void Heal();
  // Lets the clients keep what they hold, and demands that all observers come to show that.
  void CheckObservers();

 private:
  void Fault();
  void Mend();
  void Sample();

  Scene& scene_;
  Judge& judge_;
  std::list<Server> servers_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::set<Server*> side_;
  absl::Duration mend_at_;
  std::uint64_t samples_ = 0;
};

}  // namespace tenure::sim::succession

#endif  // TENURE_TESTS_SIM_SUCCESSION_SITE_H_
