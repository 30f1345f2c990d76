// The URI of an etcd, and what Connect refuses before it connects.
#include "tenure/etcd/connect.h"

#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include "backends/etcd/uri.h"
#include "gmock/gmock.h"
#include "tests/support/certificates.h"
#include "tests/support/reserved_ports.h"
#include "tests/support/scratch_directory.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

template <typename T>
std::string WhyInvalid(const absl::StatusOr<T>& result) {
  EXPECT_EQ(result.status().code(), absl::StatusCode::kInvalidArgument) << result.status();
  return std::string(result.status().message());
}

TEST(EtcdUriTest, HasEndpointsAPrefixAndSettings) {
  const absl::StatusOr<EtcdUri> uri = ParseEtcdUri(
      " etcd://a:1, [::1]:2,/x/y?tls_cert=/c&tls_key=/k&tls_ca=/a=b&&user=u@v&password_file=/p"
      "&require_tls=true&tokens=etcd\n");
  ASSERT_OK(uri);
  EXPECT_THAT(uri->endpoints, ElementsAre("a:1", "[::1]:2"));
  const ConnectOptions& got = uri->options;
  EXPECT_THAT(
      (std::vector{got.prefix, got.tls_cert, got.tls_key, got.tls_ca, got.user, got.password_file}),
      ElementsAre("x/y", "/c", "/k", "/a=b", "u@v", "/p"));
  EXPECT_EQ(got.require_tls, Toggle(true));
  EXPECT_TRUE(got.etcd_tokens);
}

TEST(EtcdUriTest, OverridesOnlyTheDefaultsThatItNames) {
  const ConnectOptions defaults{.prefix = "p", .tls_ca = "ca", .require_tls = true, .user = "u"};
  for (const char* const text : {"etcd://a:1", "etcd://a:1/", "etcd://a:1?"})
    EXPECT_EQ(ParseEtcdUri(text, defaults)->options.prefix, "p") << text;
  const ConnectOptions got =
      ParseEtcdUri("etcd://a:1/q?user=v&require_tls=false", defaults)->options;
  EXPECT_THAT((std::vector{got.prefix, got.tls_ca, got.user}), ElementsAre("q", "ca", "v"));
  EXPECT_EQ(got.require_tls, Toggle(false));
  EXPECT_FALSE(got.etcd_tokens);
}

TEST(EtcdUriTest, AWrongShapeIsRefusedWithTheRightOne) {
  for (const char* const text : {"", "a:1", "tenure://a:1", "etcd://a:1,etcd://b:2",
                                 "etcd://http://a:1", "etcd://a:1/p,b:2/p"})
    EXPECT_THAT(WhyInvalid(ParseEtcdUri(text)), HasSubstr("write etcd://host:port")) << text;
}

TEST(EtcdUriTest, AWrongSettingIsNamedButNoSecretIsRepeated) {
  for (const std::string setting : {"user", "user=", "tokens=tenure", "require_tls=maybe",
                                    "tls_ca=", "cluster_id=1", "ttl=1"}) {
    EXPECT_THAT(WhyInvalid(ParseEtcdUri("etcd://a:1/p?" + setting)),
                HasSubstr("'" + setting.substr(0, setting.find('='))));
  }
  for (const char* const text : {"etcd://a:1/p?password=secret", "etcd://u:secret@a:1/p",
                                 "etcd://u:secret/x@a:1/p", "etcd://u:secret?x@a:1/p"}) {
    EXPECT_THAT(WhyInvalid(etcd::Open(text)),
                AllOf(HasSubstr("password_file"), Not(HasSubstr("secret"))));
  }
}

class EtcdConnectTest : public ::testing::Test {
 protected:
  std::string File(const std::string& name, const std::string& content) const {
    std::ofstream(directory_ / name) << content;
    return directory_ / name;
  }
  absl::StatusOr<Coordinator> With(ConnectOptions options) const {
    return Connect({ports_.address(0)}, std::move(options));
  }

  const for_testing::ScratchDirectory directory_;
  const for_testing::ReservedPorts ports_{1};
};

