// Gives the manifests of examples/kubernetes to a real API server and its controllers.
#include "tests/platform/api_server.h"

#include <optional>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/manual/block.h"
#include "tests/platform/manifests.h"
#include "tests/platform/programs.h"
#include "tests/support/missing.h"

namespace tenure::platform {
namespace {

using ::testing::HasSubstr;

// The tests have many steps, because the server takes long to start.
class ApiServerTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (const std::string name = ApiServer::MissingProgram(); !name.empty()) {
      SKIP_OUTSIDE_CI(name + " is missing; `tests/setup.sh ci tools` installs it");
    }
    server_.emplace();
  }

  // A warning about the security level is an error here. The level itself refuses only pods.
  void ExpectAccepted(const std::string& variant) {
    const process::Result applied = server_->Run(absl::StrCat(
        "kubectl apply -n shop --dry-run=server --validate=strict --warnings-as-errors -k "
        "examples/kubernetes/",
        variant));
    EXPECT_EQ(applied.status, 0) << variant << ": " << applied.err;
  }

  void ExpectRefused(const std::string& path, const Json& value, const std::string& reason) {
    Json set = Manifests("serve").Of("StatefulSet");
    set[Json::json_pointer(path)] = value;
    const process::Result applied = server_->Run(
        "kubectl apply -n shop --dry-run=server --validate=strict --warnings-as-errors -f -",
        set.dump());
    EXPECT_NE(applied.status, 0) << path;
    EXPECT_THAT(applied.err, HasSubstr(reason));
  }

  void Await(const std::string& script) {
    process::Result last;
    ASSERT_TRUE(Poll([&] { return (last = server_->Run(script)).status == 0; }))
        << script << "\n"
        << last.err << server_->Run("kubectl get -n shop events,pods,pdb").out;
  }

  // Waits until the controller has created the pod, and reports it ready, as a kubelet would.
  void MakeReady(int ordinal) {
    Await(absl::StrCat("kubectl patch -n shop pod replica-", ordinal, " --subresource=status -p '",
                       R"({"status": {"phase": "Running",
                                      "conditions": [{"type": "Ready", "status": "True"}]}}')"));
  }

  // Without a kubelet, an evicted pod is replaced at once. A controller that misses that moment
  // counts the new pod as evicted for two minutes (buildDisruptedPodMap in Kubernetes'
  // pkg/controller/disruption/disruption.go). So this clears its list.
  void BringBack(int ordinal) {
    MakeReady(ordinal);
    Await(R"(kubectl patch -n shop pdb replica --subresource=status --type=merge \
                 -p '{"status": {"disruptedPods": null}}')");
  }

  void AwaitBudget(int ready_members, int evictions) {
    Await(absl::StrCat("test \"$(kubectl get -n shop pdb replica -o ",
                       "jsonpath='{.status.currentHealthy} {.status.disruptionsAllowed}')\" = '",
                       ready_members, " ", evictions, "'"));
  }

  process::Result Evict(int ordinal) {
    const std::string name = absl::StrCat("replica-", ordinal);
    const Json eviction = {
        {"apiVersion", "policy/v1"}, {"kind", "Eviction"}, {"metadata", {{"name", name}}}};
    return server_->Run(
        absl::StrCat("kubectl create --raw /api/v1/namespaces/shop/pods/", name, "/eviction -f -"),
        eviction.dump());
  }

  // Each Service selects all pods of the StatefulSet and no other, and names a port of theirs.
  void ExpectServicesSelect(const std::string& name_space, std::size_t replicas) {
    const Json services =
        Json::parse(server_->Must("kubectl get services -o json -n " + name_space)).at("items");
    EXPECT_EQ(services.size(), 2);
    for (const Json& service : services) {
      std::vector<std::string> labels;
      for (const auto& [key, value] : service.at("spec").at("selector").items()) {
        labels.push_back(absl::StrCat(key, "=", value.get<std::string>()));
      }
      const std::string get = absl::StrCat("kubectl get pods -o json -n ", name_space, " -l ",
                                           absl::StrJoin(labels, ","));
      Json pods;
      EXPECT_TRUE(Poll([&] {
        pods = Json::parse(server_->Must(get)).at("items");
        return pods.size() == replicas;
      })) << get;
      for (const Json& pod : pods) {
        EXPECT_EQ(pod.at("/metadata/ownerReferences/0/kind"_json_pointer), "StatefulSet");
        std::vector<Json> ports;
        for (const Json& port : pod.at("/spec/containers/0/ports"_json_pointer)) {
          ports.push_back(port.at("name"));
        }
        EXPECT_THAT(ports,
                    ::testing::Contains(service.at("/spec/ports/0/targetPort"_json_pointer)));
      }
    }
  }

