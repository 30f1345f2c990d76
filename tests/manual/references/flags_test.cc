// Generates the subcommands and flags of docs/reference/cli.md.
#include "cli/flags/flags.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "cli/flags/help_topic.h"
#include "cli/flags/serve_options.h"
#include "gtest/gtest.h"
#include "tests/manual/references/generated_part.h"

namespace tenure::manual {
namespace {

using cli::HelpOption;
using cli::HelpTopic;

std::string NameOfOption(const HelpOption& option) {
  return option.positional.empty() ? option.flags.back() : option.positional;
}

std::string RowOfOption(const HelpOption& option) {
  const bool has_value = option.positional.empty() && !option.value.empty();
  return TableRow({CodeOf(absl::StrCat(NameOfOption(option), has_value ? "=" + option.value : "")),
                   option.required ? "required" : CodeOf(option.default_value),
                   MarkdownOf(option.description)});
}

std::string WrappedParagraph(absl::string_view text) {
  constexpr std::size_t kColumns = 120;
  std::vector<std::string> lines;
  for (const absl::string_view word :
       absl::StrSplit(text, absl::ByAnyChar(" \n"), absl::SkipEmpty())) {
    if (!lines.empty() && lines.back().size() + 1 + word.size() <= kColumns) {
      absl::StrAppend(&lines.back(), " ", word);
    } else {
      lines.emplace_back(word);
    }
  }
  return absl::StrCat("\n", absl::StrJoin(lines, "\n"), "\n");
}

// A line break after a full stop begins a paragraph, as in the man page.
std::string ParagraphsOf(absl::string_view help) {
  const std::string markdown = absl::StrReplaceAll(MarkdownOf(help), {{".\n", ".\n\n"}});
  std::string text;
  for (const absl::string_view paragraph : absl::StrSplit(markdown, "\n\n", absl::SkipWhitespace()))
    text += WrappedParagraph(paragraph);
  return text;
}

std::string SectionOfTopic(const HelpTopic& topic, const std::string& heading,
                           const std::set<std::string>& left_out) {
  std::string rows;
  for (const HelpOption& option : topic.options) {
    if (!left_out.contains(NameOfOption(option))) rows += RowOfOption(option);
  }
  std::string text = absl::StrCat("\n", heading, "\n", ParagraphsOf(topic.description),
                                  rows.empty() ? "" : TableHead({"Argument", "Default", "Meaning"}),
                                  rows, ParagraphsOf(topic.footer));
  for (const HelpTopic& nested : topic.subcommands)
    text += SectionOfTopic(nested, absl::StrCat("#", heading, " ", nested.name), left_out);
  return text;
}

TEST(FlagsReferenceTest, PageHasEachSubcommandAndFlag) {
  const HelpTopic program = cli::DescribeProgram();
  const auto status = std::ranges::find(program.subcommands, "status", &HelpTopic::name);
  ASSERT_NE(status, program.subcommands.end());
  std::set<std::string> common = {"--help"};
  std::string text =
      "\n## Flags of the connection\n" + TableHead({"Argument", "Default", "Meaning"});
  for (const HelpOption& option : status->options) {
    if (option.variable.empty() && NameOfOption(option) != "--endpoints") continue;
    common.insert(NameOfOption(option));
    text += RowOfOption(option);
  }

  // configuration.md has the settings of `serve`.
  std::set<std::string> settings = {"--help"};
  cli::ServeOptions options;
  for (const config::Setting& setting : cli::ServeSettings(options))
    settings.insert("--" + setting.name);

  for (const HelpTopic& topic : program.subcommands) {
    text +=
        SectionOfTopic(topic, "## tenure " + topic.name, topic.name == "serve" ? settings : common);
  }
  ExpectGeneratedPart("docs/reference/cli.md", text);
}

}  // namespace
}  // namespace tenure::manual
