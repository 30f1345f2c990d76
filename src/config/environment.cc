#include "config/environment.h"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/cluster_list.h"
#include "base/text.h"
#include "config/edit_distance.h"
#include "config/settings.h"

namespace tenure::config {
namespace {

// What a name has in common with those of etcd and Consul: "data" for "data-dir".
std::string StemOf(absl::string_view name) {
  const std::string letters = absl::StrReplaceAll(name, {{"-", ""}, {"ssl", "tls"}});
  absl::string_view stem = letters;
  for (const char* const prefix : {"initial", "tls", "trusted"}) absl::ConsumePrefix(&stem, prefix);
  for (const char* const suffix :
       {"dir", "directory", "path", "file", "addr", "address", "url", "urls"})
    absl::ConsumeSuffix(&stem, suffix);
  return std::string(stem == "cacert" ? "ca" : stem);
}

// Whether `given` has several words of `setting` in any order, and lacks one at most.
bool HasWordsOf(absl::string_view given, absl::string_view setting) {
  const std::multiset<absl::string_view> own = absl::StrSplit(given, '-');
  const std::multiset<absl::string_view> wanted = absl::StrSplit(setting, '-');
  return own.size() >= 2 && own.size() + 1 >= wanted.size() && std::ranges::includes(wanted, own);
}

// Both are names as in a file, such as "data-dir" and "data".
bool NearlyNames(absl::string_view given, absl::string_view setting) {
  constexpr std::size_t kComparedBytesMax = 64;
  if (given.size() > kComparedBytesMax) return false;
  return StemOf(given) == StemOf(setting) || HasWordsOf(given, setting) ||
         EditDistance(given, setting) <= (setting.size() < 4   ? 0
                                          : setting.size() < 7 ? 1
                                                               : 2);
}

}  // namespace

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

std::vector<std::string> WarningsOfVariables(std::vector<std::string> more) {
  ReplicaOptions unused;
  for (const auto& settings : {MemberSettings(unused), ReplicaSettings(unused)}) {
    for (const Setting& setting : settings) more.push_back(setting.name);
  }
  constexpr absl::string_view kPrefix = "TENURE_";
  std::vector<std::string> warnings;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    absl::string_view variable = *entry;
    variable = variable.substr(0, variable.find('='));
    const auto is_read = [variable](const std::string& name) {
      return VariableOf(name) == variable;
    };
    if (!absl::StartsWithIgnoreCase(variable, kPrefix) || std::ranges::any_of(more, is_read))
      continue;
    const std::string given =
        absl::StrReplaceAll(absl::AsciiStrToLower(variable.substr(kPrefix.size())), {{"_", "-"}});
    std::vector<std::string> near = more;
    std::erase_if(near, [&](const std::string& name) { return !NearlyNames(given, name); });
    if (near.empty()) continue;
    const auto distance = [&](const std::string& name) { return EditDistance(given, name); };
    warnings.push_back(absl::StrCat("ignores the variable ", Shown(variable), ": did you mean ",
                                    VariableOf(std::ranges::min(near, {}, distance)), "?"));
  }
  return warnings;
}

std::vector<std::string> WarningsOfReplicaVariables(absl::string_view cluster, bool has_http) {
  std::vector<std::string> warnings = WarningsOfVariables({"log-level", "log-format"});
  const auto warn_of = [&warnings](const char* variable, const char* why) {
    const char* const value = std::getenv(variable);
    if (value != nullptr && *value != '\0')
      warnings.push_back(absl::StrCat("ignores the variable ", variable, ": ", why));
  };
  if (!ParseClusterList(cluster).ok())
    warn_of("TENURE_DATA", "only a member stores data. List the members in TENURE_CLUSTER");
  warn_of("TENURE_CONFIG", "only `tenure` reads that file. Set a variable for each setting");
  warn_of("TENURE_LEAVE_TIMEOUT", "only `tenure serve` reads it. Pass a limit to Shutdown");
  if (!has_http) warn_of("TENURE_HTTP", "call EnableHttpServer before StartReplica");
  warn_of("TENURE_AUDIT_LOG", "only `tenure serve` writes that file. Set MemberOptions::audit");
  return warnings;
}

absl::Status ReadEnvironment(ReplicaOptions& options) {
  std::vector<Setting> settings = MemberSettings(options);
  for (Setting& setting : ReplicaSettings(options)) settings.push_back(std::move(setting));
  return Apply(EnvironmentValues(settings), settings);
}

}  // namespace tenure::config