  std::optional<ApiServer> server_;
};

TEST_F(ApiServerTest, AcceptsAllVariantsRunsNoInitAndEvictsOneMemberAtATime) {
  server_->Must(R"(
      kubectl create namespace other
      kubectl create namespace shop
      kubectl label namespace other shop pod-security.kubernetes.io/{enforce,warn}=restricted)");
  for (const char* variant :
       {"serve", "serve-disks", "serve-rules", "embedded", "embedded-disks", "deployment"}) {
    ExpectAccepted(variant);
    EXPECT_THAT(server_->Must(absl::StrCat("kubectl kustomize examples/kubernetes/", variant)),
                ::testing::Not(::testing::ContainsRegex("[ -]init")));
  }
  server_->Must(
      absl::StrCat(absl::StripAsciiWhitespace(manual::Block("kubernetes_deploy_volunteers")),
                   " --dry-run=server"));
  const std::string container = "/spec/template/spec/containers/0";
  ExpectRefused(container + "/readinesProbe", Json::object(), "unknown field");
  ExpectRefused(container + "/securityContext/allowPrivilegeEscalation", true, "restricted");
  ExpectRefused("/spec/selector/matchLabels/other", "label", "does not match template");

  // The manual's commands. The controllers' pods pass the enforced security level.
  server_->Must("kubectl apply -n other -k examples/kubernetes/serve-disks");
  server_->Must(manual::Block("kubernetes_deploy"));
  server_->Must(manual::Block("kubernetes_scale"));
  for (int ordinal = 0; ordinal < 12; ++ordinal) ASSERT_NO_FATAL_FAILURE(MakeReady(ordinal));
  ExpectServicesSelect("shop", 12);
  ExpectServicesSelect("other", 3);

  // A member may go if the two others are ready. Ready replicas that are no members do not count.
  AwaitBudget(3, 1);
  EXPECT_EQ(Evict(1).status, 0);
  AwaitBudget(2, 0);
  EXPECT_THAT(Evict(0).err, HasSubstr("disruption budget"));
  EXPECT_THAT(Evict(2).err, HasSubstr("disruption budget"));
  EXPECT_EQ(Evict(3).status, 0);
  EXPECT_EQ(Evict(11).status, 0);
  BringBack(1);
  AwaitBudget(3, 1);
  EXPECT_EQ(Evict(0).status, 0);
  // The more usual form of a budget would block every drain.
  BringBack(0);
  AwaitBudget(3, 1);
  server_->Must(R"(kubectl patch -n shop pdb replica -p '{"spec": {"minAvailable": null,
                                                                   "maxUnavailable": 1}}')");
  AwaitBudget(3, 0);

  // Applying the manifests again starts no Job.
  server_->Must(R"(
      kubectl delete -n shop pdb/replica
      kubectl apply -n shop -k examples/kubernetes/embedded)");
  EXPECT_EQ(server_->Must("kubectl get jobs -A -o name | sed /tenure-backup/d"), "");
  server_->Must(manual::Block("kubernetes_update_image"));
  server_->Must(manual::Block("kubernetes_replace_secret"));
  server_->Must("kubectl create namespace sales; kubectl create namespace monitoring");
  server_->Must(manual::Block("kubernetes_admit_client"));

  // No garbage collector runs, and no kubelet reports the end of the Job.
  server_->Must(R"(
      kubectl delete -n shop statefulset replica
      kubectl delete -n shop pods -l app.kubernetes.io/component=replica
      kubectl apply -n shop -k examples/kubernetes/embedded-disks)");
  Await("kubectl get -n shop pvc data-replica-0 data-replica-1 data-replica-2");
  const std::string restore = manual::Block("kubernetes_restore_first_pod");
  const std::size_t last = restore.rfind("kubectl wait");
  server_->Must(restore.substr(0, last));
  Await(
      R"sh(kubectl patch -n shop "$(kubectl get -n shop pods -l job-name=tenure-restore -o name)" \
                 --subresource=status -p '{"status": {"phase": "Succeeded"}}')sh");
  server_->Must(restore.substr(last));
  server_->Must(manual::Block("kubernetes_restore_other_pods"));
  Await("kubectl get -n shop pod replica-2");
}

