// The objects that a variant of examples/kubernetes consists of.
#ifndef TENURE_TESTS_PLATFORM_MANIFESTS_H_
#define TENURE_TESTS_PLATFORM_MANIFESTS_H_

#include <string>
#include <vector>

#include "nlohmann/json.hpp"

namespace tenure::platform {

using Json = nlohmann::json;

class Manifests {
 public:
  // Renders the folder examples/kubernetes/`variant` with kubectl, which needs no server for that.
  explicit Manifests(const std::string& variant);

  // The first object of this kind, and with this name if one is given. Throws if there is none.
  Json& Of(const std::string& kind, const std::string& name = "");
  // The Service that governs the StatefulSet. Throws if there is none.
  Json& HeadlessService();

 private:
  std::vector<Json> objects_;
};

}  // namespace tenure::platform

#endif  // TENURE_TESTS_PLATFORM_MANIFESTS_H_
