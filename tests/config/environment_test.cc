// Tests how environment variables override a replica's options.
#include "config/environment.h"

#include <list>
#include <string>
#include <type_traits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "config/settings.h"
#include "config/units.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/config/scoped_variable.h"
#include "tests/support/status.h"

namespace tenure::config {
namespace {

// Returns the error's message, or "" if there is none.
std::string ReadWith(std::initializer_list<std::pair<const char*, const char*>> variables,
                     ReplicaOptions& options) {
  std::list<for_testing::ScopedVariable> set;
  for (const auto& [name, value] : variables) set.emplace_back(name, value);
  return std::string(ReadEnvironment(options).message());
}

TEST(Environment, WarnsOnlyOfAVariableThatIsNearlyOneOfOurs) {
  const auto warnings = [](const char* variable) {
    const for_testing::ScopedVariable set(variable, "x");
    return absl::StrJoin(WarningsOfVariables(), "\n");
  };
  for (const char* const near : {"TENURE_DATA_DIR", "TENURE_DATADIR", "TENURE_DAT", "tenure_data"})
    EXPECT_THAT(warnings(near), ::testing::EndsWith("did you mean TENURE_DATA?"));
  EXPECT_THAT(warnings("TENURE_INITIAL_CLUSTER"), ::testing::EndsWith("TENURE_CLUSTER?"));
  EXPECT_THAT(warnings("TENURE_TRUSTED_CA_FILE"), ::testing::EndsWith("TENURE_TLS_CA?"));
  EXPECT_THAT(warnings("TENURE_TLS_CERT_FILE"), ::testing::EndsWith("TENURE_TLS_CERT?"));
  EXPECT_THAT(warnings("TENURE_VERSION_HOLD"), ::testing::EndsWith("MACHINE_VERSION_HOLD?"));
  EXPECT_THAT(warnings("TENURE_MAX_TTL"), ::testing::EndsWith("TENURE_TTL_MAX?"));
  for (const char* const near : {"TENURE_ADDR", "TENURE_ADRESS"})
    EXPECT_THAT(warnings(near), ::testing::EndsWith("TENURE_ADDRESS?"));
  // Kubernetes sets some of these, and `tenure lock` others.
  for (const char* const other :
       {"TENURE_DATA", "TENURE_PORT", "TENURE_SERVICE_HOST", "TENURE_CLIENT_PORT", "TENURE_NAME",
        "TENURE_FENCING_TOKEN", "TENURE_ATTEMPT", "TENURE_SEATS", "TENURE_PARTITION",
        "TENURE_PARTITIONS", "TENURE_URL", "TENURE_DIR", "TENURE_TLS", "TENURE_FILE"}) {
    EXPECT_EQ(warnings(other), "");
  }
}

TEST(Environment, MemberRefusesANearMissOnlyOfAProtectiveSettingThatNothingElseGives) {
  const auto refusal = [](const char* variable, const ReplicaOptions& options = {},
                          const Values& given = {}, const char* value = "x") {
    const for_testing::ScopedVariable set(variable, value);
    return std::string(CheckVariablesOfMember(options, given).message());
  };
  for (const char* const near :
       {"TENURE_DATA_DIR", "TENURE_PERMISSIONS_FILE", "TENURE_SECRET", "TENURE_TLS_CRL_FILE",
        "TENURE_REQUIRE_SSL", "TENURE_PERMISSION_FILE", "TENURE_DATA_FOLDER",
        "TENURE_TLS_CERTIFICATE", "TENURE_EXISTING_CLUSTR"}) {
    EXPECT_THAT(refusal(near), ::testing::HasSubstr(near));
  }
  // Kubernetes sets the first four, for Services named tenure-tls and tenure-data.
  for (const char* const harmless :
       {"TENURE_TLS_PORT", "TENURE_DATA_SERVICE_HOST", "TENURE_DATA_PORT_80_TCP_ADDR",
        "TENURE_TLS_SERVICE_PORT", "TENURE_UNIQUE_KEY", "TENURE_MAX_TTL"}) {
    EXPECT_EQ(refusal(harmless), "");
  }
  EXPECT_EQ(refusal("TENURE_DATA_DIR", {.member = {.data = "d"}}), "");
  EXPECT_EQ(refusal("TENURE_SECRET", {.transport = {.secret_file = "s"}}), "");
  EXPECT_EQ(refusal("TENURE_EXISTING_CLUSTR", {}, {{"existing-cluster", {"false", "flag"}}}), "");
  EXPECT_EQ(refusal("TENURE_DATA_DIR", {}, {}, ""), "");
}

TEST(Environment, WarnsOfVariablesWithoutAnEffectOnAReplica) {
  const auto warnings = [](const char* variable, const char* cluster) {
    const for_testing::ScopedVariable set(variable, "x");
    return WarningsOfReplicaVariables(cluster).size();
  };
  EXPECT_EQ(warnings("TENURE_DATA", "memory:"), 1u);
  EXPECT_EQ(warnings("TENURE_DATA", "a=a:1"), 0u);
  EXPECT_EQ(warnings("TENURE_DATA", "tenure://a:1"), 1u);
  EXPECT_EQ(warnings("TENURE_CONFIG", "a=a:1"), 1u);
  EXPECT_EQ(warnings("TENURE_LOGLEVEL", "a=a:1"), 1u);
  EXPECT_EQ(warnings("TENURE_LOG_LEVEL", "a=a:1"), 0u);
  EXPECT_EQ(warnings("TENURE_HTTP", "a=a:1"), 1u);
  EXPECT_EQ(warnings("TENURE_AUDIT_LOG", "a=a:1"), 1u);
}

TEST(Environment, EachVariableSetsItsOwnOption) {
  ReplicaOptions options;
  ASSERT_EQ(ReadWith({{"TENURE_ID", "a"},
                      {"TENURE_CLUSTER", "memory:"},
                      {"TENURE_LISTEN", "l:1"},
                      {"TENURE_DATA", "d"},
                      {"TENURE_ELECTION_TIMEOUT", "3S"},
                      {"TENURE_PRIORITY", "1"},
                      {"TENURE_TTL_MAX", "1d"},
                      {"TENURE_LIMITS", "keys=2, Value-Bytes = 1kib"},
                      {"TENURE_SNAPSHOT_LOG_BYTES", "3"},
                      {"TENURE_LOG_BYTES_MAX", "4MiB"},
                      {"TENURE_REVISION_FLOOR", "0x10"},
                      {"TENURE_MAX_CONNECTIONS", "17"},
                      {"TENURE_TRANSPORT", "HTTP2"},
                      {"TENURE_TLS_CERT", "c"},
                      {"TENURE_TLS_KEY", "k"},
                      {"TENURE_TLS_CA", "ca"},
                      {"TENURE_TLS_CRL", "r"},
                      {"TENURE_TLS_MEMBER_CA", "m"},
                      {"TENURE_PERMISSIONS", "p"},
                      {"TENURE_SPIN", "0"},
                      {"TENURE_CLOCK_DRIFT_MAX", "0.125"},
                      {"TENURE_COMMANDS_PENDING_MAX", "18"},
                      {"TENURE_MAX_FRAME_BYTES", "5MiB"},
                      {"TENURE_PEER_QUEUE_BYTES", "6"},
                      {"TENURE_PEER_QUEUE_MESSAGES", "7"},
                      {"TENURE_CLIENT_QUEUE_BYTES", "8"},
                      {"TENURE_CLIENT_REQUESTS", "9"},
                      {"TENURE_MAX_PEER_STREAMS", "10"},
                      {"TENURE_HELLO_TIMEOUT", "11s"},
                      {"TENURE_SILENCE_TIMEOUT", "12s"},
                      {"TENURE_STALL_TIMEOUT", "13s"},
                      {"TENURE_CONNECT_TIMEOUT", "14s"},
                      {"TENURE_FIRST_RETRY", "15s"},
                      {"TENURE_LAST_RETRY", "16s"},
                      {"TENURE_SESSION_TTL", "17s"},
                      {"TENURE_SESSION_GRACE", "0s"},
                      {"TENURE_SLOW_CALL", "inf"},
                      {"TENURE_CLUSTER_ID", "i"},
                      {"TENURE_BEARER_TOKEN_FILE", "b"}},
                     options),
            "");
  const MemberOptions& member = options.member;
  const TransportOptions& transport = options.transport;
  const ConnectOptions& client = options.client;
  EXPECT_EQ(absl::StrJoin({member.id, member.cluster, member.listen, member.data, member.tls_cert,
                           member.tls_key, member.tls_ca, member.tls_crl, member.tls_member_ca,
                           member.permissions, client.cluster_id, client.bearer_token_file},
                          " "),
            "a memory: l:1 d c k ca r m p i b");
  EXPECT_EQ(client.coordinator.slow_call, absl::InfiniteDuration());
  const std::uint64_t numbers[] = {member.priority,
                                   member.limits.keys,
                                   member.limits.value_bytes,
                                   member.snapshot_log_bytes,
                                   member.log_bytes_max >> 20,
                                   member.revision_floor,
                                   transport.max_connections,
                                   member.commands_pending_max,
                                   transport.max_frame_bytes >> 20,
                                   transport.peer_queue_bytes,
                                   transport.peer_queue_messages,
                                   transport.client_queue_bytes,
                                   transport.client_requests,
                                   transport.max_peer_streams};
  EXPECT_EQ(absl::StrJoin(numbers, " "), "1 2 1024 3 4 16 17 18 5 6 7 8 9 10");
  EXPECT_EQ(
      absl::StrJoin(
          {member.heartbeat_interval, member.election_timeout_min, member.election_timeout_max,
           member.ttl_max, transport.spin, client.spin, transport.hello_timeout,
           transport.silence_timeout, transport.stall_timeout, transport.connect_timeout,
           transport.first_retry, transport.last_retry, client.coordinator.session.ttl},
          " ", absl::StreamFormatter()),
      "1s 3s 6s 24h 0 0 11s 12s 13s 14s 15s 16s 17s");
  EXPECT_EQ(member.transport, TransportKind::kHttp2);
  EXPECT_EQ(member.clock_drift_max, 0.125);
  EXPECT_EQ(client.coordinator.session.grace, absl::ZeroDuration());
  EXPECT_EQ(client.coordinator.session.clock_drift_max, 0.125);
}

TEST(Environment, EachSwitchTurnsItsOptionOnAndOff) {
  for (const auto& [variable, option] :
       {std::pair("TENURE_NEW", &MemberOptions::assert_new),
        std::pair("TENURE_STRICT_RESTART", &MemberOptions::strict_restart),
        std::pair("TENURE_WAIT_IF_REMOVED", &MemberOptions::wait_if_removed),
        std::pair("TENURE_LEASE_READS", &MemberOptions::lease_reads)}) {
    ReplicaOptions options;
    bool on = false;
    for (const char* const word :
         {"true", "FALSE", "Yes", "no", "on", "Off", "1", "0", "y", "disable", "1.0", "0x0"}) {
      ASSERT_EQ(ReadWith({{variable, word}}, options), "");
      on = !on;
      EXPECT_EQ(options.member.*option, on) << variable << "=" << word;
    }
  }
}

// A program must not compile if it would take "not set" for "off".
template <typename T>
concept ComparesWithBool = requires(T value) { value == false; };
static_assert(!std::is_constructible_v<bool, Toggle> && !ComparesWithBool<Toggle>);

TEST(Environment, TogglesHaveAThirdStateUntilTheyAreSet) {
  for (const auto& [variable, option] :
       {std::pair("TENURE_REQUIRE_TLS", &MemberOptions::require_tls),
        std::pair("TENURE_FORM_ON_ORDER", &MemberOptions::form_on_order)}) {
    ReplicaOptions options;
    ASSERT_EQ(ReadWith({}, options), "");
    EXPECT_FALSE((options.member.*option).is_set());
    for (const bool on : {true, false}) {
      ASSERT_EQ(ReadWith({{variable, on ? "yes" : "0"}}, options), "");
      EXPECT_EQ(options.member.*option, Toggle(on)) << variable;
    }
  }
}

TEST(Environment, SecretInPlaceOfItsPathIsRefusedAndNotRepeated) {
  const std::string secret(64, 'a');
  ReplicaOptions options;
  const std::string refusal = ReadWith({{"TENURE_SECRET_FILE", secret.c_str()}}, options);
  EXPECT_THAT(refusal, ::testing::HasSubstr("seems to be the secret itself"));
  EXPECT_THAT(refusal, ::testing::Not(::testing::HasSubstr("aaaa")));
}

TEST(Environment, VariableOverridesTheCodeAndOtherOptionsStay) {
  ReplicaOptions options = {.member = {.id = "code", .data = "/kept", .tls_ca = "code"},
                            .transport = {.tls_ca = "code"},
                            .client = {.tls_ca = "code"}};
  ASSERT_EQ(ReadWith({{"TENURE_ID", "a\r\n"},
                      {"TENURE_TLS_CA", "/a b\n"},
                      {"TENURE_NAME", ""},
                      {"TENURE_PORT", "tcp://10.0.0.1:7400"}},
                     options),
            "");
  EXPECT_EQ(options.member.id, "a");
  EXPECT_EQ(options.member.data, "/kept");
  EXPECT_EQ(options.member.tls_ca, "/a b");
  EXPECT_EQ(options.transport.tls_ca + options.client.tls_ca, "");
}

TEST(Environment, EmptyVariableIsRefusedUnlessReleasesIgnoredIt) {
  ReplicaOptions options = {.member = {.tls_cert = "code", .require_tls = true}};
  for (const char* const variable : {"TENURE_DATA", "TENURE_CLUSTER", "TENURE_PERMISSIONS"}) {
    for (const char* const blank : {"", " ", "\n"}) {
      EXPECT_EQ(ReadWith({{variable, blank}}, options),
                absl::StrCat(variable, " has no value: give it one, or leave it out"));
    }
  }
  EXPECT_EQ(ReadWith({{"TENURE_TLS_CERT", ""},
                      {"TENURE_REQUIRE_TLS", ""},
                      {"TENURE_TRANSPORT", ""},
                      {"TENURE_CLUSTER_ID", ""},
                      {"TENURE_BEARER_TOKEN_FILE", ""}},
                     options),
            "");
  EXPECT_EQ(options.member.tls_cert, "code");
  EXPECT_EQ(options.member.require_tls, Toggle(true));
}

TEST(Environment, WrongValueGivesVariableCauseAndFix) {
  ReplicaOptions options;
  const char* const rows[][3] = {
      {"TENURE_NEW", "may\nbe", "'may\\u000abe' is neither true nor false"},
      {"TENURE_SESSION_TTL", "1ms", "'1ms' is too short: it must be at least 1s"},
      {"TENURE_PRIORITY", "4294967296", "'4294967296' is not a whole number from 0 to 4294967295"},
      {"TENURE_REVISION_FLOOR", "-1", "'-1' is not a whole number from 0 to 18446744073709551615"},
      {"TENURE_CLOCK_DRIFT_MAX", "nan", "'nan' is not a number from 0 to 0.2"},
      {"TENURE_MAX_FRAME_BYTES", "1KiB", "'1KiB' is too small: it must be at least 4MiB"},
      {"TENURE_MAX_FRAME_BYTES", "2GiB", "'2GiB' is too large: it must be at most 1GiB"}};
  for (const auto& row : rows) {
    EXPECT_EQ(ReadWith({{row[0], row[1]}}, options), absl::StrCat(row[0], ": ", row[2]));
  }
}

TEST(Environment, NumberWithLeadingZeroIsDecimal) {
  ReplicaOptions options;
  ASSERT_EQ(ReadWith({{"TENURE_REVISION_FLOOR", "0000722337203654"},
                      {"TENURE_PRIORITY", "09"},
                      {"TENURE_MAX_CONNECTIONS", "0X20"}},
                     options),
            "");
  EXPECT_EQ(options.member.revision_floor, 722337203654u);
  EXPECT_EQ(options.member.priority, 9u);
  EXPECT_EQ(options.transport.max_connections, 32u);
  for (const char* const wrong : {"0x", "1x", "ff", "00x1"})
    EXPECT_NE(ReadWith({{"TENURE_PRIORITY", wrong}}, options), "") << wrong;
}

TEST(Units, SignInsideADurationIsRefused) {
  for (const char* const text : {"1d-23h", "1d+1h", "1d-0", "1h-5m", "1d1h-5m"})
    EXPECT_TRUE(absl::IsInvalidArgument(ParseDuration(text).status())) << text;
  EXPECT_EQ(ParseDuration("01d010h").value_or(absl::ZeroDuration()), absl::Hours(34));
}

TEST(ClusterQuery, EachSettingSetsItsOwnOption) {
  ConnectOptions got;
  ASSERT_OK(
      ApplyClusterQuery("tls_cert=c&tls_key=k&&tls_ca=a=b&tls_crl=r&bearer_token_file=t&cluster_id="
                        "i&require_tls=true&transport=grpc",
                        got));
  EXPECT_EQ(absl::StrJoin({got.tls_cert, got.tls_key, got.tls_ca, got.tls_crl,
                           got.bearer_token_file, got.cluster_id},
                          " "),
            "c k a=b r t i");
  EXPECT_EQ(got.require_tls, Toggle(true));
  EXPECT_EQ(got.transport, TransportKind::kGrpc);
}

TEST(ClusterQuery, EmptyOrWrongValueIsRefusedByNameAndNoValueIsRepeated) {
  const auto refusal = [](const std::string& query) {
    ConnectOptions options;
    const absl::Status status = ApplyClusterQuery("tls_key=hidden&" + query, options);
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << query;
    EXPECT_THAT(status.ToString(), ::testing::Not(::testing::HasSubstr("hidden")));
    return std::string(status.message());
  };
  for (const std::string name : {"tls_cert", "tls_key", "tls_ca", "tls_crl", "bearer_token_file",
                                 "cluster_id", "require_tls", "transport"}) {
    for (const char* const blank : {"", "=", "= "})
      EXPECT_THAT(refusal(name + blank), ::testing::StartsWith("'" + name + "' has no value"));
  }
  for (const std::string name : {"require_tls", "transport", "password"})
    EXPECT_THAT(refusal(name + "=hidden"), ::testing::StartsWith("'" + name + "=...' is not"));
}

TEST(DataPath, OddPathIsKeptAndItsWarningNamesTheCause) {
  const char* const rows[][2] = {{"/data ", "space"},         {" /data", "space"},
                                 {"/data # disk", "comment"}, {"\"/data\"", "quote"},
                                 {"~/data", "unexpanded"},    {"/etc/$STATE", "unexpanded"}};
  for (const auto& row : rows) {
    ReplicaOptions options;
    ASSERT_EQ(ReadWith({{"TENURE_DATA", row[0]}}, options), "");
    EXPECT_EQ(options.member.data, row[0]);
    EXPECT_THAT(DataPathWarning(row[0]), ::testing::HasSubstr(row[1]));
  }
  for (const char* const path : {"", "/member data", "/a#b", "it's"})
    EXPECT_EQ(DataPathWarning(path), "");
}

}  // namespace
}  // namespace tenure::config
