#include "cli/flags/man_page.h"

#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "tenure/version.h"

namespace tenure::cli {
namespace {

constexpr char kManPageEnd[] = R"(.SH EXIT STATUS
Some subcommands have further statuses, which their sections name.
.TP
.B 0
Success.
.TP
.B 64
A flag, a name or the configuration is invalid, or a permission is missing.
.TP
.B 69
No cluster answered, or a member cannot run.
.SH FILES
.TP
.I /etc/tenure/tenure.conf
The settings of the systemd service that the Debian package installs.
.TP
.I /var/lib/tenure
The data of that service.
.SH SEE ALSO
The folder docs of the source tree has the whole manual.
)";

// Escapes the characters that roff would interpret, or print as typographic signs that a shell does
// not accept (groff_man_style(7), "Portability").
std::string Roff(absl::string_view text) {
  return absl::StrReplaceAll(text, {{"\\", "\\e"},
                                    {"-", "\\-"},
                                    {"'", "\\(aq"},
                                    {"\"", "\\(dq"},
                                    {"`", "\\(ga"},
                                    {"^", "\\(ha"},
                                    {"~", "\\(ti"},
                                    {"\n", " "}});
}

std::string RoffBold(absl::string_view text) { return absl::StrCat("\\fB", Roff(text), "\\fR"); }
std::string RoffItalic(absl::string_view text) { return absl::StrCat("\\fI", Roff(text), "\\fR"); }

// Returns `text` as input lines that roff fills. Text between backquotes becomes bold.
std::string RoffText(absl::string_view text) {
  constexpr std::size_t kLineBytes = 78;  // mandoc's lint reports lines of more than 80
  const std::vector<absl::string_view> parts = absl::StrSplit(text, '`');
  const bool paired = parts.size() % 2 == 1;
  std::string marked = paired ? "" : Roff(text);
  for (std::size_t i = 0; paired && i < parts.size(); ++i) {
    marked += i % 2 == 1 ? RoffBold(parts[i]) : Roff(parts[i]);
  }
  std::vector<std::string> lines;
  for (const absl::string_view word :
       absl::StrSplit(marked, absl::ByAnyChar(" \t"), absl::SkipEmpty())) {
    if (!lines.empty() && lines.back().size() + 1 + word.size() <= kLineBytes) {
      absl::StrAppend(&lines.back(), " ", word);
    } else {
      // A line that begins with a dot would be a request.
      lines.push_back(absl::StrCat(word[0] == '.' ? "\\&" : "", word));
    }
  }
  return lines.empty() ? "" : absl::StrJoin(lines, "\n") + "\n";
}

std::string AsSentence(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text);
  return absl::StrCat(text, text.empty() || absl::EndsWith(text, ".") ? "" : ".");
}

std::string ManUsage(const HelpTopic& topic, const std::string& path) {
  std::string usage = absl::StrCat(RoffBold(path), " [", RoffItalic("flags"), "]\n");
  for (const HelpOption& option : topic.options) {
    if (option.positional.empty()) continue;
    const std::string name = RoffItalic(option.positional) + (option.repeats ? "..." : "");
    absl::StrAppend(&usage, option.required ? name : "[" + name + "]", "\n");
  }
  if (!topic.subcommands.empty()) absl::StrAppend(&usage, "[", RoffItalic("SUBCOMMAND"), "]\n");
  if (topic.runs_command) {
    absl::StrAppend(&usage, RoffBold("--"), " ", RoffItalic("COMMAND"), "...\n");
  }
  return usage;
}

std::string ManOption(const HelpOption& option) {
  std::vector<std::string> forms;
  if (!option.positional.empty()) forms.push_back(RoffItalic(option.positional));
  for (const std::string& flag : option.flags) {
    forms.push_back(RoffBold(flag) + (option.value.empty() ? "" : "=" + RoffItalic(option.value)));
  }
  std::string text = AsSentence(option.description);
  const auto add = [&text](absl::string_view label, absl::string_view fact) {
    if (!fact.empty()) absl::StrAppend(&text, " ", label, ": ", fact, ".");
  };
  if (option.flags.empty() && option.value != "TEXT") add("Form", option.value);
  add("Range", option.range);
  add("Default", option.default_value);
  add("Environment", option.variable);
  add("Not with", absl::StrJoin(option.excludes, ", "));
  return absl::StrCat(".TP\n", absl::StrJoin(forms, ", "), "\n", RoffText(text));
}

// Appends a subsection for each subcommand below `parent`.
void AppendManSubcommands(const HelpTopic& parent, const std::string& parent_path, bool nested,
                          std::string* page) {
  for (const HelpTopic& topic : parent.subcommands) {
    const std::string path = absl::StrCat(parent_path, " ", topic.name);
    absl::StrAppend(page, ".SS \"", Roff(path), "\"\n", ManUsage(topic, path), ".PP\n",
                    RoffText(AsSentence(topic.description)));
    if (nested && topic.inherits_flags) {
      *page += RoffText(absl::StrCat("It also takes the flags of `", parent_path, "`."));
    }
    for (const HelpOption& option : topic.options) {
      // The section OPTIONS has --help once for all subcommands.
      if (option.flags.empty() || option.flags.back() != "--help") *page += ManOption(option);
    }
    // A line break after a full stop begins a paragraph. The others only wrap the text of --help.
    const std::string footer = absl::StrReplaceAll(topic.footer, {{".\n", ".\n\n"}});
    for (const absl::string_view paragraph :
         absl::StrSplit(footer, "\n\n", absl::SkipWhitespace())) {
      absl::StrAppend(page, ".PP\n", RoffText(paragraph));
    }
    AppendManSubcommands(topic, path, /*nested=*/true, page);
  }
}

}  // namespace

std::string ManPage(const HelpTopic& program, absl::string_view date) {
  const std::string summary = program.description.substr(0, program.description.find(". "));
  // mandoc reads a date only with plain hyphens.
  std::string page = absl::StrCat(".TH ", Roff(absl::AsciiStrToUpper(program.name)), " 1 \"",
                                  absl::StrReplaceAll(Roff(date), {{"\\-", "-"}}),
                                  "\" \"Tenure " TENURE_VERSION_STRING "\"\n");
  // Turns off hyphenation, which would split flags, and the stretching of lines.
  page += ".nh\n.ad l\n";
  absl::StrAppend(&page, ".SH NAME\n", RoffText(absl::StrCat(program.name, " - ", summary)),
                  ".SH SYNOPSIS\n", ManUsage(program, program.name), ".SH DESCRIPTION\n",
                  RoffText(absl::StrCat(AsSentence(program.description), " ", program.footer)));
  for (const HelpTopic& topic : program.subcommands) {
    absl::StrAppend(&page, ".TP\n", RoffBold(topic.name), "\n",
                    RoffText(AsSentence(topic.description)));
  }
  page += ".SH OPTIONS\n";
  for (const HelpOption& option : program.options) page += ManOption(option);
  page += ".SH SUBCOMMANDS\n";
  AppendManSubcommands(program, program.name, /*nested=*/false, &page);
  return page + kManPageEnd;
}

}  // namespace tenure::cli
