#include "tests/platform/pod.h"

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "tests/platform/programs.h"
#include "tests/support/patience.h"

namespace tenure::platform {
namespace {

constexpr char kPodScript[] = TENURE_SOURCE_DIR "/tests/platform/pod.sh";
constexpr char kProgramsMount[] = TENURE_BIN_DIR ":/usr/local/bin:ro";

// Like a kubelet, curl neither verifies the server's certificate nor presents one.
bool AnswersGet(const std::string& url) {
  return process::Process({FindProgram("curl"), "-qfs", "--insecure", "--noproxy", "*",
                           absl::StrCat("-m", kPatienceSeconds), url})
             .Wait()
             .status == 0;
}

}  // namespace

// Both messages have one field, with the number 1: the service's name, and the status, where 1 is
// SERVING (doc/health-checking.md in gRPC's repository).
bool IsServing(const std::string& address, const std::string& service) {
  ::grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);  // a new connection, as by the kubelet
  ::grpc::GenericStub stub(::grpc::CreateCustomChannel(
      "ipv4:" + address, ::grpc::InsecureChannelCredentials(), arguments));
  const ::grpc::Slice name(std::string{'\x0a', static_cast<char>(service.size())} + service);
  const ::grpc::ByteBuffer request(&name, 1);
  ::grpc::ByteBuffer response;
  ::grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kChronoPatience);
  ::grpc::CompletionQueue queue;
  ::grpc::Status status;
  const auto call =
      stub.PrepareUnaryCall(&context, "/grpc.health.v1.Health/Check", request, &queue);
  call->StartCall();
  call->Finish(&response, &status, &queue);
  void* tag = nullptr;
  bool finished = false;
  ::grpc::Slice answer;
  return queue.Next(&tag, &finished) && status.ok() && response.DumpToSingleSlice(&answer).ok() &&
         std::string(answer.begin(), answer.end()) == "\x08\x01";
}

Pod::Pod(Json pod_template, Placement placement)
    : template_(std::move(pod_template)), placement_(std::move(placement)) {
  for (const Json& variable : container().at("env")) {
    std::string value = variable.contains("value")
                            ? Expand(variable.at("value"))
                            : Field(variable.at("valueFrom").at("fieldRef").at("fieldPath"));
    environment_[variable.at("name")] = std::move(value);
  }
  std::vector<std::string> words = {FindProgram("unshare"), "--net", "--uts", "--mount"};
  words.insert(words.end(),
               {kPodScript, placement_.root, placement_.name, placement_.address, placement_.link});
  for (std::string& mount : PrepareMounts()) words.push_back(std::move(mount));
  words.emplace_back("--");
  std::vector<std::string> command;
  for (const Json& word : container().at("command")) command.push_back(Expand(word));
  AppendCommand(command, words);
  SetNames("");
  process_ = process::Process(words);
  // A probe before the address exists would wait a second for the next ARP request.
  if (!process_.AwaitErr("The container starts.")) throw std::runtime_error(process_.err());
}

// Only earlier variables are expanded, as in Kubernetes.
std::string Pod::Expand(std::string text) const {
  for (const auto& [name, value] : environment_) {
    absl::StrReplaceAll({{absl::StrCat("$(", name, ")"), value}}, &text);
  }
  return text;
}

std::string Pod::Field(const std::string& path) const {
  if (path == "metadata.name") return placement_.name;
  if (path == "metadata.namespace") return placement_.name_space;
  for (const auto& [label, value] : template_.at("metadata").at("labels").items()) {
    if (path == absl::StrCat("metadata.labels['", label, "']")) return value;
  }
  throw std::runtime_error("the pod has no field " + path);
}

int Pod::Port(const Json& port) const {
  if (port.is_number()) return port;
  for (const Json& named : container().at("ports")) {
    if (named.at("name") == port) return named.at("containerPort");
  }
  throw std::runtime_error("the pod has no port " + port.dump());
}

// Fills the root directory, and returns the mounts for pod.sh.
std::vector<std::string> Pod::PrepareMounts() const {
  const std::filesystem::path root = placement_.root;
  for (const char* directory : {"usr", "proc", "dev", "etc"}) {
    std::filesystem::create_directories(root / directory);
  }
  for (const std::string link : {"bin", "lib", "lib64"}) {
    std::filesystem::create_symlink("usr/" + link, root / link);
  }
  std::ofstream(root / "etc/nsswitch.conf") << "hosts: files\n";
  const bool read_only = container().at("securityContext").value("readOnlyRootFilesystem", false);
  std::vector<std::string> mounts = {placement_.root + (read_only ? ":/:ro" : ":/:rw"),
                                     "/usr:/usr:ro", kProgramsMount, "/proc:/proc:ro",
                                     "/dev:/dev:ro"};
  for (const Json& mount : container().at("volumeMounts")) {
    const std::string target = mount.at("mountPath");
    std::filesystem::create_directories(placement_.root + target);
    mounts.push_back(absl::StrCat(placement_.volumes.at(mount.at("name")), ":", target,
                                  mount.value("readOnly", false) ? ":ro" : ":rw"));
  }
  return mounts;
}

void Pod::AppendCommand(const std::vector<std::string>& command,
                        std::vector<std::string>& words) const {
  const Json& security = spec().at("securityContext");
  // A change of the user clears the signal that ends the process with its parent (prctl(2)).
  words.insert(
      words.end(),
      {"/usr/bin/setpriv", "--reuid=" + security.at("runAsUser").dump(),
       "--regid=" + security.at("runAsGroup").dump(), "--groups=" + security.at("fsGroup").dump(),
       "--no-new-privs", "--pdeathsig=KILL", "/usr/bin/env", "-i", "PATH=/usr/local/bin:/usr/bin"});
  for (const auto& [name, value] : environment_) words.push_back(absl::StrCat(name, "=", value));
  words.insert(words.end(), command.begin(), command.end());
}

process::Result Pod::Exec(const std::vector<std::string>& command) const {
  std::vector<std::string> words = {FindProgram("nsenter"),
                                    absl::StrCat("--target=", process_.pid()),
                                    "--net",
                                    "--uts",
                                    "--mount",
                                    "--root",
                                    "--wd"};
  AppendCommand(command, words);
  return process::Process(words).Wait();
}

bool Pod::Probe(const std::string& kind) const {
  const Json& probe = container().at(kind);
  if (probe.contains("httpGet")) {
    const Json& get = probe.at("httpGet");
    return AnswersGet(absl::StrCat(get.value("scheme", "HTTP"), "://", placement_.address, ":",
                                   Port(get.at("port")), get.value("path", "/")));
  }
  const Json& health = probe.at("grpc");
  return IsServing(absl::StrCat(placement_.address, ":", Port(health.at("port"))),
                   health.value("service", ""));
}

void Pod::SetNames(const std::string& lines) const {
  const std::string hosts = placement_.root + "/etc/hosts";
  std::ofstream(hosts + ".new") << "127.0.0.1 localhost\n"
                                << placement_.address << ' ' << placement_.full_name << ' '
                                << placement_.name << '\n'
                                << lines;
  std::filesystem::rename(hosts + ".new", hosts);
}

}  // namespace tenure::platform
