#include "cli/flags/subcommand.h"

#include "CLI/CLI.hpp"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "cli/flags/exit_status.h"
#include "config/environment.h"
#include "config/units.h"

namespace tenure::cli {

Subcommand::Subcommand(CLI::App& program, const std::string& name, const std::string& description)
    : app_(program.add_subcommand(name, description)) {
  if (name == "serve") return;    // its TLS flags are among the settings of a member
  if (name == "restore") return;  // it connects to nothing
  // A client reads a variable as a member does, because a probe runs in its member's environment.
  const CLI::Validator trim(
      [](std::string& text) {
        text = std::string(config::WithoutLineEnd(text));
        return std::string(text.empty() ? "has no value: give it one, or leave it out" : "");
      },
      "");
  const auto add = [&](const char* flag, std::string* file, const char* variable,
                       const char* what) {
    app_->add_option(flag, *file, what)
        ->envname(variable)
        ->transform(trim)
        ->type_name("FILE")
        ->group("TLS");
  };
  add("--tls-cert", &tls_.cert, "TENURE_TLS_CERT", "This process's certificate, in PEM");
  add("--tls-key", &tls_.key, "TENURE_TLS_KEY", "Its private key");
  add("--tls-ca", &tls_.ca, "TENURE_TLS_CA", "The authorities to trust");
  add("--tls-crl", &tls_.crl, "TENURE_TLS_CRL", "Lists of revoked certificates");
  add("--bearer-token-file", &tls_.bearer_token, "TENURE_BEARER_TOKEN_FILE",
      "A bearer token from the cluster's rules, used instead of a certificate and key");
  app_->add_option("--cluster-id", tls_.cluster_id,
                   "Use only the cluster with this id, as `tenure status` shows it")
      ->envname("TENURE_CLUSTER_ID")
      ->transform(trim)
      ->type_name("ID");
  app_->add_flag("--require-tls", tls_.required, "Refuse connections without TLS")
      ->envname("TENURE_REQUIRE_TLS")
      ->transform(trim)
      ->group("TLS");
}

CLI::App* Subcommand::Chosen() const { return app_->get_subcommands().front(); }

CLI::Option* AddDuration(CLI::App* app, const std::string& flag, absl::Duration* value,
                         const std::string& help) {
  return app
      ->add_option_function<std::string>(
          flag,
          [flag, value](const std::string& text) {
            const absl::StatusOr<absl::Duration> parsed = config::ParseDuration(text);
            if (!parsed.ok()) {
              throw CLI::ValidationError(flag, std::string(parsed.status().message()));
            }
            *value = *parsed;
          },
          help)
      ->type_name("DURATION")
      ->default_str(absl::FormatDuration(*value));
}

void AddEndpoints(CLI::App* app, std::string* endpoints) {
  app->add_option(
         "--endpoints", *endpoints,
         absl::StrCat("Members to ask: host:port,host:port,... or etcd://host:port,.../PREFIX "
                      "(or TENURE_ENDPOINTS; else ",
                      kDefaultEndpoint, ")"))
      ->type_name("LIST");
}

std::string OneLine(absl::string_view text) {
  return absl::StrReplaceAll(absl::StripSuffix(text, "\n"), {{"\n", "; "}});
}

Ending Usage(absl::string_view subcommand, absl::string_view text) {
  return {kExitUsage,
          absl::StrCat("tenure", subcommand.empty() ? "" : " ", subcommand, ": ", OneLine(text))};
}

}  // namespace tenure::cli
