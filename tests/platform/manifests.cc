#include "tests/platform/manifests.h"

#include <sstream>
#include <stdexcept>

#include "tests/platform/programs.h"
#include "tests/support/scratch_directory.h"

namespace tenure::platform {

Manifests::Manifests(const std::string& variant) {
  const for_testing::ScratchDirectory home;
  // `kubectl kustomize` prints only YAML. This removes an annotation that no object has, and prints
  // one JSON value for each object.
  std::istringstream rendered(
      Output({FindProgram("kubectl"), "annotate", "--local", "--output=json",
              "--kustomize=" TENURE_SOURCE_DIR "/examples/kubernetes/" + variant, "unused-"},
             {"HOME=" + home.path(), "KUBECONFIG=" + home.path() + "/none"}));
  while (!(rendered >> std::ws).eof()) rendered >> objects_.emplace_back();
}

Json& Manifests::Of(const std::string& kind, const std::string& name) {
  for (Json& object : objects_) {
    if (object.at("kind") == kind && (name.empty() || object.at("metadata").at("name") == name))
      return object;
  }
  throw std::runtime_error("the manifests have no " + kind + " " + name);
}

Json& Manifests::HeadlessService() {
  const Json name = Of("StatefulSet").at("spec").at("serviceName");
  for (Json& object : objects_) {
    if (object.at("kind") == "Service" && object.at("metadata").at("name") == name &&
        object.at("spec").value("clusterIP", "") == "None") {
      return object;
    }
  }
  throw std::runtime_error("the manifests have no headless Service " + name.dump());
}

}  // namespace tenure::platform
