#include "config/environment.h"

#include <cstdlib>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "config/settings.h"

namespace tenure::config {

std::string VariableOf(absl::string_view name) {
  return "TENURE_" + absl::StrReplaceAll(absl::AsciiStrToUpper(name), {{"-", "_"}});
}

absl::string_view WithoutLineEnd(absl::string_view text) {
  return text.substr(0, text.find_last_not_of("\r\n") + 1);
}

Values EnvironmentValues(absl::Span<const Setting> settings) {
  Values values;
  for (const Setting& setting : settings) {
    std::string variable = VariableOf(setting.name);
    const char* const given = std::getenv(variable.c_str());
    if (given == nullptr || (*given == '\0' && setting.ignores_empty_variable)) continue;
    values[setting.name] = {std::string(WithoutLineEnd(given)), std::move(variable)};
  }
  return values;
}

absl::Status ReadEnvironment(ReplicaOptions& options) {
  std::vector<Setting> settings = MemberSettings(options);
  for (Setting& setting : ReplicaSettings(options)) settings.push_back(std::move(setting));
  return Apply(EnvironmentValues(settings), settings);
}

}  // namespace tenure::config
