// The fixture for tests of clusters that require TLS, with the certificates that
// examples/certificates.sh makes.
#ifndef TENURE_TESTS_PROCESS_TLS_FIXTURE_H_
#define TENURE_TESTS_PROCESS_TLS_FIXTURE_H_

#include <stdlib.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tenure/tenure.h"
#include "tests/process/cluster.h"

namespace tenure::process {

inline constexpr std::pair<const char*, const char*> kClientTlsFiles[] = {
    {"TENURE_TLS_CERT", "client.pem"},
    {"TENURE_TLS_KEY", "client.key"},
    {"TENURE_TLS_CA", "ca.pem"}};

class TlsTest : public ProcessTest {
 protected:
  static constexpr char kScript[] = TENURE_SOURCE_DIR "/examples/certificates.sh";

  TlsTest() {
    Issue();
    // Every process that a test starts inherits the client's files. Members override them with
    // flags.
    for (const auto& [variable, file] : kClientTlsFiles) {
      setenv(variable, Path(absl::StrCat("certificates/", file)).c_str(), 1);
    }
  }
  ~TlsTest() override {
    for (const auto& [variable, file] : kClientTlsFiles) unsetenv(variable);
  }
  // Issues new certificates. Reuses the authority if the directory already has one.
  void Issue(const std::string& directory = "certificates") {
    const Result issued =
        Process({kScript, Path(directory), "n1", "n2", "n3", "--client=client", "--client=ops"})
            .Wait();
    ASSERT_EQ(issued.status, 0) << issued.err;
  }
  // Starts `tenure` with `certificate` (a path without .pem or .key) instead of the default client
  // certificate.
  Process StartAs(const std::string& certificate, const std::vector<std::string>& arguments,
                  const Cluster& cluster) const {
    return Tenure(arguments, cluster.endpoints(),
                  {.environment = {"TENURE_TLS_CERT=" + Path(certificate + ".pem"),
                                   "TENURE_TLS_KEY=" + Path(certificate + ".key")},
                   .input_stays_open = true});
  }
  // Like StartAs, but waits until the process exits.
  Result RunAs(const std::string& certificate, const std::vector<std::string>& arguments,
               const Cluster& cluster) const {
    return StartAs(certificate, arguments, cluster).Wait();
  }
  absl::StatusOr<Coordinator> OpenAs(const std::string& certificate, const Cluster& cluster) const {
    return Open(absl::StrCat("tenure://", cluster.endpoints(), "?tls_cert=", Path(certificate),
                             ".pem&tls_key=", Path(certificate),
                             ".key&tls_ca=", Path("certificates/ca.pem")));
  }
  // Runs a handshake with `openssl s_client`, and returns its output.
  static Result Handshake(const std::string& address, const std::string& flag) {
    return Process(
               {"/usr/bin/env", "openssl", "s_client", "-alpn", "h2", "-connect", address, flag})
        .Wait();
  }
  bool Presents(const std::string& address, const std::string& file) const {
    return Handshake(address, "-showcerts").out.find(Text(file)) != std::string::npos;
  }
  ClusterOptions Options() const {
    return {.flags = {"--require-tls", absl::StrCat("--tls-cert=", Path("certificates/{id}.pem")),
                      absl::StrCat("--tls-key=", Path("certificates/{id}.key"))}};
  }
};

}  // namespace tenure::process

#endif  // TENURE_TESTS_PROCESS_TLS_FIXTURE_H_
