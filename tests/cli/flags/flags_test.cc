// Tests the parsing of the command line, and its one-line usage errors.
#include "cli/flags/flags.h"

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "cli/flags/exit_status.h"
#include "cli/flags/serve_options.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tenure/version.h"

namespace tenure::cli {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

Invocation Parse(const std::vector<std::string>& arguments, const std::string& environment = "") {
  return ParseArguments(arguments, environment);
}

MemberOptions MemberOf(const ServeFlags& flags) { return OptionsOf(flags).replica.member; }

// Returns the usage error, or "(accepted)". Expects an error to be one line with exit status 64.
std::string UsageError(const std::vector<std::string>& arguments) {
  const Invocation invocation = Parse(arguments);
  const Ending* ending = std::get_if<Ending>(&invocation);
  if (ending == nullptr) return "(accepted)";
  EXPECT_EQ(ending->status, kExitUsage) << ending->text;
  EXPECT_THAT(ending->text, Not(HasSubstr("\n")));
  return ending->text;
}

TEST(Flags, BenchRefusesARunThatWouldNotEndOrCouldTouchOthersNames) {
  EXPECT_EQ(std::get<BenchFlags>(Parse({"bench", "keys", "--rate=010"})).load.per_second, 10u);
  for (const char* flag : {"--duration=inf", "--duration=0", "--wait=inf", "--timeout=inf",
                           "--rate=0", "--rate=-1", "--concurrency=0", "--names=", "semaphores"}) {
    EXPECT_THAT(UsageError({"bench", flag}), HasSubstr("tenure bench: ")) << flag;
  }
  EXPECT_THAT(UsageError({"bench", "--rate=1", "--concurrency=1"}), HasSubstr("excludes"));
}

TEST(Flags, LockParsesFlagsAndPassesArgumentsAfterDoubleDashUnchanged) {
  const Invocation invocation = Parse({"lock", "a,b", "--wait=500ms", "--ttl=1m", "--value=[x]",
                                       "--", "sh", "-c", "[a,b]", "--", "--wait=1s", ""});
  const LockFlags& flags = std::get<LockFlags>(invocation);
  EXPECT_EQ(flags.name, "a,b");
  EXPECT_EQ(flags.wait, absl::Milliseconds(500));
  EXPECT_EQ(flags.ttl, absl::Minutes(1));
  EXPECT_EQ(flags.grace, absl::Seconds(5));
  EXPECT_EQ(flags.value, "[x]");
  EXPECT_EQ(flags.endpoints, "127.0.0.1:7400");
  EXPECT_THAT(flags.command, ElementsAre("sh", "-c", "[a,b]", "--", "--wait=1s", ""));
}

TEST(Flags, LockNameWithBracketsAndCommaIsNotSplitIntoList) {
  EXPECT_EQ(std::get<LockFlags>(Parse({"lock", "[a,b]", "--", "true"})).name, "[a,b]");
}

// Such names do occur: one in 64 random base64url names begins with a dash.
TEST(Flags, NameWithLeadingDashNeedsNoEscaping) {
  EXPECT_EQ(std::get<LockFlags>(Parse({"lock", "-x", "--ttl", "5s", "--", "true"})).name, "-x");
  EXPECT_EQ(std::get<OnceFlags>(Parse({"once", "-hQ3xY", "--", "true"})).name, "-hQ3xY");
  EXPECT_EQ(std::get<ElectFlags>(Parse({"elect", "-1", "--", "true"})).name, "-1");
  EXPECT_EQ(std::get<InspectFlags>(Parse({"inspect", "key", "-k"})).name, "-k");
  EXPECT_EQ(std::get<BreakFlags>(Parse({"break", "lock", "-k", "--json"})).name, "-k");
  EXPECT_EQ(std::get<WatchFlags>(Parse({"watch", "election", "-e"})).name, "-e");
  EXPECT_EQ(std::get<ForgetFlags>(Parse({"forget", "key", "-k"})).key, "-k");
  EXPECT_EQ(std::get<LockFlags>(Parse({"lock", "x", "--value", "-v", "--", "true"})).value, "-v");
  EXPECT_EQ(std::get<QuotaFlags>(Parse({"quota", "names", "-n", "--locks=1"})).quota.whose, "-n");
  EXPECT_EQ(std::get<QuotaFlags>(Parse({"quota", "client", "-c", "--locks=1"})).quota.whose, "-c");
  for (const char* const change : {"remove", "promote", "transfer", "recover"}) {
    EXPECT_EQ(std::get<MemberFlags>(Parse({"member", change, "-h1"})).name, "-h1");
  }
  EXPECT_EQ(std::get<MemberFlags>(Parse({"member", "add", "-h1=a:1"})).name, "-h1");
  // Before the subcommand, an argument with a dash is an option and not a name.
  EXPECT_THAT(UsageError({"-h5", "lock", "x", "--", "true"}), HasSubstr("no option '-h5'"));
  // A name that looks like an option can be passed with --name= or --key=, which accept any text.
  for (const char* const name : {"--help", "-h", "--wait=1s", "a b", "="}) {
    EXPECT_EQ(
        std::get<LockFlags>(Parse({"lock", std::string("--name=") + name, "--", "true"})).name,
        name);
    EXPECT_EQ(std::get<OnceFlags>(Parse({"once", std::string("--key=") + name, "--", "true"})).name,
              name);
  }
  EXPECT_EQ(std::get<Ending>(Parse({"once", "-h"})).status, kExitOk);
}

TEST(Flags, LockElectAndOnceAcceptUntilIdleFlagBeforeDoubleDash) {
  const char* const flag = "--until-idle";
  EXPECT_TRUE(std::get<LockFlags>(Parse({"lock", "x", flag, "--", "true"})).until_idle);
  EXPECT_TRUE(std::get<ElectFlags>(Parse({"elect", "x", flag, "--", "true"})).until_idle);
  EXPECT_TRUE(std::get<OnceFlags>(Parse({"once", "x", flag, "--", "true"})).until_idle);
  EXPECT_FALSE(std::get<LockFlags>(Parse({"lock", "x", "--", "true", flag})).until_idle);
}

TEST(Flags, MissingOrEmptyOptionValueIsRejected) {
  EXPECT_THAT(UsageError({"serve", "--data", "--new"}),
              HasSubstr("--data has no value: --new follows it"));
  EXPECT_THAT(UsageError({"lock", "x", "--value", "--ttl=5s", "--", "true"}), HasSubstr("--value"));
  for (const char* const flag : {"--data", "--permissions", "--tls-ca", "--id", "--cluster"}) {
    EXPECT_THAT(UsageError({"serve", flag, "", "--new"}),
                HasSubstr(absl::StrCat(flag, " has no value")));
  }
  EXPECT_THAT(UsageError({"status", "--require-tls="}), HasSubstr("--require-tls= has no value"));
  EXPECT_THAT(UsageError({"status", "--endpoints", ""}), HasSubstr("--endpoints has no value"));
  for (const char* const none : {",", " ", "tenure://,"}) {
    EXPECT_THAT(UsageError({"status", absl::StrCat("--endpoints=", none)}),
                HasSubstr("has no address"));
  }
  EXPECT_EQ(std::get<LockFlags>(Parse({"lock", "x", "--value", "", "--", "true"})).value, "");
}

TEST(Flags, LimitsTakeCountsSizesDurationsAndNone) {
  const ClusterLimits limits{.key_memory_bytes = std::uint64_t{8} << 30,
                             .keys = kNoLimit,
                             .sessions = 5,
                             .ttl_min_ns = 2'000'000'000,
                             .ttl_max_ns = 86'400'000'000'000};
  const std::string first = "key_memory_bytes=8GiB,keys=none,ttl_min_ns=2000000000";
  EXPECT_EQ(std::get<LimitFlags>(Parse({"limit", first, "sessions=5", "ttl_max_ns=1d"})).limits,
            limits);
  EXPECT_EQ(std::get<LimitFlags>(Parse({"limit", "--json"})).limits, ClusterLimits());
  const MemberOptions serve = MemberOf(
      std::get<ServeFlags>(Parse({"serve", "--limits", first, "--limits=sessions=5,ttl_max_ns=24h",
                                  "--log-bytes-max=2GiB", "--snapshot-log-bytes=4096"})));
  EXPECT_EQ(serve.limits, limits);
  EXPECT_EQ(serve.log_bytes_max, std::size_t{2} << 30);
  EXPECT_EQ(serve.snapshot_log_bytes, 4096u);
}

TEST(Flags, BadLimitIsRejectedWithWhatToWrite) {
  for (const char* const bad :
       {"keys=0", "keys=-1", "keys=", "keys=1KiB", "keys=9007199254740992",
        "keys=18446744073709551617", "outcome_bytes=8192TiB", "outcome_bytes=16777217TiB",
        "outcome_bytes=1GB", "outcome_bytes=1.5GiB", "response_bytes=none", "ttl_max_ns=30",
        "ttl_max_ns=-5s", "ttl_max_ns=inf"}) {
    EXPECT_THAT(UsageError({"limit", bad}),
                HasSubstr(absl::StrCat(bad, "' is not allowed: write")));
  }
  EXPECT_THAT(UsageError({"limit", "response_bytes=2MiB"}), HasSubstr("from 256 to 1MiB"));
  EXPECT_THAT(UsageError({"limit", "ttl_max_ns=30"}), HasSubstr("like 30s, at least 1s"));
  EXPECT_THAT(UsageError({"limit", "keys"}), HasSubstr("is not NAME=VALUE"));
  EXPECT_THAT(UsageError({"limit", "keys=1", "keys=2"}), HasSubstr("twice"));
  EXPECT_THAT(UsageError({"serve", "--limits=key=1"}),
              HasSubstr("--limits: 'key' is not a limit; the limits are key_memory_bytes keys"));
  EXPECT_THAT(UsageError({"serve", "--log-bytes-max=1G"}), HasSubstr("is not a size"));
}

TEST(Flags, NegativeQuotaIsRejected) {
  EXPECT_THAT(UsageError({"quota", "client", "a", "--locks=-1"}), HasSubstr("--locks"));
}

TEST(Flags, DurationWithDaysIsParsedAndMalformedDaysAreRejected) {
  const auto retention = [](const std::string& text) {
    return std::get<OnceFlags>(Parse({"once", "k", "--retention=" + text, "--", "true"})).retention;
  };
  EXPECT_EQ(retention("7d"), absl::Hours(7 * 24));
  EXPECT_EQ(retention("1d12h"), absl::Hours(36));
  EXPECT_EQ(retention("0.5d"), absl::Hours(12));
  for (const char* const wrong : {"d", "1d2", "-1d", "infd", "1dd"}) {
    EXPECT_THAT(UsageError({"once", "k", std::string("--retention=") + wrong, "--", "true"}),
                HasSubstr("7d"));
  }
}

// Each row gives a flag and one character for each entry of `values`: + if the parser accepts that
// value, - if not. The member and the client reject some values that the parser accepts;
// tests/client/durations_test.cc tests those.
TEST(Flags, EachDurationFlagAcceptsOrRejectsNegativeZeroTinyHugeAndInfiniteValues) {
  const std::vector<std::string> values = {"-inf",   "-1ms",          "nan", "0", "1ns",
                                           "73000d", "365000000000d", "inf", "1m"};
  const std::pair<std::vector<std::string>, std::string> rows[] = {
      {{"lock", "x", "--wait"}, "---++++++"},         {{"lock", "x", "--ttl"}, "-----++-+"},
      {{"lock", "x", "--grace"}, "---++++++"},        {{"lock", "x", "--lock-delay"}, "---++++++"},
      {{"elect", "x", "--wait"}, "----+++++"},        {{"once", "x", "--wait"}, "---++++++"},
      {{"once", "x", "--retention"}, "----+---+"},    {{"status", "--timeout"}, "---++++++"},
      {{"serve", "--election-timeout"}, "--------+"}, {{"serve", "--ttl-max"}, "--------+"},
      {{"serve", "--leave-timeout"}, "---++++++"},    {{"serve", "--spin"}, "---++++++"}};
  for (const auto& [words, expected] : rows) {
    std::string taken;
    for (const std::string& value : values) {
      std::vector<std::string> arguments = words;
      arguments.back() += "=" + value;
      if (words[1] == "x") arguments.insert(arguments.end(), {"--", "true"});
      taken += UsageError(arguments) == "(accepted)" ? '+' : '-';
    }
    EXPECT_EQ(taken, expected) << words.front() << " " << words.back();
  }
}

TEST(Flags, OmittedFlagsGetTheirDefaults) {
  const LockFlags lock = std::get<LockFlags>(Parse({"lock", "x", "--", "true"}));
  EXPECT_EQ(lock.wait, absl::Seconds(30));
  EXPECT_EQ(lock.ttl, absl::Seconds(10));
  EXPECT_EQ(std::get<StatusFlags>(Parse({"status"})).timeout, absl::Seconds(5));
  const ServeFlags serve = std::get<ServeFlags>(Parse({"serve"}));
  EXPECT_EQ(MemberOf(serve).id, "n1");
  EXPECT_EQ(MemberOf(serve).cluster, "n1=127.0.0.1:7400");
  EXPECT_TRUE(MemberOf(serve).assert_new);
  EXPECT_TRUE(serve.development);
}

TEST(Flags, ServeWithClusterFlagImpliesNeitherNewFlagNorDevelopmentMode) {
  const ServeFlags flags = std::get<ServeFlags>(
      Parse({"serve", "--id=n2", "--cluster=n1=a:1,n2=b:2", "--listen=0.0.0.0:2"}));
  EXPECT_FALSE(MemberOf(flags).assert_new);
  EXPECT_FALSE(flags.development);
  EXPECT_EQ(MemberOf(flags).cluster, "n1=a:1,n2=b:2");
  EXPECT_EQ(MemberOf(flags).listen, "0.0.0.0:2");
}

TEST(Flags, StrictRestartFlagIsRejectedWithoutDataFlag) {
  const ServeFlags flags =
      std::get<ServeFlags>(Parse({"serve", "--data=/var/lib/t", "--strict-restart"}));
  EXPECT_EQ(MemberOf(flags).data, "/var/lib/t");
  EXPECT_TRUE(MemberOf(flags).strict_restart);
  EXPECT_THAT(UsageError({"serve", "--strict-restart"}), HasSubstr("members with --data"));
}

TEST(Flags, EndpointsFlagOverridesEnvironmentAndListIsNormalized) {
  EXPECT_EQ(std::get<StatusFlags>(Parse({"status"}, "e:1,e:2")).endpoints, "e:1,e:2");
  EXPECT_EQ(std::get<StatusFlags>(Parse({"status", "--endpoints=f:1"}, "e:1")).endpoints, "f:1");
  EXPECT_EQ(std::get<StatusFlags>(Parse({"status"}, "tenure://e:1")).endpoints, "e:1");
  EXPECT_EQ(std::get<StatusFlags>(Parse({"status", "--endpoints=tenure://e:1/, e:2,"})).endpoints,
            "e:1,e:2");
}

TEST(Flags, InspectParsesItsSubcommands) {
  EXPECT_EQ(std::get<InspectFlags>(Parse({"inspect", "locks"})).what, InspectFlags::What::kLocks);
  const InspectFlags lock =
      std::get<InspectFlags>(Parse({"inspect", "lock", "a", "--json", "--timeout=1s"}));
  EXPECT_EQ(lock.what, InspectFlags::What::kLock);
  EXPECT_EQ(lock.name, "a");
  EXPECT_TRUE(lock.json);
  EXPECT_EQ(lock.timeout, absl::Seconds(1));
  EXPECT_EQ(std::get<InspectFlags>(Parse({"inspect", "sessions"})).what,
            InspectFlags::What::kSessions);
  EXPECT_EQ(std::get<InspectFlags>(Parse({"inspect", "elections"})).what,
            InspectFlags::What::kElections);
  const InspectFlags election = std::get<InspectFlags>(Parse({"inspect", "election", "e"}));
  EXPECT_EQ(election.what, InspectFlags::What::kElection);
  EXPECT_EQ(election.name, "e");
  EXPECT_THAT(UsageError({"inspect", "weather"}), HasSubstr("weather"));
  UsageError({"inspect"});
}

TEST(Flags, BreakParsesLockElectionAndKey) {
  EXPECT_EQ(std::get<BreakFlags>(Parse({"break", "lock", "a"})).what, BreakFlags::What::kLock);
  EXPECT_FALSE(std::get<BreakFlags>(Parse({"break", "lock", "a"})).delay);
  EXPECT_TRUE(std::get<BreakFlags>(Parse({"break", "lock", "a", "--delay"})).delay);
  EXPECT_EQ(std::get<BreakFlags>(Parse({"break", "lock", "a", "--delay", "--token=7"})).token, 7u);
  const BreakFlags election =
      std::get<BreakFlags>(Parse({"break", "election", "e", "--token=7", "--reason=why"}));
  EXPECT_EQ(election.what, BreakFlags::What::kElection);
  EXPECT_EQ(election.token, 7u);
  EXPECT_EQ(election.reason, "why");
  const BreakFlags key = std::get<BreakFlags>(Parse({"break", "key", "k", "--scope=s"}));
  EXPECT_EQ(key.what, BreakFlags::What::kKey);
  EXPECT_EQ(key.name, "k");
  EXPECT_EQ(key.keys.scope, "s");
  EXPECT_THAT(UsageError({"break"}), HasSubstr("election NAME"));
}

TEST(Flags, InvalidArgumentsGiveOneLineErrorWithAdvice) {
  EXPECT_THAT(
      UsageError({}),
      HasSubstr("serve, init, lock, elect, once, work, value, watch, break, forget, status, "
                "inspect, history, member, quota, limit, backup, restore, bench, completion, "
                "manual and schema"));
  EXPECT_THAT(UsageError({"lokc", "x", "--", "true"}),
              HasSubstr("there is no subcommand 'lokc'; there are serve, init"));
  EXPECT_THAT(UsageError({"--endpoints=a:1", "status"}),
              HasSubstr("not expected: --endpoints=a:1; put flags after the subcommand"));
  EXPECT_THAT(UsageError({"serve", "--colour=red"}), HasSubstr("--colour"));
  EXPECT_THAT(UsageError({"serve", "--secret=" + std::string(64, 'a')}),
              HasSubstr("not expected: --secret=...;"));
  EXPECT_THAT(UsageError({"serve", "--cluster=n1=a:1"}), HasSubstr("--id"));
  EXPECT_THAT(UsageError({"serve", "--data="}), HasSubstr("--data= has no value"));
  EXPECT_THAT(UsageError({"status", "--secret-file="}), HasSubstr("has no value"));
  EXPECT_THAT(UsageError({"status", "--endpoints="}), HasSubstr("--endpoints= has no value"));
  EXPECT_THAT(UsageError({"status", "--cluster-id="}), HasSubstr("--cluster-id= has no value"));
  EXPECT_THAT(UsageError({"serve", "--id=n1", "--id=n2"}),
              HasSubstr("--id is given more than once"));
  EXPECT_THAT(UsageError({"serve", "--new=maybe"}),
              HasSubstr("--new = maybe is not a valid value"));
  EXPECT_THAT(UsageError({"lock", "x"}), HasSubstr("-- COMMAND"));
  EXPECT_THAT(UsageError({"lock", "x", "--"}), HasSubstr("-- COMMAND"));
  EXPECT_THAT(UsageError({"lock", "--", "true"}), HasSubstr("NAME"));
  EXPECT_THAT(UsageError({"lock", "x", "make", "all"}),
              HasSubstr("not expected: make all; put COMMAND after `--`"));
  for (const char* permits : {"0/2", "3/2", "1", "1/2/3", "a/b", "/", "-1/2"}) {
    EXPECT_THAT(UsageError({"lock", "x", "--permits", permits, "--", "true"}), HasSubstr("K/N"));
  }
  EXPECT_THAT(UsageError({"lock", "x", "--shared", "--permits=1/2", "--", "true"}),
              HasSubstr("--permits"));
  EXPECT_THAT(UsageError({"once", "--", "true"}), HasSubstr("KEY"));
  EXPECT_THAT(UsageError({"once", "k"}), HasSubstr("-- COMMAND"));
  EXPECT_THAT(UsageError({"once", "k", "--retention=0", "--", "true"}), HasSubstr("--retention"));
  EXPECT_THAT(UsageError({"once", "k", "--lock=", "--", "true"}), HasSubstr("--lock"));
  EXPECT_THAT(UsageError({"once", "k", "--outcomes=", "--", "true"}), HasSubstr("--outcomes"));
  EXPECT_THAT(UsageError({"break"}), HasSubstr("lock NAME"));
  EXPECT_THAT(UsageError({"break", "lock"}), HasSubstr("NAME"));
  for (const char* const token : {"--token=0", "--token=-4", "--token=x", "--token="}) {
    EXPECT_THAT(UsageError({"break", "lock", "a", token}), HasSubstr("--token")) << token;
  }
  EXPECT_THAT(UsageError({"break", "lock", "a", "--token=0"}), HasSubstr("above 0"));
  EXPECT_THAT(UsageError({"break", "key", "a", "--delay"}), HasSubstr("--delay"));
  EXPECT_THAT(UsageError({"inspect", "key"}), HasSubstr("KEY"));
  EXPECT_THAT(UsageError({"lock", "x", "--ttl=999ms", "--", "true"}), HasSubstr("one second"));
  EXPECT_THAT(UsageError({"lock", "x", "--wait=30", "--", "true"}), HasSubstr("500ms, 30s"));
  EXPECT_THAT(UsageError({"lock", "x", "--wait=-1s", "--", "true"}), HasSubstr("'-1s'"));
  EXPECT_THAT(UsageError({"lock", "x", "--try", "--wait=1s", "--", "true"}), HasSubstr("--wait"));
  EXPECT_THAT(UsageError({"status", "--", "x"}), HasSubstr("no COMMAND"));
  EXPECT_THAT(UsageError({"once", "k", "--help=x", "--", "true"}), HasSubstr("--help"));
}

TEST(Flags, HelpFlagAndHelpSubcommandGiveUsageTextAndStatusZero) {
  for (const std::vector<std::string>& arguments :
       {std::vector<std::string>{"--help"}, {"lock", "--help"}, {"inspect", "lock", "--help"}}) {
    const Ending ending = std::get<Ending>(Parse(arguments));
    EXPECT_EQ(ending.status, 0);
    EXPECT_THAT(ending.text, HasSubstr("--help"));
  }
  const std::string lock = std::get<Ending>(Parse({"lock", "--help"})).text;
  EXPECT_THAT(lock, HasSubstr("TENURE_FENCING_TOKEN"));
  EXPECT_EQ(std::get<Ending>(Parse({"help", "lock"})).text, lock);
  EXPECT_EQ(std::get<Ending>(Parse({"help"})).text, std::get<Ending>(Parse({"--help"})).text);
}

TEST(Flags, VersionFlagGivesReleaseAndFormatVersionsAndStatusZero) {
  const Ending ending = std::get<Ending>(Parse({"--version"}));
  EXPECT_EQ(ending.status, 0);
  EXPECT_EQ(ending.text, absl::StrCat("tenure ", TENURE_VERSION_MAJOR, ".", TENURE_VERSION_MINOR,
                                      ".", TENURE_VERSION_PATCH,
                                      "\nwire protocol 1\nmachine version 7\ndata format 3"));
}

TEST(Flags, LockParsesSharedAndPermits) {
  EXPECT_FALSE(std::get<LockFlags>(Parse({"lock", "x", "--", "true"})).shared);
  EXPECT_TRUE(std::get<LockFlags>(Parse({"lock", "x", "--shared", "--", "true"})).shared);
  const auto permits = std::get<LockFlags>(Parse({"lock", "x", "--permits=2/5", "--", "true"}));
  EXPECT_EQ(permits.permits, 2u);
  EXPECT_EQ(permits.total, 5u);
}

TEST(Flags, LockDelayIsAcceptedOnlyForExclusiveLocks) {
  EXPECT_EQ(std::get<LockFlags>(Parse({"lock", "x", "--", "true"})).lock_delay,
            absl::ZeroDuration());
  EXPECT_EQ(std::get<LockFlags>(Parse({"lock", "x", "--lock-delay=1m", "--", "true"})).lock_delay,
            absl::Minutes(1));
  for (const char* other : {"--shared", "--permits=1/2"}) {
    EXPECT_THAT(UsageError({"lock", "x", "--lock-delay=1m", other, "--", "true"}),
                HasSubstr("--lock-delay"));
  }
}

TEST(Flags, OnceParsesKeyScopeFingerprintAndRetention) {
  EXPECT_THAT(UsageError({"once", "k", "--retention=36526d", "--", "true"}),
              HasSubstr("100 years"));
  const auto plain = std::get<OnceFlags>(Parse({"once", "k", "--", "echo", "[a,b]"}));
  EXPECT_EQ(plain.name, "k");
  EXPECT_EQ(plain.scope, "");
  EXPECT_EQ(plain.fingerprint, std::nullopt);
  EXPECT_EQ(plain.retention, absl::Hours(24));
  EXPECT_EQ(plain.wait, absl::Seconds(30));
  EXPECT_EQ(plain.command, (std::vector<std::string>{"echo", "[a,b]"}));
  const auto all = std::get<OnceFlags>(Parse(
      {"once", "k", "--scope=s", "--fingerprint=f", "--retention=1h", "--wait=inf", "--", "true"}));
  EXPECT_EQ(all.scope, "s");
  EXPECT_EQ(all.fingerprint, "f");
  EXPECT_EQ(all.retention, absl::Hours(1));
  EXPECT_EQ(all.wait, absl::InfiniteDuration());
  const auto key = std::get<InspectFlags>(Parse({"inspect", "key", "k", "--scope=s"}));
  EXPECT_EQ(key.what, InspectFlags::What::kKey);
  EXPECT_EQ(key.keys.scope, "s");
  EXPECT_EQ(std::get<InspectFlags>(Parse({"inspect", "keys"})).what, InspectFlags::What::kKeys);
}

TEST(Flags, BreakLockParsesTokenAndReason) {
  const auto flags =
      std::get<BreakFlags>(Parse({"break", "lock", "x", "--token=41", "--reason=it is stuck"}));
  EXPECT_EQ(flags.name, "x");
  EXPECT_EQ(flags.token, 41u);
  EXPECT_EQ(flags.reason, "it is stuck");
}

// An unset shell variable gives `--value=`. The next argument must not become the value.
TEST(Flags, OptionWithNothingAfterEqualsSignDoesNotConsumeNextArgument) {
  const auto lock = std::get<LockFlags>(Parse({"lock", "x", "--value=", "--shared", "--", "true"}));
  EXPECT_EQ(lock.value, "");
  EXPECT_TRUE(lock.shared);
  const auto once = std::get<OnceFlags>(
      Parse({"once", "k", "--fingerprint=", "--wait=5s", "--", "echo", "--x="}));
  EXPECT_EQ(once.fingerprint, "");
  EXPECT_EQ(once.wait, absl::Seconds(5));
  EXPECT_THAT(UsageError({"serve", "--id=n1", "--cluster=", "--new"}),
              HasSubstr("--cluster= has no value"));
  EXPECT_THAT(UsageError({"lock", "x", "--wait=", "--", "true"}), HasSubstr("--wait"));
}

TEST(Flags, MemberParsesSubcommandAndName) {
  EXPECT_EQ(std::get<MemberFlags>(Parse({"member", "list"})).what, MemberFlags::What::kList);
  const auto add = std::get<MemberFlags>(Parse({"member", "add", "n4=10.0.0.4:7400"}));
  EXPECT_EQ(add.what, MemberFlags::What::kAdd);
  EXPECT_EQ(add.name, "n4");
  EXPECT_EQ(add.address, "10.0.0.4:7400");
  EXPECT_EQ(add.timeout, absl::Seconds(30));
  const auto remove = std::get<MemberFlags>(Parse({"member", "remove", "n2", "--timeout=5s"}));
  EXPECT_EQ(remove.what, MemberFlags::What::kRemove);
  EXPECT_EQ(remove.name, "n2");
  EXPECT_EQ(remove.timeout, absl::Seconds(5));
  EXPECT_EQ(std::get<MemberFlags>(Parse({"member", "promote", "n4"})).what,
            MemberFlags::What::kPromote);
  const auto transfer = std::get<MemberFlags>(Parse({"member", "transfer"}));
  EXPECT_EQ(transfer.what, MemberFlags::What::kTransfer);
  EXPECT_EQ(transfer.name, "");
  EXPECT_EQ(std::get<MemberFlags>(Parse({"member", "transfer", "n3"})).name, "n3");
  EXPECT_THAT(UsageError({"member"}), HasSubstr("list, add, remove, promote, transfer or recover"));
  EXPECT_THAT(UsageError({"member", "add", "n4"}), HasSubstr("is not ID=HOST:PORT"));
  EXPECT_THAT(UsageError({"member", "remove"}), HasSubstr("ID"));
}

TEST(Flags, ElectParsesFlagsAndWaitsForeverByDefault) {
  const auto plain = std::get<ElectFlags>(Parse({"elect", "e", "--", "echo", "[a,b]"}));
  EXPECT_EQ(plain.name, "e");
  EXPECT_EQ(plain.wait, absl::InfiniteDuration());
  EXPECT_EQ(plain.ttl, absl::Seconds(10));
  EXPECT_EQ(plain.priority, 0u);
  EXPECT_THAT(plain.command, ElementsAre("echo", "[a,b]"));
  const auto all = std::get<ElectFlags>(Parse(
      {"elect", "e", "--value=10.0.0.1:80", "--priority=7", "--wait=1m", "--ttl=3s", "--", "x"}));
  EXPECT_EQ(all.value, "10.0.0.1:80");
  EXPECT_EQ(all.priority, 7u);
  EXPECT_EQ(all.wait, absl::Minutes(1));
  EXPECT_EQ(all.ttl, absl::Seconds(3));
  EXPECT_THAT(UsageError({"elect", "e"}), HasSubstr("-- COMMAND"));
  EXPECT_THAT(UsageError({"elect", "", "--", "x"}), HasSubstr("NAME"));
  EXPECT_THAT(UsageError({"elect", "e", "--wait=0", "--", "x"}), HasSubstr("--wait"));
  EXPECT_THAT(UsageError({"elect", "e", "--ttl=1ms", "--", "x"}), HasSubstr("one second"));
  EXPECT_THAT(UsageError({"elect", "e", "--priority=-1", "--", "x"}), HasSubstr("--priority"));
}

TEST(Flags, WatchParsesLockOrElectionWithNameAndAfterFlag) {
  const auto lock = std::get<WatchFlags>(Parse({"watch", "lock", "a", "--after=7"}));
  EXPECT_EQ(lock.what, WatchFlags::What::kLock);
  EXPECT_EQ(lock.name, "a");
  EXPECT_EQ(lock.after, 7u);
  const auto election = std::get<WatchFlags>(Parse({"watch", "election", "[e]"}, "h:1"));
  EXPECT_EQ(election.what, WatchFlags::What::kElection);
  EXPECT_EQ(election.name, "[e]");
  EXPECT_EQ(election.after, 0u);
  EXPECT_EQ(election.endpoints, "h:1");
  EXPECT_EQ(election.timeout, absl::Seconds(5));
  EXPECT_THAT(UsageError({"watch"}),
              HasSubstr("lock NAME, election NAME, prefix NAME or value NAME"));
  EXPECT_THAT(UsageError({"watch", "lock"}), HasSubstr("NAME"));
  EXPECT_THAT(UsageError({"watch", "lock", "a", "--", "x"}), HasSubstr("no COMMAND"));
}

TEST(Flags, NumberWithLeadingZeroIsDecimal) {
  EXPECT_EQ(std::get<BreakFlags>(Parse({"break", "lock", "a", "--token=010"})).token, 10u);
  EXPECT_EQ(std::get<WatchFlags>(Parse({"watch", "lock", "a", "--after=09"})).after, 9u);
  EXPECT_EQ(std::get<WatchFlags>(Parse({"watch", "lock", "a", "--after=00"})).after, 0u);
  EXPECT_EQ(std::get<WatchFlags>(Parse({"watch", "lock", "a", "--after=0x10"})).after, 16u);
  EXPECT_EQ(std::get<HistoryFlags>(Parse({"history", "--last=010"})).last, 10u);
  EXPECT_EQ(std::get<QuotaFlags>(Parse({"quota", "client", "a", "--sessions=010"})).quota.sessions,
            10u);
  EXPECT_EQ(std::get<LockFlags>(Parse({"lock", "010", "--permits=1/010", "--", "x"})).total, 10u);
  EXPECT_EQ(std::get<ElectFlags>(Parse({"elect", "a", "--priority=+010", "--", "x"})).priority,
            10u);
  EXPECT_THAT(std::get<OnceFlags>(Parse({"once", "a", "--outcomes=0,010", "--", "x"})).outcomes,
              ElementsAre(0, 10));
  const auto work =
      std::get<WorkFlags>(Parse({"work", "010", "--partitions=010", "--weight=011", "--", "x"}));
  EXPECT_EQ(absl::StrCat(work.name, " ", work.partitions, " ", work.weight), "010 10 11");
}

}  // namespace
}  // namespace tenure::cli
