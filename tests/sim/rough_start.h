// Disturbs the bootstrap. Members start one by one, and some are killed and restarted before the
// first leader is elected.
#ifndef TENURE_TESTS_SIM_ROUGH_START_H_
#define TENURE_TESTS_SIM_ROUGH_START_H_

#include "absl/time/time.h"
#include "tests/sim/members.h"
#include "tests/sim/scene.h"

namespace tenure::sim {

class RoughStart {
 public:
  RoughStart(Scene& scene, Members& members) : scene_(scene), members_(members) {}

  // Schedules the starts and the faults. They are all over after kDuration, and then killed members
  // may be restarted.
  void Begin();
  // Cancels the pending kills, and restores all links.
  void End();

  static constexpr absl::Duration kDuration = absl::Seconds(4);

 private:
  void Disturb();
  void Revive(int member);
  int PickMember();

  Scene& scene_;
  Members& members_;
  bool over_ = false;
};

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_ROUGH_START_H_