TEST_F(EtcdConnectTest, EndpointsAndThePrefixAreChecked) {
  EXPECT_THAT(WhyInvalid(Connect({})), HasSubstr("no endpoint"));
  EXPECT_THAT(WhyInvalid(etcd::Open("etcd:///app")), HasSubstr("no endpoint"));
  for (const char* const endpoint : {"", "host", "host:", "host:port", "http://host:2379"})
    EXPECT_THAT(WhyInvalid(Connect({ports_.address(0), endpoint})), HasSubstr("is not host:port"));
  EXPECT_THAT(WhyInvalid(With({.prefix = std::string(257, 'p')})), HasSubstr("the limit is 256"));
  EXPECT_OK(With({.prefix = std::string(256, 'p')}));
}

TEST_F(EtcdConnectTest, AnOptionNeedsItsPartner) {
  EXPECT_THAT(WhyInvalid(With({.tls_cert = "c"})), HasSubstr("tls_cert and tls_key"));
  EXPECT_THAT(WhyInvalid(With({.tls_key = "k"})), HasSubstr("tls_cert and tls_key"));
  EXPECT_THAT(WhyInvalid(With({.tls_cert = "c", .tls_key = "k"})), HasSubstr("needs tls_ca"));
  EXPECT_THAT(WhyInvalid(With({.require_tls = true})), HasSubstr("needs tls_ca"));
  EXPECT_THAT(WhyInvalid(With({.user = "u"})), HasSubstr("user and password_file"));
  EXPECT_THAT(WhyInvalid(With({.password_file = "p"})), HasSubstr("user and password_file"));
}

TEST_F(EtcdConnectTest, APasswordLeavesTheMachineOnlyOverTlsUnlessThatIsTurnedOff) {
  ConnectOptions options = {.user = "u", .password_file = directory_ / "missing"};
  // The password's file is read after this check, so no case connects anywhere.
  const auto why = [&](const char* endpoint) {
    return WhyInvalid(Connect({ports_.address(0), endpoint}, options));
  };
  for (const char* const endpoint : {"192.0.2.1:2379", "etcd.invalid:2379", "[2001:db8::1]:2379"})
    EXPECT_THAT(why(endpoint), AllOf(HasSubstr("others could read"), HasSubstr(endpoint)));
  for (const char* const endpoint : {"127.0.0.2:2379", "localhost:2379", "[::1]:2379"})
    EXPECT_THAT(why(endpoint), HasSubstr("password_file: cannot read"));
  options.require_tls = false;
  EXPECT_THAT(why("192.0.2.1:2379"), HasSubstr("password_file: cannot read"));
  options.require_tls = {};
  options.tls_ca = File("ca", for_testing::Authority("etcd").pem());
  EXPECT_THAT(why("192.0.2.1:2379"), HasSubstr("password_file: cannot read"));
}

TEST_F(EtcdConnectTest, AnUnusableFileIsNamed) {
  const for_testing::Authority authority("etcd");
  const for_testing::Certificate own = authority.Issue("DNS:a");
  const ConnectOptions good{.tls_cert = File("cert", own.cert),
                            .tls_key = File("key", own.key),
                            .tls_ca = File("ca", authority.pem()),
                            .user = "u",
                            .password_file = File("password", "secret")};
  EXPECT_OK(With(good));
  const auto why_with = [&](std::string ConnectOptions::* option, const std::string& file) {
    ConnectOptions options = good;
    options.*option = file;
    return WhyInvalid(With(std::move(options)));
  };
  for (const std::string& file : {directory_ / "missing", File("garbage", "no PEM")}) {
    EXPECT_THAT(why_with(&ConnectOptions::tls_cert, file),
                AllOf(HasSubstr("tls_cert"), HasSubstr(file)));
    EXPECT_THAT(why_with(&ConnectOptions::tls_key, file),
                AllOf(HasSubstr("tls_key"), HasSubstr(file)));
    EXPECT_THAT(why_with(&ConnectOptions::tls_ca, file),
                AllOf(HasSubstr("tls_ca"), HasSubstr(file)));
  }
  EXPECT_THAT(why_with(&ConnectOptions::password_file, directory_ / "missing"),
              HasSubstr("password_file"));
  EXPECT_THAT(why_with(&ConnectOptions::tls_key, File("other", authority.Issue("DNS:b").key)),
              HasSubstr("is not the key of tls_cert"));
}

}  // namespace
}  // namespace tenure::etcd
