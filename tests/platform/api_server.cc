#include "tests/platform/api_server.h"

#include <filesystem>
#include <fstream>
#include <stdexcept>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "tests/process/cluster.h"

namespace tenure::platform {

std::string ApiServer::MissingProgram() {
  for (const char* name : {"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler",
                           "kubectl", "openssl"}) {
    if (FindProgram(name).empty()) return name;
  }
  return "";
}

ApiServer::ApiServer(bool with_controllers) {
  const std::vector<int> ports = process::FreePorts(3);
  const std::string etcd = absl::StrCat("http://127.0.0.1:", ports[0]);
  const std::string peer = absl::StrCat("http://127.0.0.1:", ports[1]);
  std::filesystem::create_symlink(TENURE_SOURCE_DIR "/examples", Path("examples"));
  Output({Path("examples/certificates.sh"), scratch_.path(), "--domain=test", "server"});
  Must(
      "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 "
      "-subj /O=system:masters/CN=admin -keyout admin.key -out admin.pem");
  std::ofstream(Path("kubeconfig")) << absl::Substitute(R"(
apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: admin}}]
clusters: [{name: test, cluster: {server: "https://127.0.0.1:$0", certificate-authority: ca.pem}}]
users: [{name: admin, user: {client-certificate: admin.pem, client-key: admin.key}}]
)",
                                                        ports[2]);
  etcd_ = process::Process({FindProgram("etcd"), "--data-dir=" + Path("etcd"),
                            "--listen-client-urls=" + etcd, "--advertise-client-urls=" + etcd,
                            "--listen-peer-urls=" + peer, "--initial-advertise-peer-urls=" + peer,
                            "--initial-cluster=default=" + peer});
  port_ = ports[2];
  etcd_url_ = etcd;
  Restart();
  if (!with_controllers) return;
  controllers_ = process::Process(
      {FindProgram("kube-controller-manager"), "--kubeconfig=" + Path("kubeconfig"),
       "--secure-port=0", "--leader-elect=false", "--kube-api-qps=500",
       "--controllers=statefulset,disruption,serviceaccount,job,cronjob,pvc-protection"});
  scheduler_ =
      process::Process({FindProgram("kube-scheduler"), "--kubeconfig=" + Path("kubeconfig"),
                        "--secure-port=0", "--leader-elect=false"});
}

void ApiServer::Restart() {
  server_ = {};
  server_ = process::Process(
      {FindProgram("kube-apiserver"), "--etcd-servers=" + etcd_url_, "--bind-address=127.0.0.1",
       absl::StrCat("--secure-port=", port_),
       // The server may advertise a loopback address only if it keeps no endpoints of its own.
       "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
       "--service-cluster-ip-range=10.96.0.0/24", "--tls-cert-file=" + Path("server.pem"),
       "--tls-private-key-file=" + Path("server.key"), "--client-ca-file=" + Path("admin.pem"),
       "--authorization-mode=RBAC", "--service-account-issuer=test",
       "--service-account-key-file=" + Path("server.pem"),
       "--service-account-signing-key-file=" + Path("server.key")});
  const auto ready = [&] {
    return !server_.running() || (absl::StrContains(server_.err(), "Serving securely") &&
                                  Run("kubectl get --raw=/readyz").status == 0);
  };
  if (!Poll(ready) || !server_.running()) {
    throw std::runtime_error("the API server does not start:\n" + etcd_.err() + server_.err());
  }
}

process::Result ApiServer::Run(const std::string& script, const std::string& input) const {
  const std::string tools = std::filesystem::path(FindProgram("kubectl")).parent_path();
  return process::Process(
             {"/bin/bash", "-e", "-c", "cd \"$HOME\"\n" + script},
             {.environment = {"HOME=" + scratch_.path(), "KUBECONFIG=" + Path("kubeconfig"),
                              "PATH=" + tools + ":/usr/bin:/bin"},
              .input = input})
      .Wait();
}

std::string ApiServer::Must(const std::string& script) const {
  const process::Result result = Run(script);
  if (result.status != 0) throw std::runtime_error(script + " failed:\n" + result.out + result.err);
  return result.out;
}

}  // namespace tenure::platform
