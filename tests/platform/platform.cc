#include "tests/platform/platform.h"

#include <sched.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>
#include <stdexcept>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"

namespace tenure::platform {
namespace {

namespace fs = std::filesystem;

// Gives a file of a volume to root and to the pod's fsGroup, as the kubelet does.
void GiveToGroup(const fs::path& file, gid_t group, mode_t mode) {
  if (chown(file.c_str(), 0, group) != 0 || chmod(file.c_str(), mode) != 0) {
    throw std::runtime_error("cannot change the owner of " + file.string());
  }
}

// Writes a secret as the kubelet does (pkg/volume/util/atomic_writer.go in Kubernetes). Each file
// is a link through the link ..data, which is replaced in one step. The earlier files are then
// removed.
void WriteSecret(const fs::path& from, const fs::path& volume, const std::string& version,
                 gid_t group, mode_t mode) {
  fs::create_directories(volume / version);
  for (const fs::directory_entry& entry : fs::directory_iterator(from)) {
    const fs::path file = entry.path().filename();
    fs::copy_file(from / file, volume / version / file);
    GiveToGroup(volume / version / file, group, mode);
    if (!fs::is_symlink(volume / file)) {
      fs::create_symlink(fs::path("..data") / file, volume / file);
    }
  }
  const fs::path data = volume / "..data";
  const fs::path earlier = fs::is_symlink(data) ? fs::read_symlink(data) : "";
  fs::create_symlink(version, volume / "..data_tmp");
  fs::rename(volume / "..data_tmp", data);
  if (!earlier.empty()) fs::remove_all(volume / earlier);
}

std::string EnterOwnNetwork() {
  for (const std::string name :
       {"kubectl", "curl", "ip", "unshare", "nsenter", "setpriv", "openssl"}) {
    if (FindProgram(name).empty())
      return name + " is missing; `tests/setup.sh ci tools` installs it";
  }
  // The namespace applies to this thread, and to the threads and processes that it starts.
  if (unshare(CLONE_NEWNET) != 0) return "this process may not create a network namespace";
  const process::Result bridge =
      process::Process({FindProgram("ip"), "-batch", "-"},
                       {.input = "link set lo up\n"
                                 "link add name trial0 type veth peer name trial1\n"
                                 "link delete trial0\n"
                                 // Otherwise the bridge's address changes with its ports.
                                 "link add name pods address 02:00:00:00:00:01 type bridge\n"
                                 "address add 10.0.0.1/16 dev pods\n"
                                 "link set pods up\n"})
          .Wait();
  if (bridge.status != 0) return "the kernel has no bridge or no veth: " + bridge.err;
  umask(022);  // the pods have another user
  return "";
}

}  // namespace

std::string Platform::Prepare() {
  static const std::string kObstacle = EnterOwnNetwork();
  return kObstacle;
}

Platform::Platform(absl::Duration name_delay)
    : name_delay_(name_delay), name_server_([this] { ServeNames(); }) {}

Platform::~Platform() {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  name_server_.join();
  if (!::testing::Test::HasFailure() && std::getenv("TENURE_TEST_LOGS") == nullptr) return;
  for (Pod& pod : pods_) {
    std::cerr << "---- " << pod.placement().name << " at " << pod.placement().address << "\n"
              << pod.process().err();
  }
}

std::string Platform::IssueCertificate(const std::string& name_space, const std::string& name) {
  const fs::path directory = scratch_.path();
  const fs::path issued = directory / "secrets" / name_space / "tenure-tls";
  Output({TENURE_SOURCE_DIR "/examples/kubernetes/certificates.sh", directory / "authority", name,
          name_space});
  fs::remove_all(issued);
  fs::create_directories(issued.parent_path());
  fs::rename(directory / "authority/secret", issued);
  if (const fs::path rules = Volume(name_space, "tenure-rules"); fs::create_directories(rules)) {
    fs::copy_file(directory / "authority/rules", rules / "rules");
    fs::rename(directory / "authority/monitor", issued.parent_path() / "tenure-monitor");
  }
  fs::remove(directory / "authority/rules");
  UpdateMountedSecret(name_space, "tenure-tls", "tls.key");
  std::ifstream certificate(issued / "tls.crt");
  return {std::istreambuf_iterator<char>(certificate), {}};
}

void Platform::SetSecret(const std::string& name_space, const std::string& text) {
  const fs::path secret = fs::path(scratch_.path()) / "secrets" / name_space / "tenure-secret";
  fs::create_directories(secret);
  std::ofstream(secret / "tenure.secret") << text;
  UpdateMountedSecret(name_space, "tenure-secret", "tenure.secret");
}

void Platform::UpdateMountedSecret(const std::string& name_space, const std::string& name,
                                   const std::string& file) {
  const fs::path volume = Volume(name_space, name);
  if (struct stat mounted = {}; stat((volume / file).c_str(), &mounted) == 0) {
    WriteSecret(fs::path(scratch_.path()) / "secrets" / name_space / name, volume,
                absl::StrCat("..", ++secret_versions_), mounted.st_gid,
                mounted.st_mode & ACCESSPERMS);
  }
}

void Platform::AddRule(const std::string& name_space, const std::string& rule) {
  std::ofstream(Volume(name_space, "tenure-rules") + "/rules", std::ios::app) << rule << '\n';
}

std::string Platform::Volume(const std::string& name_space, const std::string& name) const {
  return absl::StrCat(scratch_.path(), "/volumes/", name_space, "/", name);
}

// The pods of a namespace share the volume.
std::string Platform::MountSecret(const Json& pod_template, const std::string& name_space,
                                  const Json& secret) {
  const fs::path directory = scratch_.path();
  const std::string name = secret.at("secretName");
  const fs::path volume = Volume(name_space, name);
  if (!fs::exists(volume)) {
    WriteSecret(
        directory / "secrets" / name_space / name, volume, absl::StrCat("..", ++secret_versions_),
        pod_template.at("spec").at("securityContext").at("fsGroup"), secret.at("defaultMode"));
  }
  return volume;
}

Pod& Platform::Start(const Json& pod_template, const std::string& name_space,
                     const std::string& name, const std::string& service,
                     const std::vector<std::string>& claims) {
  static int started = 0;  // the tests of one process share the bridge
  const int number = ++started;
  Placement placement = {
      .name = name,
      .name_space = name_space,
      .full_name = service.empty()
                       ? name
                       : absl::StrCat(name, ".", service, ".", name_space, ".svc.cluster.local"),
      .address = absl::StrCat("10.0.", 1 + number / 200, ".", 1 + number % 200),
      .link = absl::StrCat("pod", number),
      .root = absl::StrCat(scratch_.path(), "/roots/", number),
      .volumes = {}};
  const Json& spec = pod_template.at("spec");
  const auto claimed = [&](const std::string& claim) {
    std::string disk = Volume(name_space, claim);
    fs::create_directories(disk + "/lost+found");
    GiveToGroup(disk, spec.at("securityContext").at("fsGroup"), 02775);
    return disk;
  };
  for (const Json& volume : spec.at("volumes")) {
    placement.volumes[volume.at("name")] =
        volume.contains("secret") ? MountSecret(pod_template, name_space, volume.at("secret"))
        : volume.contains("configMap")
            ? Volume(name_space, volume.at("configMap").at("name"))
            : claimed(volume.at("persistentVolumeClaim").at("claimName"));
  }
  for (const std::string& claim : claims)
    placement.volumes[claim] = claimed(absl::StrCat(claim, "-", name));
  const std::lock_guard<std::mutex> lock(mutex_);
  Pod& pod = pods_.emplace_back(pod_template, std::move(placement));
  connected_.push_back(&pod);
  WriteNames();
  return pod;
}

void Platform::Publish(const Pod& pod) {
  const Placement& placement = pod.placement();
  const std::lock_guard<std::mutex> lock(mutex_);
  if (names_.contains(placement.full_name) && ++moves_ % 2 == 0) {
    // The first pod of the same StatefulSet that runs. It is a member, with the same certificate.
    const Pod* other = nullptr;
    for (const Pod* candidate : connected_) {
      const Placement& its = candidate->placement();
      if (candidate == &pod || its.name_space != placement.name_space ||
          !names_.contains(its.full_name)) {
        continue;
      }
      if (other == nullptr || its.name < other->placement().name) other = candidate;
    }
    if (other != nullptr) names_[placement.full_name] = other->placement().address;
    WriteNames();
  }
  pending_.push_back({placement.full_name, placement.address, ReadMonotonicClocks() + name_delay_});
  changed_.notify_one();
}

void Platform::Remove(Pod& pod) {
  pod.process().Kill();
  // This fails if the kernel has already removed the link with the pod's network namespace.
  process::Process({FindProgram("ip"), "link", "delete", pod.placement().link}).Wait();
  const std::lock_guard<std::mutex> lock(mutex_);
  std::erase(connected_, &pod);
}

void Platform::ServeNames() {
  std::unique_lock<std::mutex> lock(mutex_);
  while (!stopping_) {
    if (pending_.empty()) {
      changed_.wait(lock);
    } else if (!ReadMonotonicClocks().Reached(pending_.front().due)) {
      changed_.wait_for(lock, std::chrono::milliseconds(10));
    } else {
      names_[pending_.front().name] = pending_.front().address;
      pending_.pop_front();
      WriteNames();
    }
  }
}

void Platform::WriteNames() const {
  for (const Pod* pod : connected_) {
    std::string lines;
    for (const auto& [name, address] : names_) {
      if (name != pod->placement().full_name) absl::StrAppend(&lines, address, " ", name, "\n");
    }
    pod->SetNames(lines);
  }
}

}  // namespace tenure::platform
