// Tests how `tenure serve` and the clients combine flags, variables and the file.
#include "cli/flags/serve_options.h"

#include <fstream>
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "config/environment.h"
#include "config/host_name.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/config/scoped_variable.h"
#include "tests/support/scratch_directory.h"

namespace tenure::cli {
namespace {

using for_testing::ScopedVariable;
using ::testing::AllOf;
using ::testing::HasSubstr;

class ServeOptionsTest : public ::testing::Test {
 protected:
  // Returns the flag that names the file.
  std::string Write(const std::string& text) {
    std::ofstream(path_) << text;
    return "--config=" + path_;
  }
  static ServeFlags Resolve(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), "serve");
    return std::get<ServeFlags>(ParseArguments(arguments, ""));
  }
  static std::string Refusal(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), "serve");
    const Ending ending = std::get<Ending>(ParseArguments(arguments, ""));
    EXPECT_EQ(ending.status, kExitUsage);
    return ending.text;
  }

  const for_testing::ScratchDirectory scratch_;
  const std::string path_ = scratch_ / "tenure.conf";
};

TEST_F(ServeOptionsTest, EveryFlagInTheHelpHasAVariableAndAKey) {
  // The completion lists the same flags, in a layout that does not depend on CLI11's version.
  const std::string help = std::get<Ending>(ParseArguments({"__complete", "serve", "--"}, "")).text;
  int flags = 0;
  for (absl::string_view line : absl::StrSplit(help, '\n')) {
    if (!absl::ConsumePrefix(&line, "--")) continue;
    const std::string name(line.substr(0, line.find_first_of("=\t")));
    if (name == "help" || name == "config" || name == "show-config") continue;
    ++flags;
    // Each source refuses a blank value of a setting that it knows.
    EXPECT_THAT(Refusal({Write(name + " =\n")}), HasSubstr(":1: " + name + " has no value"));
    const ScopedVariable blank(config::VariableOf(name), " ");
    EXPECT_THAT(Refusal({}), HasSubstr(config::VariableOf(name) + " has no value"));
  }
  ServeOptions options;
  EXPECT_EQ(flags, static_cast<int>(ServeSettings(options).size()));
}

TEST_F(ServeOptionsTest, FlagOverridesVariableAndVariableOverridesFile) {
  Write("id = a\ncluster = a=h:1\nttl-max = 1s\nleave-timeout = 1s\nfinal-status = 1\n");
  const ScopedVariable file("TENURE_CONFIG", path_), ttl("TENURE_TTL_MAX", "wrong"),
      leave("TENURE_LEAVE_TIMEOUT", "2s");
  const ServeFlags flags = Resolve({"--ttl-max=3s"});
  const ServeOptions options = OptionsOf(flags);
  EXPECT_EQ(options.replica.member.ttl_max, absl::Seconds(3));
  EXPECT_EQ(options.leave_timeout, absl::Seconds(2));
  EXPECT_EQ(options.final_status, 1);
  EXPECT_EQ(flags.values.at("ttl-max").source, "--ttl-max");
  EXPECT_EQ(flags.values.at("leave-timeout").source, "TENURE_LEAVE_TIMEOUT");
  EXPECT_EQ(flags.values.at("final-status").source, path_ + ":5");
  EXPECT_THAT(Refusal({"--config=" + path_ + "2"}), HasSubstr("tenure.conf2': No such file"));
}

TEST_F(ServeOptionsTest, HigherSourceTurnsASwitchOff) {
  const std::string file = Write("id = a\ncluster = a=h:1\nnew = yes\n");
  EXPECT_TRUE(OptionsOf(Resolve({file})).replica.member.assert_new);
  EXPECT_FALSE(OptionsOf(Resolve({file, "--new=false"})).replica.member.assert_new);
  const ScopedVariable off("TENURE_NEW", "0");
  EXPECT_FALSE(OptionsOf(Resolve({file})).replica.member.assert_new);
  EXPECT_TRUE(OptionsOf(Resolve({file, "--new"})).replica.member.assert_new);
}

TEST_F(ServeOptionsTest, ClusterWithoutIdTakesTheHostsNameOrSaysThatItIsNotListed) {
  const std::string host = config::HostName();
  const ServeFlags flags = Resolve({"--cluster=not-here=h:1," + host + "=h:2"});
  EXPECT_EQ(OptionsOf(flags).replica.member.id, host);
  EXPECT_EQ(flags.values.at("id").source, "host's name");
  EXPECT_THAT(
      Refusal({"--cluster=not-here=h:1"}),
      AllOf(HasSubstr("'" + host + "'"), HasSubstr("not-here=h:1"), HasSubstr("give --id")));
}

TEST_F(ServeOptionsTest, FileWithoutClusterStartsNoDevelopmentMember) {
  EXPECT_THAT(Refusal({Write("# cut off")}), HasSubstr(path_ + " names no cluster"));
  EXPECT_FALSE(Resolve({Write("id = a"), "--cluster=a=h:1"}).development);
  const ScopedVariable empty("TENURE_CONFIG", "");
  EXPECT_THAT(Refusal({}), HasSubstr("TENURE_CONFIG has no value"));
}

TEST_F(ServeOptionsTest, VariablesOfAMemberWithoutClusterStartNoDevelopmentMember) {
  const ScopedVariable listen("TENURE_LISTEN", "0.0.0.0:7");
  EXPECT_THAT(Refusal({}), HasSubstr("TENURE_LISTEN is set, but TENURE_CLUSTER is not"));
  EXPECT_TRUE(Resolve({"--listen=0.0.0.0:7"}).development);
}

