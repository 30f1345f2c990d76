// An operator that removes members and adds them again. Its machine has no faults.
#ifndef TENURE_TESTS_SIM_OPERATOR_H_
#define TENURE_TESTS_SIM_OPERATOR_H_

#include <memory>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tenure/coordinator.h"
#include "tests/sim/members.h"
#include "tests/sim/process.h"
#include "tests/sim/scene.h"

namespace tenure::sim {

// Makes one change at a time, and repeats the request until the cluster confirms it.
class Operator {
 public:
  Operator(Scene& scene, Members& members);
  ~Operator();
  Operator(const Operator&) = delete;
  Operator& operator=(const Operator&) = delete;

  // Removes the member, and adds it again `after` the removal. False if that is not possible now.
  bool Replace(int member, absl::Duration after);
  // Starts to add the removed member again, without waiting for the delay given to Replace.
  void PutIn();
  // From now on, adds each removed member again at once. Call Done afterwards: a removal that timed
  // out earlier may still take effect, and Done adds such a member again.
  void Finish();
  // No member is out, being removed or being added.
  bool idle() const { return state_ == State::kIdle; }
  // Whether all members are in the configuration. Starts to add a missing one.
  bool Done();

 private:
  enum class State : std::uint8_t { kIdle, kRemoving, kOut, kAdding };

  void Enter(State state);
  void Ask();
  void OnAnswer(std::uint64_t asked, const absl::Status& answer);
  // A member that is no voter in the leader's configuration; -1 if there is none, or no leader.
  int Missing() const;

  Scene& scene_;
  Members& members_;
  testing::VirtualNode& machine_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::shared_ptr<MortalLoop> loop_;
  Coordinator coordinator_;
  State state_ = State::kIdle;
  std::uint64_t entered_ = 0;  // counts state changes, to ignore stale answers
  int member_ = -1;
  absl::Duration after_;
  bool finishing_ = false;
};

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_OPERATOR_H_
