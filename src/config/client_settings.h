// The table of a client's settings. URIs, flags and variables all use it.
#ifndef TENURE_CONFIG_CLIENT_SETTINGS_H_
#define TENURE_CONFIG_CLIENT_SETTINGS_H_

#include <utility>
#include <vector>

#include "config/setting.h"

namespace tenure::config {

// The settings for which `options` has a field. It is a ConnectOptions of a cluster or of etcd, or
// a MemberOptions. It must outlive the settings.
template <typename Options>
std::vector<Setting> ClientSettings(Options& options) {
  std::vector<Setting> settings;
  const auto add = [&settings](const char* name, Field field, const char* help,
                               const char* group = "TLS") {
    settings.push_back({name, std::move(field), help, group, /*ignores_empty_variable=*/true});
  };
  if constexpr (requires { options.secret_file; }) {
    add("secret-file", SecretPathField(options.secret_file),
        "The cluster's secret, from `openssl rand -hex 32`. It gives mutual TLS without "
        "certificates");
  }
  add("tls-cert", PathField(options.tls_cert), "This process's certificate, in PEM");
  add("tls-key", PathField(options.tls_key), "Its private key");
  add("tls-ca", PathField(options.tls_ca), "The authorities to trust");
  if constexpr (requires { options.tls_crl; }) {
    add("tls-crl", PathField(options.tls_crl), "Lists of revoked certificates");
  }
  if constexpr (requires { options.cluster_id; }) {
    add("bearer-token-file", PathField(options.bearer_token_file),
        "A bearer token from the cluster's rules, used instead of a certificate and key");
    add("cluster-id", TextField(options.cluster_id, "ID"),
        "Use only the cluster with this id, as `tenure status` shows it", "");
  }
  add("require-tls", SwitchField(options.require_tls),
      "Refuse connections without TLS. By default on with a secret or certificates, and for a "
      "member that listens or lists a member beyond loopback");
  return settings;
}

}  // namespace tenure::config

#endif  // TENURE_CONFIG_CLIENT_SETTINGS_H_