TEST_F(ServeOptionsTest, WrongListOrAddressInTheFileIsReportedWithItsLine) {
  EXPECT_THAT(Refusal({Write("\ncluster = a=h")}), HasSubstr(":2: member a has the address"));
  EXPECT_THAT(Refusal({Write("cluster = a=h:1?secret_file=" + std::string(64, 'a'))}),
              HasSubstr("secret_file=...\""));
  EXPECT_THAT(Refusal({Write("\nlisten = 7400")}), HasSubstr(":2: '7400' is not host:port"));
}

TEST_F(ServeOptionsTest, ClientIgnoresTheLineEndOfAVariableAsAMemberDoes) {
  const ScopedVariable ca("TENURE_TLS_CA", "/ca\n"), required("TENURE_REQUIRE_TLS", "true\r\n");
  ConnectOptions client;
  EXPECT_TRUE(std::holds_alternative<StatusFlags>(ParseArguments({"status"}, "", &client)));
  EXPECT_EQ(client.tls_ca, "/ca");
  EXPECT_EQ(client.require_tls, Toggle(true));
}

// The endpoints that `tenure status` asks, or its usage error.
std::string AskedBy(std::vector<std::string> flags, const std::string& endpoints_variable = "") {
  flags.insert(flags.begin(), "status");
  const Invocation invocation = ParseArguments(flags, endpoints_variable);
  const auto* const status = std::get_if<StatusFlags>(&invocation);
  return status == nullptr ? std::get<Ending>(invocation).text : status->endpoints;
}

TEST(ClientVariables, ClusterVariableGivesTheEndpointsUnlessOthersAreGiven) {
  const char* const rows[][2] = {{"a=h:1, b=h:2\n", "h:1,h:2"},
                                 {"tenure://h:1,h:2/?transport=grpc", "h:1,h:2"},
                                 {"etcd://h:1/p?user=u", "etcd://h:1/p?user=u"},
                                 {"memory:", kDefaultEndpoint},
                                 {"", kDefaultEndpoint}};
  for (const auto& row : rows) {
    const ScopedVariable cluster("TENURE_CLUSTER", row[0]);
    EXPECT_EQ(AskedBy({}), row[1]);
  }
  const ScopedVariable cluster("TENURE_CLUSTER", "a=h");
  EXPECT_THAT(AskedBy({}), HasSubstr("TENURE_CLUSTER: member a has the address"));
  EXPECT_EQ(AskedBy({}, "v:1"), "v:1");
  EXPECT_EQ(AskedBy({"--endpoints=f:1"}, "v:1"), "f:1");
  EXPECT_EQ(AskedBy({"--endpoints=dns:///f:1, dns:///f:2,"}), "dns:///f:1,dns:///f:2");
}

TEST(ClientVariables, ProbeAsksOnlyTheLocalMember) {
  const struct {
    const char *cluster, *id, *listen, *asked;
  } cases[] = {{"a=127.0.0.1:7400,b=127.0.0.1:2", "b", "", "127.0.0.1:2"},
               {"a=127.0.0.1:1,b=192.0.2.77:2", "", "", "127.0.0.1:1"},
               {"a=127.0.0.1:1,b=192.0.2.77:2", "b", "", "TENURE_ID names none"},
               {"a=127.0.0.1:1,b=127.0.0.2:2", "", "0.0.0.0:2", "127.0.0.2:2"},
               {"a=127.0.0.1:1,b=127.0.0.1:2", "", "", "TENURE_ID names none"},
               {"a=127.0.0.1:7400,b=127.0.0.1:2", "", "", kDefaultEndpoint},
               {"b=192.0.2.77:2", "b", ":3", "127.0.0.1:3"},
               {"b=192.0.2.77:2", "b", "127.0.0.5:3", "127.0.0.5:3"},
               {"b=192.0.2.77:2", "b", "", kDefaultEndpoint},
               {"tenure://h:1", "b", "", kDefaultEndpoint},
               {"etcd://h:1", "b", "", kDefaultEndpoint},
               {"wrong", "b", "", kDefaultEndpoint}};
  for (const auto& each : cases) {
    const ScopedVariable cluster("TENURE_CLUSTER", each.cluster), id("TENURE_ID", each.id),
        listen("TENURE_LISTEN", each.listen);
    for (const char* const probe : {"--probe", "--ready", "--may-stop-one"}) {
      EXPECT_THAT(AskedBy({probe}), HasSubstr(each.asked)) << each.cluster;
      EXPECT_EQ(AskedBy({probe}, "v:1"), "v:1");
    }
  }
}

TEST(ClientVariables, FlagOverridesUriWhichOverridesVariable) {
  const ScopedVariable cluster("TENURE_CLUSTER", "tenure://h:1?tls_cert=uri&tls_key=uri"),
      key("TENURE_TLS_KEY", "variable"), ca("TENURE_TLS_CA", "variable"), crl("TENURE_TLS_CRL", ""),
      id("TENURE_CLUSTER_ID", ""), required("TENURE_REQUIRE_TLS", "maybe");
  EXPECT_THAT(AskedBy({}), HasSubstr("TENURE_REQUIRE_TLS: 'maybe' is neither true nor false"));
  ConnectOptions got;
  ParseArguments({"inspect", "locks", "--tls-cert=flag", "--require-tls"}, "", &got);
  EXPECT_THAT((std::vector{got.tls_cert, got.tls_key, got.tls_ca, got.tls_crl}),
              ::testing::ElementsAre("flag", "uri", "variable", ""));
  EXPECT_EQ(got.require_tls, Toggle(true));
  ParseArguments({"status", "--require-tls=false"}, "", &got);
  EXPECT_EQ(got.require_tls, Toggle(false));
  EXPECT_THAT(AskedBy({"--require-tls"}, "tenure://h:1?tls_ca="),
              HasSubstr("'tls_ca' has no value"));
}

}  // namespace
}  // namespace tenure::cli
