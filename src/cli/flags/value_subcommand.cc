// The flags of `tenure value`.
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "cli/flags/subcommand.h"

namespace tenure::cli {
namespace {

// Reads NAME:NUMBER. The name may have colons too.
std::optional<Hold> ParseHold(ObjectKind kind, const std::string& text) {
  const std::size_t colon = text.rfind(':');
  if (colon == 0 || colon == text.npos) return std::nullopt;
  Hold hold{kind, text.substr(0, colon)};
  if (!absl::SimpleAtoi(text.substr(colon + 1), &hold.token) || hold.token == 0)
    return std::nullopt;
  return hold;
}

class ValueSubcommand final : public Subcommand {
 public:
  ValueSubcommand(CLI::App& program, std::string* endpoints)
      : Subcommand(program, "value", "Read or write a few bytes that all processes share") {
    CLI::App* const value = app();
    value->require_subcommand(0, 1);
    value->fallthrough();
    get_ = value->add_subcommand("get", "Print the value")->fallthrough();
    set_ = value->add_subcommand("set", "Store VALUE, and print its revision")->fallthrough();
    erase_ = value->add_subcommand("erase", "Make the value absent")->fallthrough();
    CLI::App* const list = value->add_subcommand("list", "List the values")->fallthrough();
    for (CLI::App* const action : {get_, set_, erase_})
      action->add_option("NAME,--name", flags_.name, "The value's name")->required();
    CLI::Option* const word = set_->add_option(
        "VALUE", word_, "The bytes to store. A dash stands for all of standard input");
    set_->add_option_function<std::string>(
            "--value", [this](const std::string& bytes) { flags_.bytes = bytes; },
            "The same, but always taken as it is. So is a VALUE after --")
        ->type_name("TEXT")
        ->excludes(word);
    list->add_option("PREFIX,--name", flags_.name, "Only names that begin with this");
    for (CLI::App* const read : {get_, list})
      read->add_flag("--json", flags_.json, "One JSON object");
    for (CLI::App* const write : {set_, erase_}) AddConditions(write);
    AddDuration(value, "--timeout", &flags_.timeout, "How long to wait for each answer");
    AddEndpoints(value, endpoints);
    value->footer(
        "Exit status: 75 if the revision is another, or if get without --json finds no value; "
        "76 if the term or the lock has ended.\n"
        "Example: tenure value set db/primary 10.0.0.5 --if-term=\"db:$TENURE_FENCING_TOKEN\"");
  }

  Invocation Finish(const std::string& endpoints, std::vector<std::string> /*command*/) override {
    if (app()->get_subcommands().empty()) {
      return Usage("value",
                   "missing subcommand; write get NAME, set NAME VALUE, erase NAME or list");
    }
    flags_.endpoints = endpoints;
    flags_.action = Chosen() == get_     ? ValueFlags::Action::kGet
                    : Chosen() == set_   ? ValueFlags::Action::kSet
                    : Chosen() == erase_ ? ValueFlags::Action::kErase
                                         : ValueFlags::Action::kList;
    if (Chosen() == set_ && set_->count("--value") == 0) {
      if (set_->count("VALUE") == 0)
        return Usage("value", "VALUE is required; see `tenure value --help`");
      if (word_ != "-") flags_.bytes = word_;
    }
    return Chosen() == set_ || Chosen() == erase_ ? FinishConditions() : flags_;
  }

 private:
  // They are read as text, because an unset shell variable must not drop a condition.
  void AddConditions(CLI::App* write) {
    write
        ->add_option("--if-revision", revision_,
                     "Only if the value has this revision; 0: only if it is absent")
        ->type_name("REVISION");
    CLI::Option* const term =
        write
            ->add_option("--if-term", hold_,
                         "Only during a term of an election, given as NAME:TERM")
            ->type_name("HOLD");
    write->add_option("--if-token", hold_, "Only while a lock is held, given as NAME:TOKEN")
        ->type_name("HOLD")
        ->excludes(term);
  }

  Invocation FinishConditions() {
    if (Chosen()->count("--if-revision") > 0 &&
        !absl::SimpleAtoi(revision_, &flags_.if_revision.emplace()))
      return Usage("value",
                   absl::StrCat("--if-revision takes a whole number, not '", revision_, "'"));
    for (const auto& [flag, kind] :
         {std::pair("--if-term", ObjectKind::kElection), {"--if-token", ObjectKind::kLock}}) {
      if (Chosen()->count(flag) == 0) continue;
      flags_.if_held = ParseHold(kind, hold_);
      if (flags_.if_held.has_value()) continue;
      return Usage("value", absl::StrCat(flag, " takes a name, a colon and a number above 0, not '",
                                         hold_, "'"));
    }
    return flags_;
  }

  ValueFlags flags_;
  std::string word_;  // VALUE
  std::string revision_;
  std::string hold_;
  CLI::App* get_ = nullptr;
  CLI::App* set_ = nullptr;
  CLI::App* erase_ = nullptr;
};

}  // namespace

std::unique_ptr<Subcommand> MakeValue(CLI::App& program, std::string* endpoints) {
  return std::make_unique<ValueSubcommand>(program, endpoints);
}

}  // namespace tenure::cli