TEST_F(ApiServerTest, RollingSetInMemoryTurnsToOnDeleteAndTheManualReplacesOnePodAtATime) {
  server_->Must(R"(
      kubectl create namespace shop
      kubectl kustomize examples/kubernetes/embedded | sed '/^  updateStrategy:/,/type:/d' |
        kubectl apply -n shop -f -)");
  const std::string strategy =
      "kubectl get -n shop statefulset replica -o jsonpath={.spec.updateStrategy.type}";
  EXPECT_EQ(server_->Must(strategy), "RollingUpdate");
  for (int ordinal = 0; ordinal < 3; ++ordinal) ASSERT_NO_FATAL_FAILURE(MakeReady(ordinal));
  server_->Must("kubectl apply -n shop -k examples/kubernetes/embedded");
  EXPECT_EQ(server_->Must(strategy), "OnDelete");

  server_->Must(manual::Block("kubernetes_update_image"));
  // This function plays the kubelet.
  server_->Must(absl::StrCat(R"sh(
      kubectl() {
        case $1 in
          exec) echo "${@: -1}" >>steps; return ;;
          delete) echo "$4" >>steps ;;
          wait) command kubectl patch -n shop "$4" --subresource=status \
                  -p '{"status": {"conditions": [{"type": "Ready", "status": "True"}]}}' || return ;;
        esac
        command kubectl "$@"
      }
      )sh",
                             manual::Block("kubernetes_replace_pods")));
  EXPECT_EQ(
      server_->Must("xargs <steps"),
      "--may-stop-one pod/replica-2 --may-stop-one pod/replica-1 --may-stop-one pod/replica-0\n");
  EXPECT_EQ(server_->Must("kubectl get -n shop pods -o jsonpath={..image} | xargs -n 1 | sort -u"),
            "registry.example.com/tenure:2\n");
}

TEST_F(ApiServerTest, AcceptsTheCommandsForRulesAndCertificates) {
  server_->Must("for name in shop sales monitoring; do kubectl create namespace $name; done");
  for (const char* name : {"kubernetes_deploy_with_rules", "kubernetes_admit_with_rule",
                           "kubernetes_admit_prometheus", "kubernetes_renew_certificate"}) {
    server_->Must(manual::Block(name));
  }
  Await("kubectl get -n shop pod tenure-2");
}

TEST_F(ApiServerTest, MembersStayApartThroughADrainAndAreReplacedWhileTheFirstIsUnready) {
  for (const char* const name : {"a", "b", "c"}) {
    const Json node = {
        {"apiVersion", "v1"},
        {"kind", "Node"},
        {"metadata", {{"name", name}, {"labels", {{"kubernetes.io/hostname", name}}}}},
        {"status", {{"allocatable", {{"cpu", "8"}, {"memory", "32Gi"}, {"pods", "100"}}}}}};
    ASSERT_EQ(server_->Run("kubectl create -f -", node.dump()).status, 0);
  }
  server_->Must(R"(
      kubectl taint nodes --all node.kubernetes.io/not-ready-
      kubectl create namespace shop
      kubectl apply -n shop -k examples/kubernetes/embedded)");
  const auto await_members_apart = [&] {
    Await(R"sh(test "$(kubectl get -n shop pods replica-{0,1,2} \
                   -o jsonpath='{range .items[*]}{.spec.nodeName}{"\n"}{end}' | sort | xargs)" = 'a b c')sh");
  };
  await_members_apart();

  // A kubelet would finish each deletion.
  const std::string node =
      server_->Must("kubectl get -n shop pod replica-1 -o jsonpath={.spec.nodeName}");
  server_->Must("kubectl cordon " + node + "; kubectl delete -n shop pod replica-1 --force");
  Await(
      "kubectl get -n shop pod replica-1 -o jsonpath={.status.conditions} | grep 'topology "
      "spread'");
  // The replicas that are no members still find nodes.
  server_->Must(manual::Block("kubernetes_scale"));
  Await("kubectl get -n shop pod replica-11 -o jsonpath={.spec.nodeName} | grep .");
  server_->Must("kubectl uncordon " + node);
  await_members_apart();

  // No pod has ever been ready.
  server_->Must("kubectl delete -n shop pod replica-2 --force");
  await_members_apart();
}

}  // namespace
}  // namespace tenure::platform
