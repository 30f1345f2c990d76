#include "cli/flags/flags.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "base/tls_settings.h"
#include "cli/flags/completion.h"
#include "cli/flags/exit_status.h"
#include "cli/flags/help_subcommands.h"
#include "cli/flags/help_topic.h"
#include "cli/flags/serve_options.h"
#include "cli/flags/subcommand.h"
#include "config/address.h"
#include "tenure/command.h"
#include "tenure/version.h"

namespace tenure::cli {
namespace {

// Returns "serve, lock, ... and manual".
std::string ListSubcommands(const CLI::App& app) {
  std::vector<std::string> names;
  for (const CLI::App* each : app.get_subcommands([](const CLI::App*) { return true; })) {
    names.push_back(each->get_name());
  }
  return absl::StrCat(absl::StrJoin(names.begin(), names.end() - 1, ", "), " and ", names.back());
}

// Turns CLI11's parse error into a clearer one-line message. `misses_dashes` is true if the
// subcommand needs a COMMAND and `--` was not given.
std::string DescribeParseError(const CLI::ParseError& error, const CLI::App& app,
                               bool misses_dashes) {
  std::string wrong = OneLine(error.what());
  if (dynamic_cast<const CLI::ExtrasError*>(&error) != nullptr) {
    // Rebuilds the list, because CLI11's message has the arguments in reverse order.
    wrong = absl::StrCat("not expected: ", HideSecrets(absl::StrJoin(app.remaining(true), " ")));
    if (app.remaining_size() > 0) wrong += "; put flags after the subcommand";
    if (misses_dashes) wrong += "; put COMMAND after `--`";
  } else if (absl::StrContains(absl::AsciiStrToLower(wrong), "at most 1 required")) {
    wrong = absl::StrCat(wrong.substr(0, wrong.find(':')), " is given more than once");
  } else if (absl::StartsWith(wrong, "Could not convert: ")) {
    wrong = absl::StrCat(wrong.substr(wrong.find(": ") + 2), " is not a valid value");
  }
  // CLI11 calls a missing name "--name". The message uses the positional form instead, which users
  // normally type. --name is only for unusual names.
  const char* const name = app.got_subcommand("member") ? "ID is required" : "NAME is required";
  return absl::StrReplaceAll(
      wrong, {{"--name is required", name}, {"--key is required", "KEY is required"}});
}

// The long options of all subcommands, divided into those with a value ("--ttl") and those without.
struct KnownOptions {
  std::set<std::string> with_value;
  std::set<std::string> without;

