// Plays the controller of a StatefulSet with the policy Parallel. It updates one pod after another.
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
  // Starts no pod yet. The namespace needs the secrets that the pods mount.
  StatefulSet(Platform& platform, Manifests manifests, std::string name_space);

  const std::string& name() const { return name_; }
  int size() const { return static_cast<int>(pods_.size()); }
  Pod& pod(int ordinal) { return *pods_.at(ordinal); }

  // Changes a variable of the pods' template, for the pods that start from now on.
  void SetVariable(const std::string& name, const std::string& value);
  // Starts pods without waiting until others are ready, or stops the last ones together with
  // SIGTERM. Returns the exit statuses of those.
  std::vector<int> Scale(int replicas);
  // Stops a pod with `signal`, and starts its successor. Returns the exit status.
  int Replace(int ordinal, int signal);
  // Waits until all pods are ready.
  void AwaitReady();

  // The template of the pods of a CronJob, such as "tenure-backup".
  Json JobTemplate(const std::string& cron_job);
  // The template of a pod in which the CLI is a client of the members. Give it a command.
  Json ClientTemplate();
  Pod& StartJob(const std::string& name, const Json& pod_template);

 private:
  Pod& Start(int ordinal);
  static void BeginStop(Pod& pod, int signal);
  int AwaitStop(Pod& pod, int signal);

  Platform& platform_;
  Manifests manifests_;
  const std::string name_space_;
  const std::string name_;
  std::vector<Pod*> pods_;
};

}  // namespace tenure::platform

#endif  // TENURE_TESTS_PLATFORM_STATEFUL_SET_H_
