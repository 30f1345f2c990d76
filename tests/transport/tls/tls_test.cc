// Authentication of members and clients over TLS. Both sides learn the reason for a refusal.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "tenure/wire.h"
#include "tests/support/certificates.h"
#include "tests/support/during_exit.h"
#include "tests/support/status.h"
#include "tests/transport/net/stranger.h"
#include "tests/transport/streams/fixture.h"
#include "tests/transport/tls/client_hello.h"
#include "tests/transport/tls/fixture.h"
#include "transport/grpc/tls_listener.h"
#include "transport/net/first_bytes.h"
#include "transport/streams/client_stream.h"
#include "transport/tls/bearer_token.h"

namespace tenure::net {
namespace {

using ::tenure::testing::Authority;
using ::tenure::testing::Certificate;
using ::tenure::testing::SelfSigned;
using ::testing::Contains;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

INSTANTIATE_TEST_SUITE_P(, TlsPairTest, AllPairs(), PairName);
INSTANTIATE_TEST_SUITE_P(, TlsMemberTest, EqualPairs(), PairName);

TEST_P(TlsPairTest, ClientCanConnectOverTlsWhileTheProcessExits) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto connect_during_exit = [this] {
    const TlsFiles client = Files("client", authority_.Issue("DNS:client.prod"));
    Member n1(member_kind_, kN1, Options(Files("n1", authority_.Issue(kOfN1))));
    if (!n1.Start().ok()) return;
    testing::DuringExit([&] {
      const bool connected = Connect(n1.address(), client).ok();
      std::filesystem::remove_all(directory_.path());
      return connected ? 0 : 1;
    });
  };
  EXPECT_EXIT(connect_during_exit(), ::testing::ExitedWithCode(0), "");
}

TEST_P(TlsPairTest, PeersAndClientWithValidCertificatesConnectWithoutWarnings) {
  Member n1(member_kind_, kN1, Options(Files("n1", authority_.Issue(kOfN1))));
  Member n2(other_kind_, kN2, Options(Files("n2", authority_.Issue(kOfN2))));
  ASSERT_OK(n1.Start());
  ASSERT_OK(n2.Start());
  n1.SetPeers({{"n2", n2.address()}});
  n2.SetPeers({{"n1", n1.address()}});
  SendUntilReceived(n1, n2, kN1, kN2, 1);
  SendUntilReceived(n2, n1, kN2, kN1, 2);
  EXPECT_OK(Connect(n1.address(), Files("client", authority_.Issue("DNS:billing.prod"))));
  EXPECT_THAT(n1.Get(&Member::notices), IsEmpty());
}

// Each wrong certificate is refused with its reason, and the member logs a refusal.
TEST_P(TlsPairTest, X5_PeerIsRefusedUnlessItsCertificateIsValidForItsMemberName) {
  Member n1(member_kind_, kN1, Options(Files("n1", authority_.Issue(kOfN1))));
  ASSERT_OK(n1.Start());
  ASSERT_OK(ConnectAsN2(n1.address(), Files("n2", authority_.Issue(kOfN2))));
  const struct {
    const char* what;
    Certificate certificate;
    const char* reason;
  } cases[] = {
      {"expired", authority_.Issue(kOfN2, -60), "expired"},
      {"of a foreign authority", Authority("foreign").Issue(kOfN2), "issuer certificate"},
      {"self-signed", SelfSigned(kOfN2), "self-signed"},
      {"a client's", authority_.Issue("DNS:billing.prod"), "not that of member n2.prod"},
      {"n1's", authority_.Issue(kOfN1), "not that of member n2.prod"},
      {"another cluster's", authority_.Issue("DNS:n2.staging"), "not that of member n2.prod"},
      {"for all names", authority_.Issue("DNS:*.prod"), "not that of member n2.prod"},
  };
  for (const auto& [what, certificate, reason] : cases) {
    SCOPED_TRACE(what);
    const absl::Status refused = ConnectAsN2(n1.address(), Files("other", certificate));
    EXPECT_EQ(refused.code(), absl::StatusCode::kPermissionDenied) << refused;
    EXPECT_THAT(std::string(refused.message()), HasSubstr(reason));
  }
  EXPECT_THAT(n1.Get(&Member::notices), Contains(HasSubstr("refuses a member at 127.0.0.1 ")));
  EXPECT_THAT(n1.Get(&Member::received), IsEmpty());
}

TEST_P(TlsPairTest, X5_PeerOfAnotherClusterIsRefusedAlthoughItsShortDnsNamesMatch) {
  const auto of = [&](const std::string& name, const char* cluster) {
    return Files(name, authority_.Issue(absl::StrCat(
                           "DNS:", name, ",DNS:", name, ".tenure,DNS:", name, ".tenure.", cluster,
                           ",DNS:", name, ".only-of-", name, ".example.com,IP:127.0.0.1")));
  };
  Member n1(member_kind_, kN1, Options(of("n1", "prod")));
  ASSERT_OK(n1.Start());
  EXPECT_OK(ConnectAsN2(n1.address(), of("n2", "prod")));
  EXPECT_THAT(ConnectAsN2(n1.address(), of("n2", "staging")).message(),
              HasSubstr("not that of member n2.tenure.prod"));
}

TEST_P(TlsPairTest, ControlCharactersInACertificateNameAreEscapedInTheLog) {
  Member n1(member_kind_, kN1, Options(Files("n1", authority_.Issue(kOfN1))));
  ASSERT_OK(n1.Start());
  EXPECT_FALSE(ConnectAsN2(n1.address(), Files("other", SelfSigned("DNS:a\x1b[2K"))).ok());
  EXPECT_THAT(n1.Get(&Member::notices), ElementsAre(HasSubstr("a\\x1b[2K")));
}

TEST(TlsListener, GrpcVersionThatAbortsOnConnectionResetIsRefusedWithoutTheWorkaround) {
  EXPECT_OK(CheckExternalAcceptor(51, ""));
  EXPECT_OK(CheckExternalAcceptor(62, "other,-event_engine_listener"));
  for (const char* experiments : {"", "event_engine_listener"}) {
    EXPECT_THAT(CheckExternalAcceptor(62, experiments).ToString(),
                HasSubstr("GRPC_EXPERIMENTS=-event_engine_listener"));
  }
}

TEST(FirstBytes, Tls13OlderTlsAndPlainTextAreDetectedButAPartialClientHelloIsUndecided) {
  const std::string hello = testing::ClientHello(TLS1_3_VERSION);
  for (std::size_t size = 0; size < hello.size(); ++size) {
    ASSERT_EQ(DetectProtocol(hello.substr(0, size)), Protocol::kUnknownYet) << size;
  }
  EXPECT_EQ(DetectProtocol(hello), Protocol::kTls13);
  EXPECT_EQ(DetectProtocol(testing::ClientHello(TLS1_3_VERSION, "X25519:P-256")),
            Protocol::kTls13TwoHellos);
  EXPECT_EQ(DetectProtocol(testing::ClientHello(TLS1_2_VERSION)), Protocol::kOlderTls);
  EXPECT_EQ(DetectProtocol("P"), Protocol::kPlainText);
  EXPECT_EQ(DetectProtocol("\x16 is how TLS begins"), Protocol::kInvalidTls);
}

TEST_P(TlsPairTest, ClientWithExpiredCertificateOrPlainTextIsRefused) {
  Member n1(member_kind_, kN1, Options(Files("n1", authority_.Issue(kOfN1))));
  ASSERT_OK(n1.Start());
  const absl::Status expired =
      Connect(n1.address(), Files("client", authority_.Issue("DNS:billing", -60)));
  EXPECT_THAT(std::string(expired.message()), HasSubstr("expired"));
  EXPECT_THAT(n1.Get(&Member::refused), ElementsAre(HasSubstr("expired")));
  const absl::Status plain = Connect(n1.address(), {});
  EXPECT_EQ(plain.code(), absl::StatusCode::kPermissionDenied);
  EXPECT_THAT(std::string(plain.message()), HasSubstr("tls_cert"));
}

TEST_P(TlsPairTest, ClientWithoutCertificateIsAcceptedOnlyWithAKnownBearerToken) {
  const TlsFiles files = Files("n1", authority_.Issue(kOfN1));
  Member n1(member_kind_, kN1, Options(files));
  const std::string digest = DigestOf("s3cret");
  EXPECT_EQ(digest, "1ec1c26b50d5d3c58d9583181af8076655fe00756bf7285940ba3670f99fcba0");
  n1.known_token = digest;
  ASSERT_OK(n1.Start());
  const TlsFiles client = {.ca = files.ca, .required = true, .by_token = true};
  ASSERT_OK(Connect(n1.address(), client, "s3cret"));
  EXPECT_EQ(n1.Get(&Member::opened).back().token_digest, digest);
  EXPECT_THAT(n1.Get(&Member::opened).back().names, IsEmpty());

  const absl::Status unknown = Connect(n1.address(), client, "s3crets");
  EXPECT_EQ(unknown.code(), absl::StatusCode::kPermissionDenied);
  EXPECT_THAT(std::string(unknown.message()),
              HasSubstr("no rule has the token whose SHA-256 begins with " +
                        DigestOf("s3crets").substr(0, 8)));
  EXPECT_THAT(std::string(Connect(n1.address(), client).message()), HasSubstr("no certificate"));
  // A known token does not make up for an expired certificate. A peer without a certificate is
  // refused too.
  const TlsFiles expired = Files("expired", authority_.Issue("DNS:billing", -60));
  EXPECT_FALSE(Connect(n1.address(), expired, "s3cret").ok());
  EXPECT_FALSE(ConnectAsN2(n1.address(), client).ok());
}

TEST_F(TlsFilesTest, BearerTokenIsReadFromItsFileAndNeedsTlsExceptOnLoopback) {
  const std::string file = Write("token", "s3cret\n");
  for (const char* end : {"", "\n", "\r\n", " \n\n"}) {
    const std::string saved = Write("saved", absl::StrCat("s3cret", end));
    EXPECT_EQ(*BearerTokenFor("10.0.0.1:7400", saved, /*tls=*/true), "s3cret");
  }
  for (const char* const near : {"127.0.0.1:1", "127.9.9.9:1", "[::1]:1", "localhost:1"}) {
    EXPECT_OK(BearerTokenFor(near, file, /*tls=*/false)) << near;
  }
  for (const char* const far : {"10.0.0.1:1", "127.example.com:1", "[2001:db8::1]:1"}) {
    EXPECT_THAT(std::string(BearerTokenFor(far, file, /*tls=*/false).status().message()),
                HasSubstr("give tls_ca"));
    EXPECT_OK(BearerTokenFor(far, "", /*tls=*/false));
  }
  for (const std::string& none :
       {Write("empty", ""), Write("long", std::string(5000, 's')), std::string("/none")}) {
    const absl::Status refused = BearerTokenFor("[::1]:1", none, /*tls=*/true).status();
    EXPECT_TRUE(absl::IsInvalidArgument(refused));
    EXPECT_THAT(std::string(refused.message()), HasSubstr(none));
  }
}

TEST_P(TlsPairTest, ClientNamesAreTheCertificatesDnsNamesAndUrisOrElseItsCommonName) {
  Member n1(member_kind_, kN1, Options(Files("n1", authority_.Issue(kOfN1)), /*required=*/false));
  ASSERT_OK(n1.Start());
  const auto names = [&](const TlsFiles& files) {
    EXPECT_OK(Connect(n1.address(), files));
    return n1.Get(&Member::opened).back().names;
  };
  const std::string both = "IP:127.0.0.1,URI:spiffe://prod/billing,DNS:billing.prod";
  EXPECT_THAT(names(Files("client", authority_.Issue(both))),
              ElementsAre("billing.prod", "spiffe://prod/billing"));
  EXPECT_THAT(names(Files("client", authority_.Issue("IP:127.0.0.1"))),
              ElementsAre("somebody"));  // its common name
  EXPECT_THAT(names({}), IsEmpty());
}

// Of the three unfinished handshakes, the first sends nothing, and the others send an incomplete
// TLS record.
TEST_P(TlsMemberTest, X1_ConnectionWithUnfinishedTlsHandshakeIsClosedAndOthersAreServed) {
  TransportOptions options = Options(Files("n1", authority_.Issue(kOfN1)));
  options.hello_timeout = absl::Milliseconds(300);
  Member n1(member_kind_, kN1, options);
  ASSERT_OK(n1.Start());
  const TlsFiles client = Files("client", authority_.Issue("DNS:billing"));
  for (const std::string& begun :
       {std::string(), std::string("\x16"), std::string("\x16\x03\x01\x02\x00\x01", 6)}) {
    Stranger stranger(n1.address());
    stranger.Write(begun);
    EXPECT_OK(Connect(n1.address(), client));
    EXPECT_TRUE(stranger.Closed()) << begun.size() << " bytes";
  }
}

TEST_P(TlsPairTest, X5_ClientRefusesMemberWithWrongCertificate) {
  const TlsFiles client = Files("client", authority_.Issue("DNS:billing"));
  const struct {
    Certificate certificate;
    const char* reason;
  } cases[] = {{authority_.Issue("DNS:n1.prod,IP:127.0.0.2"), "not valid for 127.0.0.1"},
               {authority_.Issue(kOfN1, -60), "expired"},
               {Authority("foreign").Issue(kOfN1), "issuer certificate"}};
  for (const auto& [certificate, reason] : cases) {
    Member n1(member_kind_, kN1, Options(Files("n1", certificate)));
    ASSERT_OK(n1.Start());
    const absl::Status refused = Connect(n1.address(), client);
    EXPECT_EQ(refused.code(), absl::StatusCode::kPermissionDenied) << refused;
    EXPECT_THAT(std::string(refused.message()), HasSubstr(reason));
  }
}

// A transport closes a connection silently if its TLS handshake fails, so the acceptor has to
// report the failure.
TEST_P(TlsPairTest, MemberReportsFailedTlsHandshakesAsRefusedConnections) {
  Member n1(member_kind_, kN1, Options(Files("n1", authority_.Issue(kOfN1))));
  ASSERT_OK(n1.Start());
  const auto reported = [&](std::size_t times) {
    return n1.log.Await([&] { return n1.refused.size() == times; });
  };
  const Authority foreign("foreign");
  EXPECT_FALSE(
      Connect(n1.address(), Files("client", foreign.Issue("DNS:billing"), foreign.pem())).ok());
  EXPECT_TRUE(reported(1));
  Stranger stranger(n1.address());
  stranger.Write("\x16 is how TLS begins, and this is no TLS");
  EXPECT_TRUE(reported(2));
  EXPECT_THAT(n1.Get(&Member::refused), Each(HasSubstr("before it said who it is")));
}

// While TLS is rolled out, some members already have certificates and others do not.
TEST_P(TlsPairTest, MemberWithOptionalTlsStillTalksToPlainTextPeersAndClients) {
  Member n1(member_kind_, kN1, Options(Files("n1", authority_.Issue(kOfN1)), /*required=*/false));
  Member n2(other_kind_, kN2);
  ASSERT_OK(n1.Start());
  ASSERT_OK(n2.Start());
  n1.SetPeers({{"n2", n2.address()}});
  SendUntilReceived(n1, n2, kN1, kN2, 1);
  n1.SetPeers({});
  n2.SetPeers({{"n1", n1.address()}});
  SendUntilReceived(n2, n1, kN2, kN1, 2);
  EXPECT_OK(Connect(n1.address(), {}));
}

TEST_P(TlsMemberTest, RunningMemberPicksUpANewCertificateAndCaFromItsFiles) {
  const Authority next("next");
  const std::string both = authority_.pem() + next.pem();
  const TlsFiles client = Files("client", next.Issue("DNS:billing"), next.pem());
  Member n1(member_kind_, kN1, Options(Files("n1", authority_.Issue(kOfN1))));
  ASSERT_OK(n1.Start());
  EXPECT_FALSE(Connect(n1.address(), client).ok());
  Files("n1", next.Issue(kOfN1), both);
  bool served = false;
  for (int tries = 0; tries < 10'000 && !served; ++tries) {
    served = Connect(n1.address(), client).ok();
  }
  EXPECT_TRUE(served);
}

TEST_P(TlsPairTest, ClientConnectsWithItsEarlierKeyIfTheKeyFileNoLongerMatches) {
  Member n1(member_kind_, kN1, Options(Files("n1", authority_.Issue(kOfN1))));
  ASSERT_OK(n1.Start());
  const auto tls = Tls::Load(Files("client", authority_.Issue("DNS:billing")));
  ASSERT_OK(tls);
  Write("client.key",
        authority_.Issue("DNS:billing").key);  // the key no longer matches the certificate
  Client client(other_kind_, n1.address(), {.label = "test", .tls = *tls});
  ASSERT_TRUE(client.log.Await([&] { return client.connected || !client.closed.empty(); }));
  EXPECT_TRUE(client.connected);
}

TEST_P(TlsMemberTest, StartFailsAndNamesTheCauseIfTlsFilesAreMissingOrUnusable) {
  const TlsFiles good = Files("n1", authority_.Issue(kOfN1));
  const auto start = [&](const TlsFiles& files) {
    return std::string(Member(member_kind_, kN1, Options(files)).Start().message());
  };
  EXPECT_EQ(start(good), "");
  EXPECT_THAT(start({}), HasSubstr("TLS is required"));
  EXPECT_THAT(start({.cert = good.cert, .key = good.key}), HasSubstr("tls_ca is missing"));
  EXPECT_THAT(start({good.cert, directory_ / "none", good.ca}), HasSubstr("cannot read"));
  EXPECT_THAT(start({good.key, good.key, good.ca}), HasSubstr("has no certificate"));
  const TlsFiles other = Files("n2", authority_.Issue(kOfN2));
  EXPECT_THAT(start({good.cert, other.key, good.ca}), HasSubstr("is not the key of"));
  EXPECT_THAT(start(other), HasSubstr("not the certificate of member n1"));
}

}  // namespace
}  // namespace tenure::net