  // If two subcommands differ about an option, the one that is added last decides.
  void Add(const CLI::App& app) {
    for (const CLI::Option* option : app.get_options()) {
      for (const std::string& name : option->get_lnames()) {
        const bool is_switch = option->get_items_expected_max() == 0;
        (is_switch ? without : with_value).insert("--" + name);
        (is_switch ? with_value : without).erase("--" + name);
      }
    }
    for (const CLI::App* part : app.get_subcommands([](const CLI::App*) { return true; })) {
      Add(*part);
    }
  }
  bool Has(const std::string& argument) const {
    const std::string name = argument.substr(0, argument.find('='));
    return with_value.contains(name) || without.contains(name);
  }
};

// -h is the only short option, so any other argument with a single dash is the name of a lock, key
// or the like. Randomly generated names may begin with a dash. For CLI11, `++` ends a subcommand.
bool OnlyLooksLikeSyntax(const std::string& argument) {
  const bool has_single_dash = argument.size() > 1 && argument[0] == '-' && argument[1] != '-';
  return (has_single_dash && argument != "-h") || argument == "++";
}

// Rewrites the arguments before `--` that CLI11 would misread. Returns a usage error, if any.
std::optional<Ending> Prepare(const KnownOptions& known, std::vector<std::string>* arguments) {
  std::vector<std::string> prepared;
  std::string wants_value;  // an option such as "--ttl" whose value is the next argument
  int words = 0;            // the arguments so far that are neither an option nor its value
  for (const std::string& argument : *arguments) {
    const std::string subcommand = prepared.empty() ? "" : prepared.front();
    const std::string option = std::exchange(wants_value, "");
    const bool empty = argument.size() > 3 && absl::StartsWith(argument, "--") &&
                       argument.find('=') + 1 == argument.size();
    // An option with an empty value usually comes from an unset shell variable, as in
    // `--data="$DIR"`, `--data "$DIR"` or `--data=$DIR`. That is an error for the flags of `serve`
    // and `restore`, for connection flags, and for switches.
    const std::string& without = argument.empty() ? option : argument;
    const bool needs_value =
        absl::StartsWith(without, "--endpoints") || absl::StartsWith(without, "--tls-") ||
        absl::StartsWith(without, "--cluster-id") || absl::StartsWith(without, "--bearer-") ||
        absl::StartsWith(without, "--secret-file") || subcommand == "serve" ||
        subcommand == "restore" ||
        (empty && argument != "--help=" &&
         known.without.contains(argument.substr(0, argument.size() - 1)));
    if ((empty || (argument.empty() && !option.empty())) && needs_value) {
      return Usage(subcommand,
                   absl::StrCat(without, " has no value: give it one, or leave it out"));
    }
    if (subcommand.empty() && argument.size() > 2 && argument[0] == '-' && argument[1] != '-') {
      return Usage("", absl::StrCat("there is no option '", argument, "'; see `tenure --help`"));
    }
    if (!option.empty() && known.Has(argument)) {
      return Usage(subcommand, absl::StrCat(option, " has no value: ", argument, " follows it"));
    }
    if (absl::StartsWith(argument, "--help=")) {  // CLI11 would print help and run nothing
      return Usage(subcommand, "--help takes no value");
    }
    if (empty) {
      prepared.push_back(argument.substr(0, argument.size() - 1));
      prepared.emplace_back();  // an explicit empty value, or CLI11 would take the next argument
    } else if (option.empty() && !subcommand.empty() && OnlyLooksLikeSyntax(argument)) {
      // In `value set NAME -1`, the fourth word is the value.
      const bool is_value = subcommand == "value" && words == 3;
      prepared.push_back((is_value ? "--value=" : "--name=") + argument);
      ++words;
    } else {
      if (option.empty() && !absl::StartsWith(argument, "--")) ++words;
      prepared.push_back(argument);
      if (known.with_value.contains(argument)) wants_value = argument;
    }
  }
  *arguments = std::move(prepared);
  return std::nullopt;
}

// In `value set`, `--` is followed by VALUE, or by NAME and VALUE. Appends those `words` to `own`.
bool TakeAsValue(const std::vector<std::string>& words, std::vector<std::string>& own) {
  if (own.empty() || own[0] != "value" || !std::ranges::contains(own, absl::string_view("set")))
    return false;
  if (words.empty() || words.size() > 2) return false;
  if (words.size() == 2) own.push_back("--name=" + words.front());
  own.push_back("--value=" + words.back());
  return true;
}

// Completes and normalizes `endpoints`, and returns the settings of the connection.
absl::StatusOr<ConnectOptions> ResolveConnection(const Subcommand& subcommand,
                                                 std::string& endpoints) {
  const absl::StatusOr<std::string> given =
      endpoints.empty() ? EndpointsOfClusterVariable(subcommand.Probes()) : endpoints;
  if (!given.ok()) return given.status();
  const absl::string_view text = absl::StripAsciiWhitespace(*given);
  if (absl::Status plain = config::RefusePassword(text); !plain.ok()) return plain;
  endpoints = std::string(text);
  // Another store reads the settings of its URI itself.
  if (config::IsOtherStore(text)) return subcommand.ClientOptions("");
  const std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(text, absl::MaxSplits('?', 1));
  endpoints = absl::StrJoin(config::SplitEndpoints(parts.first), ",");
  if (!endpoints.empty()) return subcommand.ClientOptions(parts.second);
  return absl::InvalidArgumentError(
      "--endpoints, TENURE_ENDPOINTS or TENURE_CLUSTER has no address");
}

// Runs CLI11's parser. Returns the help, the version or a usage error, or nothing if the arguments
// name a subcommand to run.
std::optional<Ending> Parse(CLI::App& app,
                            const std::vector<std::unique_ptr<Subcommand>>& subcommands,
                            std::vector<std::string> own, bool has_command) {
  // Reports an unknown subcommand here. CLI11 would complain about the later arguments instead.
  const auto is_first = [&own](const CLI::App* known) { return known->get_name() == own[0]; };
  const std::vector<CLI::App*> known = app.get_subcommands([](CLI::App*) { return true; });
  if (!own.empty() && !absl::StartsWith(own[0], "-") && std::ranges::none_of(known, is_first)) {
    return Usage("", absl::StrCat("there is no subcommand '", own[0], "'; there are ",
                                  ListSubcommands(app), "; see `tenure --help`"));
  }
  try {
    // CLI11 expects the arguments in reverse order.
    std::ranges::reverse(own);
    app.parse(std::move(own));
  } catch (const CLI::CallForHelp&) {
    return Ending{kExitOk, app.help()};
  } catch (const CLI::CallForVersion& version) {
    return Ending{kExitOk, version.what()};
  } catch (const CLI::ParseError& error) {
    const std::vector<CLI::App*> given = app.get_subcommands();
    const std::string used = given.empty() ? "" : given.back()->get_name() + " ";
    bool misses_dashes = false;
    for (const auto& subcommand : subcommands) {
      if (!subcommand->app()->parsed()) continue;
      misses_dashes = subcommand->RunsCommand() && !has_command;
    }
    return Usage(absl::StripSuffix(used, " "),
                 absl::StrCat(DescribeParseError(error, app, misses_dashes), "; see `tenure ", used,
                              "--help`"));
  }
  if (app.get_subcommands().empty()) {
    return Usage("", absl::StrCat("missing subcommand; choose from ", ListSubcommands(app),
                                  "; see `tenure --help`"));
  }
  return std::nullopt;
}

std::vector<std::unique_ptr<Subcommand>> AddSubcommands(CLI::App& app, std::string* endpoints) {
  app.description(
      "Distributed locks, leader election and idempotent operations. `tenure SUBCOMMAND --help` "
      "lists all flags.");
  app.name("tenure");
  app.require_subcommand(0, 1);
  app.set_version_flag(
      "--version", absl::StrCat("tenure " TENURE_VERSION_STRING "\nwire protocol ",
                                kWireProtocolVersion, "\nmachine version ", kNewestMachineVersion,
                                "\ndata format ", kDataFormatVersion));
  std::vector<std::unique_ptr<Subcommand>> subcommands;
  for (const auto make : {MakeServe, MakeInit, MakeLock, MakeElect, MakeOnce, MakeWork, MakeValue,
                          MakeWatch, MakeBreak, MakeForget, MakeStatus, MakeInspect, MakeHistory,
                          MakeMembers, MakeQuota, MakeLimit, MakeBackup, MakeRestore, MakeBench}) {
    subcommands.push_back(make(app, endpoints));
  }
  return subcommands;
}

HelpTopic DescribeProgram(const CLI::App& app,
                          const std::vector<std::unique_ptr<Subcommand>>& subcommands) {
  std::set<const CLI::App*> running_commands;
  for (const auto& subcommand : subcommands) {
    if (subcommand->RunsCommand()) running_commands.insert(subcommand->app());
  }
  return DescribeHelp(app, running_commands);
}

}  // namespace

HelpTopic DescribeProgram() {
  CLI::App app;
  std::string endpoints;
  const std::vector<std::unique_ptr<Subcommand>> subcommands = AddSubcommands(app, &endpoints);
  const HelpSubcommands help(app);
  return DescribeProgram(app, subcommands);
}

Invocation ParseArguments(const std::vector<std::string>& arguments,
                          const std::string& environment_endpoints, ConnectOptions* client) {
  // Everything after `--` belongs to COMMAND. CLI11 would split an argument such as `[a,b]`.
  const auto dashes = std::ranges::find(arguments, std::string("--"));
  bool has_command = dashes != arguments.end();
  std::vector<std::string> own(arguments.begin(), dashes);
  std::vector<std::string> command;
  if (has_command) command.assign(dashes + 1, arguments.end());
  if (has_command && TakeAsValue(command, own)) has_command = false;
  if (!own.empty() && own[0] == "help") {
    own.erase(own.begin());
    own.emplace_back("--help");
  }

  CLI::App app;
  std::string endpoints;
  const std::vector<std::unique_ptr<Subcommand>> subcommands = AddSubcommands(app, &endpoints);
  HelpSubcommands help(app);
  // The words of an unfinished command line must not reach the parser.
  if (!arguments.empty() && arguments[0] == "__complete") {
    return Ending{kExitOk, CompleteWords(DescribeProgram(app, subcommands),
                                         {arguments.begin() + 1, arguments.end()})};
  }

  KnownOptions options;
  options.Add(app);
  const auto is_named = [&own](const CLI::App* part) {
    return !own.empty() && part->get_name() == own[0];
  };
  for (const CLI::App* const named : std::as_const(app).get_subcommands(is_named))
    options.Add(*named);
  if (std::optional<Ending> wrong = Prepare(options, &own)) return *std::move(wrong);

  if (std::optional<Ending> ending = Parse(app, subcommands, std::move(own), has_command))
    return *std::move(ending);
  const CLI::App* const given = app.get_subcommands().front();
  const auto chosen = std::ranges::find_if(
      subcommands, [given](const auto& subcommand) { return subcommand->app() == given; });
  if (has_command && (help.Given() || !(*chosen)->RunsCommand())) {
    return Usage(given->get_name(), "takes no COMMAND: leave out what follows `--`");
  }
  if (help.Given()) return help.Finish(DescribeProgram(app, subcommands));
  if ((*chosen)->Connects()) {
    if (endpoints.empty()) endpoints = environment_endpoints;
    absl::StatusOr<ConnectOptions> connection = ResolveConnection(**chosen, endpoints);
    if (!connection.ok()) return Usage(given->get_name(), connection.status().message());
    if (client != nullptr) *client = *std::move(connection);
  }
  return (*chosen)->Finish(endpoints, std::move(command));
}

}  // namespace tenure::cli
