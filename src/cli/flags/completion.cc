#include "cli/flags/completion.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/string_view.h"

namespace tenure::cli {
namespace {

// The subcommand that the words so far have chosen, and the flags that it accepts.
class CompletionPlace {
 public:
  explicit CompletionPlace(const HelpTopic& program) { Enter(program); }

  // Enters the subcommand that `word` names, if there is one.
  void Follow(const std::string& word) {
    const auto named = std::ranges::find_if(
        topic_->subcommands, [&word](const HelpTopic& each) { return each.name == word; });
    if (named == topic_->subcommands.end()) return;
    // The program's own flags, such as --version, are of no use after a subcommand.
    if (!named->inherits_flags || depth_ == 0) flags_.clear();
    ++depth_;
    Enter(*named);
  }

  // Returns the option if `flag` is known here and takes a value, or else null.
  const HelpOption* WithValue(const std::string& flag) const {
    const auto found = flags_.find(flag);
    return found == flags_.end() || found->second->value.empty() ? nullptr : found->second;
  }

  // Returns the lines for the subcommands or flags that begin with `typed`.
  std::string Offer(absl::string_view typed) const {
    std::string lines;
    const auto offer = [&](absl::string_view word, absl::string_view description) {
      if (!absl::StartsWith(word, typed)) return;
      // A menu has room for the first sentence.
      description = description.substr(0, description.find(". "));
      absl::StrAppend(&lines, word, "\t",
                      absl::StrReplaceAll(description, {{"\n", " "}, {"\t", " "}}), "\n");
    };
    for (const HelpTopic& topic : topic_->subcommands) offer(topic.name, topic.description);
    if (!absl::StartsWith(typed, "-")) return lines;
    for (const auto& [flag, option] : flags_) {
      offer(option->value.empty() ? flag : flag + "=", option->description);
    }
    if (topic_->runs_command) offer("--", "COMMAND follows");
    return lines;
  }

  bool takes_file() const {
    return std::ranges::any_of(
        topic_->options, [](const HelpOption& option) { return option.positional == "FILE"; });
  }
  bool runs_command() const { return topic_->runs_command; }

 private:
  void Enter(const HelpTopic& topic) {
    topic_ = &topic;
    for (const HelpOption& option : topic.options) {
      for (const std::string& flag : option.flags) flags_[flag] = &option;
    }
  }

  const HelpTopic* topic_ = nullptr;
  int depth_ = 0;
  std::map<std::string, const HelpOption*> flags_;
};

std::string CompleteValue(const HelpOption* option) {
  if (option != nullptr && option->value == "FILE") return "files\n";
  if (option != nullptr && option->value == "DIR") return "directories\n";
  return "words\n";
}

}  // namespace

std::string CompleteWords(const HelpTopic& program, const std::vector<std::string>& words) {
  CompletionPlace place(program);
  const HelpOption* awaits_value = nullptr;
  for (std::size_t i = 0; i + 1 < words.size(); ++i) {
    if (words[i] == "--") return place.runs_command() ? "command\n" : "words\n";
    if (awaits_value != nullptr) {
      awaits_value = nullptr;
    } else {
      awaits_value = place.WithValue(words[i]);
      place.Follow(words[i]);
    }
  }
  if (awaits_value != nullptr) return CompleteValue(awaits_value);
  const std::string typed = words.empty() ? "" : words.back();
  if (const std::size_t equals = typed.find('='); equals != std::string::npos) {
    return CompleteValue(place.WithValue(typed.substr(0, equals)));
  }
  if (place.takes_file() && !absl::StartsWith(typed, "-")) return "files\n";
  return "words\n" + place.Offer(typed);
}

}  // namespace tenure::cli
