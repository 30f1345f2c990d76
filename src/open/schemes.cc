// RegisterScheme and SchemeOf, with the schemes that Tenure has.
#include "open/schemes.h"

#include <algorithm>
#include <list>
#include <mutex>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/missing_part.h"
#include "open/grpc_parts.h"
#include "tenure/own_backend.h"
#ifdef TENURE_WITH_K8S
#include "tenure/k8s/connect.h"
#endif

namespace tenure {
namespace {

// An error suggests only the stores that this library can open.
const char* EtcdForm() {
  return LinkedGrpcParts().open_etcd == nullptr ? "" : "etcd://host:port,host:port,.../PREFIX";
}
#ifdef TENURE_WITH_K8S
constexpr char kK8sForm[] = "k8s://NAMESPACE/PREFIX";
#else
constexpr char kK8sForm[] = "";
#endif

// NOLINTBEGIN(performance-unnecessary-value-param): only a build with the part moves from `client`
absl::StatusOr<Coordinator> OpenEtcd(absl::string_view uri, ConnectOptions client) {
  if (!client.secret_file.empty() || !client.bearer_token_file.empty() || !client.tls_crl.empty() ||
      !client.cluster_id.empty()) {
    return absl::UnimplementedError(
        "on etcd, Tenure has no secret-file, bearer-token-file, tls-crl or cluster-id: leave these "
        "settings out");
  }
  if (const auto open = LinkedGrpcParts().open_etcd) return open(uri, std::move(client));
  return NotInLibrary("etcd");
}

absl::StatusOr<Coordinator> OpenK8s([[maybe_unused]] absl::string_view uri, ConnectOptions client) {
  if (!client.secret_file.empty() || !client.tls_cert.empty() || !client.tls_key.empty() ||
      !client.tls_crl.empty() || !client.cluster_id.empty()) {
    return absl::UnimplementedError(
        "on Kubernetes, Tenure has no secret-file, tls-cert, tls-key, tls-crl or cluster-id: "
        "leave these settings out");
  }
#ifdef TENURE_WITH_K8S
  return k8s::Open(uri, {.coordinator = std::move(client.coordinator),
                         .tls_ca = std::move(client.tls_ca),
                         .token_file = std::move(client.bearer_token_file)});
#else
  return MissingPart("k8s");
#endif
}
// NOLINTEND(performance-unnecessary-value-param)

struct Schemes {
  // Never destroyed, because a static object's destructor may still open a coordinator.
  static Schemes& OfProcess() {
    static Schemes* const schemes = new Schemes();
    return *schemes;
  }

  std::mutex mutex;
  std::list<Scheme> all = {{"etcd", "etcd", EtcdForm(), OpenEtcd},
                           {"k8s", "Kubernetes", kK8sForm, OpenK8s}};
};

}  // namespace

absl::Status NotInLibrary(absl::string_view part) {
  if (!LinkedGrpcParts().linked) {
    return absl::UnimplementedError(
        absl::StrCat("tenure::replica and the C library have no ", part,
                     " part: with the C++ API, link tenure::all instead"));
  }
  return MissingPart(part);
}

absl::Status MissingTransport(TransportKind kind) {
  return kind == TransportKind::kGrpc ? NotInLibrary("gRPC") : MissingPart("http2");
}

absl::Status RegisterScheme(Scheme scheme) {
  const auto is_plain = [](char each) {
    return absl::ascii_islower(each) || absl::ascii_isdigit(each);
  };
  if (scheme.name.empty() || !std::ranges::all_of(scheme.name, is_plain) || !scheme.open) {
    return absl::InvalidArgumentError(
        "a scheme needs a name of lower-case letters and digits, and a function to open it");
  }
  Schemes& schemes = Schemes::OfProcess();
  const std::lock_guard lock(schemes.mutex);
  if (scheme.name == "tenure" || scheme.name == "memory" || scheme.name == "dns" ||
      std::ranges::contains(schemes.all, scheme.name, &Scheme::name))
    return absl::AlreadyExistsError(absl::StrCat("the scheme ", scheme.name, " is taken"));
  schemes.all.push_back(std::move(scheme));
  return absl::OkStatus();
}

const Scheme* SchemeOf(absl::string_view uri) {
  Schemes& schemes = Schemes::OfProcess();
  const std::lock_guard lock(schemes.mutex);
  for (const Scheme& scheme : schemes.all) {
    if (absl::StartsWith(uri, scheme.name + "://")) return &scheme;
  }
  return nullptr;
}

std::string FormsOfSchemes() {
  Schemes& schemes = Schemes::OfProcess();
  const std::lock_guard lock(schemes.mutex);
  std::string forms;
  for (const Scheme& scheme : schemes.all) {
    if (!scheme.form.empty()) absl::StrAppend(&forms, " or ", scheme.form);
  }
  return forms;
}

}  // namespace tenure
