// Tests that a member's options either take effect or are rejected, and are not silently ignored.
#include <filesystem>
#include <list>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tenure/grpc/transport.h"
#include "tenure/sqlite/storage.h"
#include "tenure/start_member.h"
#include "tenure/tenure.h"
#include "tests/process/cluster.h"
#include "tests/process/tls_fixture.h"
#include "tests/support/status.h"
#include "tests/support/transports.h"
#include "tests/transport/net/stranger.h"

namespace tenure::process {
namespace {

using for_testing::NewTransportOf;
using for_testing::TransportOf;
using ::testing::HasSubstr;

class StartOptionsTest : public TlsTest {
 protected:
  static MemberOptions Plain() {
    return {.id = "n1",
            .cluster = "n1=127.0.0.1:7400",
            .listen = "127.0.0.1:0",
            .assert_new = true,
            .transport = TransportOf(0)};
  }
  template <typename Options>
  Options WithTls(Options options) const {
    options.tls_cert = Path("certificates/n1.pem");
    options.tls_key = Path("certificates/n1.key");
    options.tls_ca = Path("certificates/ca.pem");
    options.require_tls = true;
    return options;
  }
  static std::string Start(MemberOptions options, std::unique_ptr<Transport> transport) {
    return Member::Start(std::move(options), std::move(transport), NewMemoryStorage())
        .status()
        .ToString();
  }
};

TEST_F(StartOptionsTest, MemberStartRejectsTlsOptionsThatGivenTransportWouldIgnore) {
  const TransportOptions tls = WithTls(TransportOptions());
  EXPECT_EQ(Start(WithTls(Plain()), NewTransportOf(TransportOf(0), tls)), "OK");
  EXPECT_EQ(Start(Plain(), NewTransportOf(TransportOf(0), tls)), "OK");
  EXPECT_THAT(Start(WithTls(Plain()), NewTransportOf(TransportOf(0))),
              HasSubstr("require_tls has no effect"));
  const std::unique_ptr<InProcessNetwork> network = NewInProcessNetwork();
  EXPECT_THAT(Start(WithTls(Plain()), network->NewTransport()),
              HasSubstr("require_tls has no effect"));
  const std::pair<std::string MemberOptions::*, const char*> fields[] = {
      {&MemberOptions::secret_file, "secret_file has no effect"},
      {&MemberOptions::tls_cert, "tls_cert has no effect"},
      {&MemberOptions::tls_key, "tls_key has no effect"},
      {&MemberOptions::tls_ca, "tls_ca has no effect"},
      {&MemberOptions::tls_member_ca, "tls_member_ca has no effect"},
      {&MemberOptions::tls_crl, "tls_crl has no effect"},
      {&MemberOptions::permissions, "permissions need require_tls"}};
  for (const auto& [field, refusal] : fields) {
    MemberOptions options = Plain();
    options.*field = Path("file");
    EXPECT_THAT(Start(std::move(options), NewTransportOf(TransportOf(0))), HasSubstr(refusal));
  }
}

TEST_F(StartOptionsTest, StartMemberMergesMemberTransportAndStorageOptionsAndRejectsConflicts) {
  const auto member =
      StartMember(WithTls(Plain()), {.spin = absl::ZeroDuration()}, {.directory = Path("data")});
  ASSERT_OK(member);
  EXPECT_EQ(RunTenure({"status"}, (*member)->address()).status,
            0);  // connects with TLS
  EXPECT_TRUE(std::filesystem::exists(Path("data")));

  EXPECT_THAT(StartMember(WithTls(Plain()), {.tls_ca = Path("other.pem")}).status().ToString(),
              HasSubstr("tls_ca has no effect"));
  MemberOptions options = Plain();
  options.data = Path("one");
  EXPECT_THAT(StartMember(std::move(options), {}, {.directory = Path("two")}).status().ToString(),
              HasSubstr("give only one"));
}

TEST_F(StartOptionsTest, ServeLogsRefusalOfConnectionsBeyondMaxConnectionsFlag) {
  ClusterOptions options = Options();
  options.members = 1;
  options.flags.insert(options.flags.end(), {"--max-connections=16", "--spin=0"});
  Cluster cluster(options);
  std::list<net::Stranger> strangers;
  for (int i = 0; i < 20; ++i) strangers.emplace_back(cluster.address(0));
  EXPECT_TRUE(cluster.member(0).AwaitErr("and 16 connections")) << cluster.member(0).err();
}

TEST_F(StartOptionsTest, MissingCrlOrMemberCaFileIsReported) {
  const std::string none = Path("none");
  for (const char* const flag : {"--tls-crl=", "--tls-member-ca="}) {
    EXPECT_THAT(
        RunTenure({"serve", absl::StrCat("--listen=127.0.0.1:", FreePorts(1)[0]), flag + none}).err,
        HasSubstr(none));
  }
  EXPECT_THAT(RunTenure({"status", "--tls-crl=" + none}, "127.0.0.1:1").err,
              HasSubstr("tls_crl: cannot read"));
  EXPECT_THAT(Open(absl::StrCat("tenure://127.0.0.1:1?tls_ca=", Path("certificates/ca.pem"),
                                "&tls_crl=", none))
                  .status()
                  .ToString(),
              HasSubstr("tls_crl: cannot read"));
}

}  // namespace
}  // namespace tenure::process
