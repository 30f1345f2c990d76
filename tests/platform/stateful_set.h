// Plays the controller of a StatefulSet with the default policies, OrderedReady and RollingUpdate.
#ifndef TENURE_TESTS_PLATFORM_STATEFUL_SET_H_
#define TENURE_TESTS_PLATFORM_STATEFUL_SET_H_

#include <string>
#include <vector>

#include "tests/platform/manifests.h"
#include "tests/platform/platform.h"
#include "tests/platform/pod.h"

namespace tenure::platform {

// Follows "Deployment and Scaling Guarantees" and "Rolling Updates" in
// https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/. It asks probes without
// their periods, so its steps follow each other faster than those of Kubernetes.
//
// The calls throw, which fails the test, if a pod exits by itself, fails its liveness probe, does
// not become ready, or outlasts its grace period.
class StatefulSet {
 public:
  // Starts no pod yet.
  StatefulSet(Platform& platform, Manifests manifests, std::string name_space);

  const std::string& name() const { return name_; }
  int size() const { return static_cast<int>(pods_.size()); }
  Pod& pod(int ordinal) { return *pods_.at(ordinal); }

  // Changes a variable of the pods' template, for the pods that start from now on.
  void SetVariable(const std::string& name, const std::string& value);
  // Adds a pod when all others are ready, and waits for its startup probe.
  void Grow();
  // Stops the last pod with SIGTERM. Returns its exit status.
  int Shrink();
  // Stops a pod with `signal`, and starts its successor. Returns the exit status.
  int Replace(int ordinal, int signal);
  // Waits until all pods are ready.
  void AwaitReady();

  // Starts a pod from the template of the Job for `tenure init`, or with another `command`.
  Pod& StartJob(const std::string& name, const std::vector<std::string>& command = {});

 private:
  Pod& Start(int ordinal);
  int Stop(Pod& pod, int signal);

  Platform& platform_;
  Manifests manifests_;
  const std::string name_space_;
  const std::string name_;
  std::vector<Pod*> pods_;
};

}  // namespace tenure::platform

#endif  // TENURE_TESTS_PLATFORM_STATEFUL_SET_H_
