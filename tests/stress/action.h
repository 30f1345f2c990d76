// The things that the threads do. A new feature adds a function and a row to one of the tables.
#ifndef TENURE_TESTS_STRESS_ACTION_H_
#define TENURE_TESTS_STRESS_ACTION_H_

#include <functional>
#include <string>
#include <vector>

namespace tenure::stress {

class Actor;

struct Action {
  // A run fails unless this name counts successes. Ask() and Actor::Succeeded() count them.
  std::string name;
  // How often it is chosen, relative to the others.
  int weight = 1;
  std::function<void(Actor&)> run;
  // True if it has no form that a callback may use.
  bool blocks = false;
};

std::vector<Action> LockActions();         // lock_actions.cc
std::vector<Action> ElectionActions();     // election_actions.cc
std::vector<Action> OperationActions();    // operation_actions.cc
std::vector<Action> CoordinatorActions();  // coordinator_actions.cc
// For targets that have members.
std::vector<Action> ClusterActions();  // coordinator_actions.cc

}  // namespace tenure::stress

#endif  // TENURE_TESTS_STRESS_ACTION_H_
