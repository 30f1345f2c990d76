// Generates the subcommands and flags of docs/reference/cli.md.
#include "cli/flags/flags.h"

#include <algorithm>
#include <cstddef>
#include <map>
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

std::string UsageOf(const HelpOption& option) {
  const bool has_value = option.positional.empty() && !option.value.empty();
  return absl::StrCat(NameOfOption(option), has_value ? "=" + option.value : "");
}

std::string RowOfOption(const HelpOption& option) {
  return TableRow({CodeOf(UsageOf(option)),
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

// As NAME does, if its help is only "The lock's name".
bool ExplainsItself(const HelpOption& option) {
  return !option.positional.empty() &&
         (option.description.ends_with("s name") || option.description.ends_with("s key"));
}

// A nested subcommand is an item of a list, and its arguments are items below that. An
// argument that is in `described` only has its name.
std::string ItemOfNested(const HelpTopic& nested, const std::set<std::string>& left_out,
                         std::set<std::string>& described) {
  EXPECT_TRUE(nested.footer.empty() && nested.subcommands.empty()) << nested.name;
  std::string usage = nested.name;
  std::string arguments;
  std::vector<std::string> repeated;
  for (const HelpOption& option : nested.options) {
    const std::string name = NameOfOption(option);
    if (left_out.contains(name)) continue;
    if (!option.positional.empty()) usage += option.required ? " " + name : " [" + name + "]";
    if (ExplainsItself(option)) continue;
    EXPECT_EQ(option.default_value, "") << name;
    const std::string item =
        absl::StrCat("    - ", CodeOf(UsageOf(option)), ": ", MarkdownOf(option.description), "\n");
    if (described.insert(item).second) {
      arguments += item;
    } else {
      repeated.push_back(CodeOf(name));
    }
  }
  if (!repeated.empty())
    absl::StrAppend(&arguments, "    - ", absl::StrJoin(repeated, ", "), ": as above\n");
  return absl::StrCat("- ", CodeOf(usage), ": ", MarkdownOf(nested.description), "\n", arguments);
}

std::string SectionOfTopic(const HelpTopic& topic, const std::set<std::string>& left_out,
                           const std::set<std::string>& shared_rows) {
  std::string rows;
  std::vector<std::string> shared;
  for (const HelpOption& option : topic.options) {
    if (left_out.contains(NameOfOption(option))) continue;
    if (shared_rows.contains(RowOfOption(option))) {
      shared.push_back(CodeOf(NameOfOption(option)));
    } else {
      rows += RowOfOption(option);
    }
  }
  std::string text =
      absl::StrCat("\n## tenure ", topic.name, "\n", ParagraphsOf(topic.description));
  if (!topic.subcommands.empty()) text += "\n";
  std::set<std::string> described;
  for (const HelpTopic& nested : topic.subcommands)
    text += ItemOfNested(nested, left_out, described);
  if (!rows.empty()) absl::StrAppend(&text, TableHead({"Argument", "Default", "Meaning"}), rows);
  if (!shared.empty())
    text += WrappedParagraph("[Common flags](#common-flags): " + absl::StrJoin(shared, ", "));
  return text + ParagraphsOf(topic.footer);
}

TEST(FlagsReferenceTest, PageHasEachSubcommandAndFlag) {
  const HelpTopic program = cli::DescribeProgram();
  const auto status =
      std::ranges::find(program.subcommands, std::string("status"), &HelpTopic::name);
  ASSERT_NE(status, program.subcommands.end());
  std::set<std::string> common = {"--help"};
  std::string text =
      "\n## Flags of the connection\n" + TableHead({"Argument", "Default", "Meaning"});
  std::vector<std::string> of_settings;
  for (const HelpOption& option : status->options) {
    const std::string name = NameOfOption(option);
    if (option.variable.empty() && name != "--endpoints") continue;
    common.insert(name);
    if (name == "--endpoints") {
      text += RowOfOption(option);
    } else {
      of_settings.push_back(CodeOf(name));
    }
  }
  text += WrappedParagraph("These are [settings](configuration.md) too: " +
                           absl::StrJoin(of_settings, ", "));

  // configuration.md has the settings of `serve`.
  std::set<std::string> settings = {"--help"};
  cli::ServeOptions options;
  for (const config::Setting& setting : cli::ServeSettings(options))
    settings.insert("--" + setting.name);

  // A flag that three subcommands have, with one meaning and default, is described once.
  std::map<std::string, int> counts;
  for (const HelpTopic& topic : program.subcommands) {
    for (const HelpOption& option : topic.options) {
      if (option.positional.empty() && !common.contains(NameOfOption(option)))
        ++counts[RowOfOption(option)];
    }
  }
  std::set<std::string> shared_rows;
  for (const auto& [row, count] : counts) {
    if (count >= 3) shared_rows.insert(row);
  }
  absl::StrAppend(&text, "\n## Common flags\n", TableHead({"Argument", "Default", "Meaning"}),
                  absl::StrJoin(shared_rows, ""));

  for (const HelpTopic& topic : program.subcommands)
    text += SectionOfTopic(topic, topic.name == "serve" ? settings : common, shared_rows);
  ExpectGeneratedPart("docs/reference/cli.md", text);
}

}  // namespace
}  // namespace tenure::manual
