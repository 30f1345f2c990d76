// The flags of `tenure history`.
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "cli/flags/moment.h"
#include "cli/flags/subcommand.h"
#include "config/units.h"

namespace tenure::cli {
namespace {

class HistorySubcommand final : public Subcommand {
 public:
  HistorySubcommand(CLI::App& program, std::string* endpoints)
      : Subcommand(program, "history", "Show who lost what, when and why, and who got it next") {
    CLI::App* const history = app();
    name_ = history->add_option("NAME,--name", flags_.name,
                                "Only this lock or election, or this SCOPE/KEY");
    searches_ = {
        name_,
        history->add_flag("--prefix", flags_.by_prefix, "All names that begin with NAME")
            ->needs(name_),
        history
            ->add_option("--contains", flags_.contains, "Only names or holders that contain this")
            ->type_name("TEXT"),
        history
            ->add_option("--since", flags_.since,
                         "From this time on: 2h (ago), 03:10, or 2026-03-01T03:10:00Z")
            ->type_name("TIME"),
        history->add_option("--until", flags_.until, "Up to and including this time")
            ->type_name("TIME"),
        history->add_flag("--losses", flags_.only_losses, "Only losses"),
        history->add_option("--last", flags_.last, "Only the newest N records")
            ->type_name("N")
            ->transform(WithoutLeadingZeros)
            ->check(CLI::Range(1, 100'000'000))};
    history->add_flag("--json", flags_.json, "One JSON object");
    AddDuration(history, "--timeout", &flags_.timeout, "How long to wait for each answer");
    AddEndpoints(history, endpoints);
    settings_ = {
        history->add_flag("--settings", flags_.settings,
                          "Show what is recorded, instead of the records"),
        history->add_option("--record", flags_.record,
                            "Also record ordinary grants and releases of these names; * for all"),
        history->add_option("--stop-recording", flags_.stop_recording, "Undo a --record"),
        history
            ->add_option("--bytes", bytes_,
                         "The history's memory in each member; 0 erases it and records nothing")
            ->type_name("SIZE")};
    for (CLI::Option* const prefixes : {settings_[1], settings_[2]})
      prefixes->type_name("PREFIX")->allow_extra_args(false);
    for (CLI::Option* const setting : settings_) setting->group("Settings");
    history->footer(
        "Example: tenure history printer/3 --since=2h\n"
        "Times are in this machine's zone, or in the one that TZ names, such as Asia/Tokyo.");
  }

  Invocation Finish(const std::string& endpoints, std::vector<std::string> /*command*/) override {
    flags_.endpoints = endpoints;
    if (const CLI::Option* const setting = FirstGiven(settings_)) {
      if (const CLI::Option* const search = FirstGiven(searches_)) {
        return Usage("history",
                     absl::StrCat(setting->get_name(), " concerns the settings: leave out ",
                                  search == name_ ? "NAME" : search->get_name()));
      }
      return FinishSettings();
    }
    if (name_->count() > 0 && flags_.name.empty())
      return Usage("history", "NAME is empty: give a name, or leave it out");
    for (const auto& [flag, text] :
         {std::pair("--since", flags_.since), {"--until", flags_.until}}) {
      if (app()->count(flag) == 0) continue;
      const absl::Status valid = ParseMoment(text, absl::UnixEpoch(), absl::UTCTimeZone()).status();
      if (!valid.ok()) return Usage("history", absl::StrCat(flag, ": ", valid.message()));
    }
    return flags_;
  }

 private:
  static const CLI::Option* FirstGiven(const std::vector<CLI::Option*>& options) {
    for (const CLI::Option* const option : options) {
      if (option->count() > 0) return option;
    }
    return nullptr;
  }

  Invocation FinishSettings() {
    flags_.settings = true;
    for (std::vector<std::string>* const prefixes : {&flags_.record, &flags_.stop_recording}) {
      for (std::string& prefix : *prefixes) {
        if (prefix.empty()) return Usage("history", "a PREFIX is empty: write '*' for all names");
        if (absl::EndsWith(prefix, "*")) prefix.pop_back();
      }
    }
    if (app()->count("--bytes") == 0) return flags_;
    flags_.bytes_max = config::ParseSize(bytes_);
    if (flags_.bytes_max.has_value()) return flags_;
    return Usage("history", absl::StrCat("--bytes takes ", config::kSizeHint));
  }

  HistoryFlags flags_;
  std::string bytes_;
  CLI::Option* name_;
  std::vector<CLI::Option*> searches_;
  std::vector<CLI::Option*> settings_;
};

}  // namespace

std::unique_ptr<Subcommand> MakeHistory(CLI::App& program, std::string* endpoints) {
  return std::make_unique<HistorySubcommand>(program, endpoints);
}

}  // namespace tenure::cli
