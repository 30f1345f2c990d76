#include "cli/flags/subcommand.h"

#include <algorithm>
#include <cstddef>

#include "CLI/CLI.hpp"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "cli/flags/exit_status.h"
#include "config/client_settings.h"
#include "config/environment.h"
#include "config/settings.h"
#include "config/units.h"

namespace tenure::cli {

Subcommand::Subcommand(CLI::App& program, const std::string& name, const std::string& description)
    : app_(program.add_subcommand(name, description)) {
  if (!Connects()) return;
  ConnectOptions unused;
  // CLI11 only collects the texts, and shows the variables in the help.
  for (const config::Setting& setting : config::ClientSettings(unused)) {
    const std::string flag = "--" + setting.name;
    CLI::Option* const option =
        setting.field.kind == config::Field::Kind::kSwitch
            ? app_->add_flag(flag, setting.help)
            : app_->add_option(flag, setting.help)->type_name(setting.field.placeholder);
    option->envname(config::VariableOf(setting.name));
    if (!setting.group.empty()) option->group(setting.group);
  }
}

bool Subcommand::Connects() const {
  return app_->get_name() != "serve" && app_->get_name() != "restore";
}

absl::StatusOr<ConnectOptions> Subcommand::ClientOptions(absl::string_view query) const {
  ConnectOptions options;
  const std::vector<config::Setting> settings = config::ClientSettings(options);
  config::Values variables = config::EnvironmentValues(settings);
  config::Values flags;
  for (const config::Setting& setting : settings) {
    const CLI::Option* const option = app_->get_option("--" + setting.name);
    // Option::count would also count the variable.
    if (!std::ranges::contains(app_->parse_order(), option)) continue;
    flags[setting.name] = {std::string(config::WithoutLineEnd(option->results().back())),
                           "--" + setting.name};
    variables.erase(setting.name);
  }
  absl::Status valid = config::Apply(variables, settings);
  valid.Update(config::ApplyClusterQuery(query, options));
  valid.Update(config::Apply(flags, settings));
  if (!valid.ok()) return valid;
  return options;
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
         absl::StrCat("Members to ask: host:port,host:port,... or etcd://host:port,.../PREFIX or "
                      "k8s://NAMESPACE/PREFIX (or TENURE_ENDPOINTS, or TENURE_CLUSTER; else ",
                      kDefaultEndpoint, ")"))
      ->type_name("LIST");
}

std::string WithoutLeadingZeros(std::string number) {
  const std::size_t first = number.find_first_not_of(" \t\n\v\f\r+-");
  if (first == number.npos || number.find_first_not_of("0123456789", first) != number.npos)
    return number;
  number.erase(first, std::min(number.find_first_not_of('0', first), number.size() - 1) - first);
  return number;
}

std::string OneLine(absl::string_view text) {
  return absl::StrReplaceAll(absl::StripSuffix(text, "\n"), {{"\n", "; "}});
}

Ending Usage(absl::string_view subcommand, absl::string_view text) {
  return {kExitUsage,
          absl::StrCat("tenure", subcommand.empty() ? "" : " ", subcommand, ": ", OneLine(text))};
}

}  // namespace tenure::cli
