#include "config/environment.h"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <ranges>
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
#include "base/tls_settings.h"
#include "config/address.h"
#include "config/edit_distance.h"
#include "config/settings.h"

namespace tenure::config {
namespace {

// What a name has in common with those of etcd and Consul: "data" for "data-dir".
std::string StemOf(absl::string_view name) {
  const std::string letters =
      absl::StrReplaceAll(name, {{"-", ""}, {"ssl", "tls"}, {"certificate", "cert"}});
  if (letters == "addr" || letters == "address") return "address";
  absl::string_view stem = letters;
  for (const char* const prefix : {"initial", "tls", "trusted"}) absl::ConsumePrefix(&stem, prefix);
  for (const char* const suffix :
       {"dir", "directory", "folder", "path", "file", "addr", "address", "url", "urls"})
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
  const auto is_misspelt = [](absl::string_view text, absl::string_view right) {
    return EditDistance(text, right) <= (right.size() < 4 ? 0 : right.size() < 7 ? 1 : 2);
  };
  // Some names consist only of words that StemOf removes, such as "tls" and "url".
  const std::string stem = StemOf(given), stem_of_setting = StemOf(setting);
  const bool has_stems = !stem.empty() && !stem_of_setting.empty();
  return is_misspelt(given, setting) || (has_stems && is_misspelt(stem, stem_of_setting)) ||
         HasWordsOf(given, setting);
}

// Kubernetes sets such variables for each Service, as TENURE_TLS_PORT for one named tenure-tls
// (https://kubernetes.io/docs/concepts/services-networking/service/#environment-variables).
bool IsOfService(absl::string_view variable) {
  return absl::EndsWith(variable, "_PORT") || absl::EndsWith(variable, "_SERVICE_HOST") ||
         absl::StrContains(variable, "_PORT_");
}

// A variable that is ignored, but is nearly that of a setting.
struct NearMiss {
  std::string variable;
  std::string setting;
  bool is_empty = false;
};

// `names` has those of the caller's settings besides those of a replica.
std::vector<NearMiss> NearMisses(std::vector<std::string> names) {
  ReplicaOptions unused;
  for (const auto& settings : {MemberSettings(unused), ReplicaSettings(unused)}) {
    for (const Setting& setting : settings) names.push_back(setting.name);
  }
  constexpr absl::string_view kPrefix = "TENURE_";
  std::vector<NearMiss> misses;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    const std::pair<std::string, absl::string_view> parts =
        absl::StrSplit(*entry, absl::MaxSplits('=', 1));
    const std::string& variable = parts.first;
    if (!absl::StartsWithIgnoreCase(variable, kPrefix) || IsOfService(variable) ||
        std::ranges::contains(names, variable, VariableOf)) {
      continue;
    }
    const std::string given =
        absl::StrReplaceAll(absl::AsciiStrToLower(variable.substr(kPrefix.size())), {{"_", "-"}});
    std::vector<std::string> near = names;
    std::erase_if(near, [&](const std::string& name) { return !NearlyNames(given, name); });
    if (near.empty()) continue;
    const auto distance = [&](const std::string& name) { return EditDistance(given, name); };
    misses.push_back({variable, std::ranges::min(near, {}, distance), parts.second.empty()});
  }
  return misses;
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
  std::vector<std::string> warnings;
  for (const NearMiss& miss : NearMisses(std::move(more))) {
    warnings.push_back(absl::StrCat("ignores the variable ", Shown(miss.variable),
                                    ": did you mean ", VariableOf(miss.setting), "?"));
  }
  return warnings;
}

absl::Status CheckVariablesOfMember(ReplicaOptions options, const Values& given,
                                    std::vector<std::string> more,
                                    std::vector<std::string> protective) {
  InheritTlsFiles(options.member, TlsFilesOf(options.transport));
  ReplicaOptions defaults;
  const std::vector<Setting> chosen = MemberSettings(options);
  const std::vector<Setting> unchosen = MemberSettings(defaults);
  for (const auto& [setting, by_default] : std::views::zip(chosen, unchosen)) {
    if (setting.protects && setting.field.print() == by_default.field.print())
      protective.push_back(setting.name);
  }
  for (const NearMiss& miss : NearMisses(std::move(more))) {
    if (miss.is_empty || given.contains(miss.setting) ||
        !std::ranges::contains(protective, miss.setting)) {
      continue;
    }
    return absl::InvalidArgumentError(absl::StrCat(
        "the variable ", Shown(miss.variable), " has no effect, so this member would run without ",
        miss.setting, ": rename it to ", VariableOf(miss.setting), ", or unset it"));
  }
  return absl::OkStatus();
}

std::vector<std::string> WarningsOfReplicaVariables(absl::string_view cluster, bool has_http) {
  std::vector<std::string> warnings = WarningsOfVariables({"log-level", "log-format"});
  const auto warn_of = [&warnings](const char* variable, const char* why) {
    const char* const value = std::getenv(variable);
    if (value != nullptr && *value != '\0')
      warnings.push_back(absl::StrCat("ignores the variable ", variable, ": ", why));
  };
  if (!ParseClusterList(cluster).ok() && !NameOfReplicas(cluster).has_value())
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
