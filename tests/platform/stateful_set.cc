#include "tests/platform/stateful_set.h"

#include <signal.h>

#include <stdexcept>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/platform/programs.h"

namespace tenure::platform {
namespace {

// Throws, because no later step makes sense. The failure comes first, so that Platform prints logs.
[[noreturn]] void GiveUpOn(const Pod& pod, const std::string& why) {
  ADD_FAILURE() << pod.placement().name << " at " << pod.placement().address << " " << why;
  throw std::runtime_error("the platform gives up");
}

// Poll's limit is below the 60 s for which a new cluster waits after `tenure init --form`.
void AwaitProbe(Pod& pod, const std::string& kind) {
  const auto passes = [&] {
    if (!pod.process().running()) GiveUpOn(pod, "has exited");
    return pod.Probe(kind);
  };
  if (!Poll(passes)) GiveUpOn(pod, "does not pass its " + kind);
}

}  // namespace

StatefulSet::StatefulSet(Platform& platform, Manifests manifests, std::string name_space)
    : platform_(platform),
      manifests_(std::move(manifests)),
      name_space_(std::move(name_space)),
      name_(manifests_.Of("StatefulSet").at("metadata").at("name")) {
  const Json& spec = manifests_.Of("StatefulSet").at("spec");
  EXPECT_EQ(spec.at("podManagementPolicy"), "Parallel");
  EXPECT_EQ(spec.at("updateStrategy").at("type"),
            spec.contains("volumeClaimTemplates") ? "RollingUpdate" : "OnDelete");
  EXPECT_TRUE(manifests_.HeadlessService().at("spec").value("publishNotReadyAddresses", false));
}

Pod& StatefulSet::Start(int ordinal) {
  const Json& spec = manifests_.Of("StatefulSet").at("spec");
  std::vector<std::string> claims;
  for (const Json& claim : spec.value("volumeClaimTemplates", Json::array())) {
    claims.push_back(claim.at("metadata").at("name"));
  }
  Pod& pod = platform_.Start(spec.at("template"), name_space_, absl::StrCat(name_, "-", ordinal),
                             spec.at("serviceName"), claims);
  platform_.Publish(pod);
  AwaitProbe(pod, "startupProbe");
  return pod;
}

void StatefulSet::BeginStop(Pod& pod, int signal) {
  if (!pod.process().running()) GiveUpOn(pod, "has exited");
  pod.process().Signal(signal);
}

int StatefulSet::AwaitStop(Pod& pod, int signal) {
  const int grace_s = pod.spec().at("terminationGracePeriodSeconds");
  const int status = pod.process().WaitAtMost(absl::Seconds(grace_s)).status;
  if (signal != SIGKILL && status == 128 + SIGKILL) GiveUpOn(pod, "outlasts its grace period");
  platform_.Remove(pod);
  return status;
}

void StatefulSet::SetVariable(const std::string& name, const std::string& value) {
  Json& set = manifests_.Of("StatefulSet");
  for (Json& variable : set.at("/spec/template/spec/containers/0/env"_json_pointer)) {
    if (variable.at("name") == name) variable.at("value") = value;
  }
}

std::vector<int> StatefulSet::Scale(int replicas) {
  while (size() < replicas) pods_.push_back(&Start(size()));
  for (int ordinal = replicas; ordinal < size(); ++ordinal) BeginStop(pod(ordinal), SIGTERM);
  std::vector<int> statuses;
  for (; size() > replicas; pods_.pop_back()) statuses.push_back(AwaitStop(*pods_.back(), SIGTERM));
  return statuses;
}

int StatefulSet::Replace(int ordinal, int signal) {
  BeginStop(pod(ordinal), signal);
  const int status = AwaitStop(pod(ordinal), signal);
  pods_.at(ordinal) = &Start(ordinal);
  return status;
}

void StatefulSet::AwaitReady() {
  for (Pod* each : pods_) {
    AwaitProbe(*each, "readinessProbe");
    // At a start, this also asks pods that have no majority.
    if (!each->Probe("livenessProbe")) GiveUpOn(*each, "fails its livenessProbe");
  }
}

Json StatefulSet::JobTemplate(const std::string& cron_job) {
  return manifests_.Of("CronJob", cron_job).at("/spec/jobTemplate/spec/template"_json_pointer);
}

Json StatefulSet::ClientTemplate() {
  Json pod = manifests_.Of("StatefulSet").at("/spec/template"_json_pointer);
  Json& container = pod.at("/spec/containers/0"_json_pointer);
  Json mounts = Json::array();
  for (const Json& mount : container.at("volumeMounts")) {
    if (mount.at("name") != "data") mounts.push_back(mount);
  }
  container["volumeMounts"] = mounts;
  for (Json& variable : container.at("env")) {
    if (variable.at("name") != "TENURE_ENDPOINTS") continue;
    variable["value"] =
        "$(NAME)-0.$(DOMAIN):7400,$(NAME)-1.$(DOMAIN):7400,$(NAME)-2.$(DOMAIN):7400";
  }
  return pod;
}

Pod& StatefulSet::StartJob(const std::string& name, const Json& pod_template) {
  return platform_.Start(pod_template, name_space_, name);
}

}  // namespace tenure::platform
