// Generates the tables of docs/reference/configuration.md.
#include "config/settings.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "cli/flags/serve_options.h"
#include "gtest/gtest.h"
#include "tests/manual/references/generated_part.h"

namespace tenure::manual {
namespace {

std::string SectionOfSettings(const std::string& title,
                              const std::vector<config::Setting>& settings) {
  std::string text = absl::StrCat("\n## ", title, "\n", TableHead({"Key", "Default", "Meaning"}));
  for (const config::Setting& setting : settings) {
    text +=
        TableRow({CodeOf(setting.name), CodeOf(setting.field.print()), MarkdownOf(setting.help)});
  }
  return text;
}

TEST(SettingsReferenceTest, PageHasEachSettingWithItsDefault) {
  cli::ServeOptions options;
  std::vector<config::Setting> common, tls, tuning, of_serve;
  const std::vector<config::Setting> of_members = config::MemberSettings(options.replica);
  for (const config::Setting& setting : cli::ServeSettings(options)) {
    if (std::ranges::count(of_members, setting.name, &config::Setting::name) == 0) {
      of_serve.push_back(setting);
    } else if (setting.group.empty()) {
      common.push_back(setting);
    } else {
      (setting.group == "TLS" ? tls : tuning).push_back(setting);
    }
  }
  ExpectGeneratedPart(
      "docs/reference/configuration.md",
      absl::StrCat(
          SectionOfSettings("Settings", common), SectionOfSettings("Settings of TLS", tls),
          SectionOfSettings("Settings for tuning", tuning),
          SectionOfSettings("Settings of tenure serve", of_serve),
          SectionOfSettings("Settings of replicas", config::ReplicaSettings(options.replica))));
}

}  // namespace
}  // namespace tenure::manual
