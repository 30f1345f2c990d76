// File formats and contents of certificates, and their renewal, expiry and revocation.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <sys/stat.h>

#include <algorithm>
#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "tests/support/patience.h"
#include "tests/support/scratch_directory.h"
#include "tests/support/status.h"
#include "tests/transport/tls/fixture.h"
#include "transport/tls/bearer_token.h"
#include "transport/tls/client_certificate_watch.h"
#include "transport/tls/pem.h"

namespace tenure::net {
namespace {

using ::tenure::testing::Authority;
using ::tenure::testing::Certificate;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

MATCHER_P(IsDenied, cause, absl::StrCat("is kPermissionDenied with '", cause, "'")) {
  return absl::IsPermissionDenied(arg) && absl::StrContains(arg.message(), cause);
}

bool AwaitNotice(Member& member, const std::string& part) {
  return member.log.Await([&] {
    return std::any_of(member.notices.begin(), member.notices.end(),
                       [&](const std::string& line) { return absl::StrContains(line, part); });
  });
}

std::string WarningOf(Member& member) {
  std::string warning;
  member.OnLoop([&] { warning = member.transport().Warning(); });
  return warning;
}

std::string BytesFrom(const std::function<void(BIO*)>& write) {
  const Owned<BIO, BIO_free_all> out(BIO_new(BIO_s_mem()));
  write(out.get());
  std::string bytes(BIO_ctrl_pending(out.get()), '\0');
  BIO_read(out.get(), bytes.data(), static_cast<int>(bytes.size()));
  return bytes;
}

std::string InUtf16(const std::string& ascii, bool big_endian = false) {
  std::string bytes = big_endian ? "\xfe\xff" : "\xff\xfe";
  for (const char c : ascii) bytes += big_endian ? std::string{'\0', c} : std::string{c, '\0'};
  return bytes;
}

// ---- Files

TEST_P(TlsPairTest, ConnectsWithTlsFilesInDerOrWithAByteOrderMark) {
  const auto der = [](const std::string& pem) {
    return BytesFrom([&](BIO* out) {
      if (const auto key = KeyIn(pem); key.ok()) i2d_PrivateKey_bio(out, key->get());
      for (const auto& one : CertificatesIn(pem).intact) i2d_X509_bio(out, one.get());
    });
  };
  const std::function<std::string(const std::string&)> forms[] = {
      der, [](const std::string& pem) { return "\xef\xbb\xbf" + pem; }};
  const Certificate own = authority_.Issue(kOfN1);
  for (const auto& form : forms) {
    const TlsFiles files = Files("n1", {form(own.cert), form(own.key)}, form(authority_.pem()));
    Member n1(member_kind_, kN1, Options(files));
    ASSERT_EQ(n1.Start(), absl::OkStatus());
    EXPECT_EQ(Connect(n1.address(), files), absl::OkStatus());
  }
}

TEST_F(TlsFilesTest, JoinedFilesKeepAllBlocksUnlessOneIsInUtf16) {
  const std::string pem = authority_.pem();
  EXPECT_EQ(CertificatesIn("\ufeff" + pem + "\ufeff" + pem).intact.size(), 2u);
  for (const std::string& file : {InUtf16(pem), InUtf16(pem, /*big_endian=*/true),
                                  InUtf16(pem).substr(2), pem + InUtf16(pem)}) {
    EXPECT_THAT(Tls::Load(Files("n1", authority_.Issue(kOfN1), file)).status().ToString(),
                HasSubstr("is in UTF-16 or UTF-32: save the file as UTF-8"));
  }
}

TEST_F(TlsFilesTest, EncryptedOrPkcs12KeyIsRefusedWithAnErrorThatSaysSo) {
  const Certificate own = authority_.Issue(kOfN1);
  const std::shared_ptr<EVP_PKEY> key = *KeyIn(own.key);
  const auto fault = [&](const std::function<void(BIO*)>& write) {
    return Tls::Load(Files("n1", {own.cert, BytesFrom(write)})).status().ToString();
  };
  char password[] = "abcd";
  const EVP_CIPHER* const aes = EVP_aes_256_cbc();
  EXPECT_THAT(fault([&](BIO* out) {
                PEM_write_bio_PrivateKey(out, key.get(), aes, nullptr, 0, nullptr, password);
              }),
              HasSubstr("n1.key' is encrypted"));
  EXPECT_THAT(fault([&](BIO* out) {
                PEM_write_bio_PrivateKey_traditional(out, key.get(), aes, nullptr, 0, nullptr,
                                                     password);
              }),
              HasSubstr("n1.key' is encrypted"));
  EXPECT_THAT(fault([&](BIO* out) {
                i2d_PKCS8PrivateKey_bio(out, key.get(), aes, nullptr, 0, nullptr, password);
              }),
              HasSubstr("n1.key' is encrypted"));
  const Owned<PKCS12, PKCS12_free> archive(
      PKCS12_create(password, "n1", key.get(), nullptr, nullptr, 0, 0, 0, 0, 0));
  EXPECT_THAT(fault([&](BIO* out) { i2d_PKCS12_bio(out, archive.get()); }),
              HasSubstr("n1.key' is PKCS#12"));
}

TEST_P(TlsPairTest, ChainFileMayListTheRootFirstAndTheTrustedCaMayBeAnIntermediate) {
  const Authority middle("middle", &authority_);
  const Certificate own = middle.Issue(kOfN1);
  for (const std::string& ca : {authority_.pem(), middle.pem()}) {
    const TlsFiles files = Files("n1", {authority_.pem() + middle.pem() + own.cert, own.key}, ca);
    Member n1(member_kind_, kN1, Options(files));
    ASSERT_EQ(n1.Start(), absl::OkStatus());
    EXPECT_EQ(Connect(n1.address(), files), absl::OkStatus());
    const TlsFiles of_root = Files("client", authority_.Issue("DNS:billing"));
    EXPECT_EQ(Connect(n1.address(), of_root).ok(), ca == authority_.pem());
  }
}

TEST_P(TlsMemberTest, CaFileWithADamagedCertificateStillWorksAndTheLineIsReported) {
  const std::string& pem = authority_.pem();
  const Decoded<X509> glued =
      CertificatesIn(absl::StrCat(absl::StripTrailingAsciiWhitespace(pem), pem, "# ", pem));
  EXPECT_EQ(glued.intact.size(), 2);
  EXPECT_EQ(glued.fault, absl::OkStatus());

  const std::string damaged = "# ours\n" + Authority("cut").pem().substr(0, 200) + "\n" + pem;
  const TlsFiles files = Files("n1", authority_.Issue(kOfN1), damaged);
  Member n1(member_kind_, kN1, Options(files));
  ASSERT_EQ(n1.Start(), absl::OkStatus());
  EXPECT_EQ(ConnectAsN2(n1.address(), Files("n2", authority_.Issue(kOfN2))), absl::OkStatus());
  EXPECT_TRUE(AwaitNotice(n1, "n1-ca.pem' has a damaged certificate at line 2"));
  EXPECT_THAT(WarningOf(n1), HasSubstr("damaged certificate at line 2"));
}

TEST_F(TlsFilesTest, BlockThatWasPastedFromADocumentIsNotSkippedInSilence) {
  const std::string list = Authority("ours").Revoke({});
  const std::string line = absl::StrCat("BEGIN at line ", std::ranges::count(list, '\n') + 1);
  for (const std::string& pasted :
       {" " + list, "\t" + list, "\u200b" + list, "\u201c" + list + "\u201d",
        absl::StrReplaceAll(list, {{" ", "\u00a0"}}),
        absl::StrReplaceAll(list, {{"--", "\u2014"}})}) {
    EXPECT_THAT(RevocationListsIn(list + pasted).fault.ToString(), HasSubstr(line)) << pasted;
    EXPECT_THAT(RevocationListsIn(pasted).fault.ToString(), HasSubstr("BEGIN at line 1"));
  }
  EXPECT_EQ(RevocationListsIn(list + "  # " + list).fault, absl::OkStatus());
}

TEST_F(TlsFilesTest, BearerTokenIsUtf8WithOrWithoutItsMark) {
  const for_testing::ScratchDirectory directory;
  const auto token_in = [&](const std::string& content) {
    std::ofstream(directory / "token") << content;
    return BearerTokenFor("127.0.0.1:1", directory / "token", /*tls=*/true);
  };
  EXPECT_EQ(token_in("s3cret").value(), "s3cret");
  EXPECT_EQ(token_in("\ufeffs3cret\r\n").value(), "s3cret");
  EXPECT_THAT(token_in(InUtf16("s3cret")).status().ToString(), HasSubstr("save the file as UTF-8"));
}

// The test replaces the CA file by a named pipe without a writer. A blocking read of that file
// would never end.
TEST_P(TlsPairTest, MemberStillServesAfterTlsFileBecomesAPipe) {
  const TlsFiles files = Files("n1", authority_.Issue(kOfN1));
  Member n1(member_kind_, kN1, Options(files));
  ASSERT_OK(n1.Start());
  std::filesystem::remove(files.ca);
  ASSERT_EQ(mkfifo(files.ca.c_str(), 0600), 0);
  EXPECT_EQ(Connect(n1.address(), Files("client", authority_.Issue("DNS:billing"))),
            absl::OkStatus());
}

// ---- Contents of a certificate

TEST_P(TlsPairTest, ClientCertificateWithoutDnsNameOrUriIsNamedByItsLastCommonName) {
  Member n1(member_kind_, kN1, Options(Files("n1", authority_.Issue(kOfN1))));
  ASSERT_OK(n1.Start());
  const Certificate alice = authority_.IssueWith("email:a@b", {.common_names = {"Users", "alice"}});
  ASSERT_OK(Connect(n1.address(), Files("client", alice)));
  EXPECT_THAT(n1.Get(&Member::opened).back().names, ElementsAre("alice"));
}

TEST_F(TlsFilesTest, Sha1AndRsa1024CertificatesAreRefusedOnLoadAndOnVerify) {
  Trust trust;
  trust.SetAuthorities(CertificatesIn(authority_.pem()).intact);
  for (const testing::Profile& weak :
       {testing::Profile{.digest = "SHA1"}, testing::Profile{.rsa_bits = 1024}}) {
    const Certificate certificate = authority_.IssueWith(kOfN1, weak);
    EXPECT_THAT(Tls::Load(Files("own", certificate)).status().ToString(), HasSubstr("too weak"));
    EXPECT_THAT(trust.Verify(CertificatesIn(certificate.cert).intact, {}).status(),
                IsDenied("too weak"));
  }
}

TEST_F(TlsFilesTest, MemberRefusesAKeyThatOnlyTls12CanUseAtItsStartAndAtARenewal) {
  const std::shared_ptr<Tls> running = Tls::Load(Files("own", authority_.Issue(kOfN1))).value();
  ASSERT_OK(running->BeginAs("n1"));
  const std::string before = running->content()->own.pem;
  const TlsFiles files = Files("own", authority_.IssueWith(kOfN1, {.curve = "secp256k1"}));
  EXPECT_THAT(Tls::Load(files).value()->BeginAs("n1").ToString(), HasSubstr("TLS 1.3"));
  running->Refresh();
  EXPECT_THAT(running->content()->fault.ToString(), HasSubstr("TLS 1.3"));
  EXPECT_TRUE(running->content()->own.pem == before);
}

TEST_P(TlsPairTest, SeparateMemberCaCertifiesOnlyMembersAndTheOtherCaOnlyClients) {
  const Authority of_members("members");
  TlsFiles files = Files("n1", of_members.Issue(kOfN1));
  files.member_ca = Write("members.pem", of_members.pem());
  Member n1(member_kind_, kN1, Options(files));
  ASSERT_OK(n1.Start());
  const TlsFiles member = Files("n2", of_members.Issue(kOfN2), of_members.pem());
  const TlsFiles client = Files("client", authority_.Issue(kOfN2), of_members.pem());
  EXPECT_EQ(ConnectAsN2(n1.address(), member), absl::OkStatus());
  EXPECT_EQ(Connect(n1.address(), client), absl::OkStatus());
  EXPECT_THAT(ConnectAsN2(n1.address(), client), IsDenied("issuer certificate"));
  EXPECT_THAT(Connect(n1.address(), member), IsDenied("is rejected"));
  EXPECT_EQ(WarningOf(n1), "");
}

TEST_P(TlsPairTest, MembersCertifiedForDifferentDomainsBothReportTheMismatch) {
  Member n1(member_kind_, kN1, Options(Files("n1", authority_.Issue(kOfN1))));
  Member n2(other_kind_, kN2, Options(Files("n2", authority_.Issue("DNS:n2.staging"))));
  ASSERT_OK(n1.Start());
  ASSERT_OK(n2.Start());
  const auto trouble = [](Member& from, const Peer& with) {
    from.SetPeers({with});
    absl::Status why;
    const Instant until = ReadMonotonicClocks() + kPatience;
    while (!absl::IsPermissionDenied(why) && !ReadMonotonicClocks().Reached(until)) {
      from.OnLoop([&] { why = from.transport().Trouble(with.name); });
    }
    return why;
  };
  EXPECT_THAT(trouble(n1, {"n2", n2.address()}),
              IsDenied("n2.staging is not that of member n2.prod"));
  EXPECT_THAT(trouble(n2, {"n1", n1.address()}),
              IsDenied("n1.prod is not that of member n1.staging"));
}

// ---- Renewal, expiry and revocation

TEST_F(TlsFilesTest, UnusableNewCertificateIsReportedWithItsCauseAndTheOldOneStaysInUse) {
  const Certificate good = authority_.Issue(kOfN1);
  const Certificate revoked = authority_.Issue(kOfN1);
  TlsFiles files = Files("n1", good);
  files.crl = Write("crl", authority_.Revoke({revoked.cert}));
  CheckedFiles checked(files);
  ASSERT_EQ(checked.Refresh(), absl::OkStatus());
  checked.RenewAs("n1.prod");
  const Authority next("next");
  const std::pair<Certificate, const char*> renewals[] = {
      {authority_.Issue(kOfN1, -60), "expired on"},
      {authority_.IssueWith(kOfN1, {.begin_seconds = 1800}), "is not valid before"},
      {authority_.IssueWith(kOfN1, {.use = "clientAuth"}), "for clients only"},
      {authority_.IssueWith(kOfN1, {.use = "serverAuth"}), "purpose"},
      {authority_.IssueWith(kOfN1, {.digest = "SHA1"}), "too weak"},
      {authority_.Issue("DNS:n1.staging"), "not that of member n1.prod"},
      {revoked, "is revoked"},
      {next.Issue(kOfN1), "issuer certificate"}};
  for (const auto& [renewal, cause] : renewals) {
    Files("n1", renewal);
    ASSERT_EQ(checked.Refresh(), absl::OkStatus());
    EXPECT_THAT(checked.content()->fault.ToString(), HasSubstr(cause));
    EXPECT_THAT(checked.content()->own.pem, HasSubstr(good.cert)) << cause;
  }
  Write("n1-ca.pem", authority_.pem() + next.pem());  // now the last renewal's authority is trusted
  ASSERT_EQ(checked.Refresh(), absl::OkStatus());
  EXPECT_EQ(checked.content()->fault, absl::OkStatus());
  EXPECT_THAT(checked.content()->own.pem, Not(HasSubstr(good.cert)));
}

TEST_P(TlsMemberTest, RunningMemberKeepsItsCertificateAndWarnsIfTheNewOneIsUntrusted) {
  Member n1(member_kind_, kN1, Options(Files("n1", authority_.Issue(kOfN1))));
  ASSERT_OK(n1.Start());
  Files("n1", Authority("foreign").Issue(kOfN1));
  EXPECT_TRUE(AwaitNotice(n1, "issuer certificate; the earlier content stays in force"));
  EXPECT_THAT(WarningOf(n1), AllOf(HasSubstr("cannot use tls_cert"), HasSubstr("issuer")));
  EXPECT_EQ(ConnectAsN2(n1.address(), Files("n2", authority_.Issue(kOfN2))), absl::OkStatus());
}

TEST_P(TlsMemberTest, MemberWarnsOfExpiringCertificateAndOverdueRevocationList) {
  const auto expect = [&](int lifetime_seconds, int due_seconds, const char* warning) {
    TlsFiles files = Files("n1", authority_.Issue(kOfN1, lifetime_seconds));
    files.crl = Write("crl", authority_.Revoke({}, due_seconds));
    Member n1(member_kind_, kN1, Options(files));
    ASSERT_EQ(n1.Start(), absl::OkStatus());
    EXPECT_TRUE(AwaitNotice(n1, warning)) << warning;
    EXPECT_THAT(WarningOf(n1), HasSubstr(warning));
  };
  expect(600, 3600, "needs a new certificate: the certificate of n1.prod expires on 2");
  expect(-60, 3600, "certificate has expired");
  expect(3600, -60, "needs a new tls_crl");
}

TEST_F(TlsFilesTest, ClientWarnsOfItsExpiringCertificateEachHourUntilTheFileIsRenewed) {
  std::vector<std::string> lines;
  ClientCertificateWatch watch(
      Tls::Load(Files("client", authority_.Issue("DNS:shop", 600))).value(),
      [&lines](const LogRecord& record) { lines.push_back(record.message); });
  for (int minute = 0; minute < 200; ++minute) {
    if (minute == 90) Files("client", authority_.Issue("DNS:shop", 3600));
    watch.Check(Instant() + absl::Minutes(minute));
  }
  const auto warning = HasSubstr("the certificate of shop expires on 2");
  EXPECT_THAT(lines, ElementsAre(warning, warning, "the client has a new certificate"));
}

TEST_P(TlsPairTest, MemberAndClientEachRefuseARevokedCertificateOfTheOther) {
  const Authority middle("middle", &authority_);
  const Certificate of_n1 = authority_.Issue(kOfN1);
  const Certificate of_n2 = authority_.Issue(kOfN2);
  const Certificate fine = authority_.Issue("DNS:billing");
  const Certificate below = middle.Issue("DNS:orders");
  TlsFiles files = Files("n1", of_n1);
  // The foreign authority's revocation list names the certificate `fine`, which that authority did
  // not issue, so `fine` stays valid. The trusted authority's list is overdue, and still applies.
  files.crl = Write("crl", Authority("foreign").Revoke({fine.cert}) +
                               authority_.Revoke({of_n2.cert, middle.pem()}, -60));
  Member n1(member_kind_, kN1, Options(files));
  ASSERT_OK(n1.Start());
  TlsFiles client = Files("client", fine);
  EXPECT_EQ(Connect(n1.address(), client), absl::OkStatus());
  EXPECT_THAT(Connect(n1.address(), Files("n2", of_n2)), IsDenied("n2.prod is revoked"));
  EXPECT_THAT(ConnectAsN2(n1.address(), Files("n2", of_n2)), IsDenied("n2.prod is revoked"));
  EXPECT_THAT(Connect(n1.address(), Files("below", {below.cert + middle.pem(), below.key})),
              IsDenied("middle is revoked"));
  client.crl = Write("client-crl", authority_.Revoke({of_n1.cert}));
  EXPECT_THAT(Connect(n1.address(), client), IsDenied("n1.prod is revoked"));
  Write("client-crl", authority_.Revoke({}) + authority_.Revoke({}).substr(0, 100));
  EXPECT_THAT(Connect(n1.address(), client).ToString(), HasSubstr("damaged revocation list"));
}

TEST_P(TlsPairTest, RevokedIntermediateCaBlocksClientEvenIfTheClientsOwnIssuerIsInTheCaFile) {
  const Authority middle("middle", &authority_);
  const Authority low("low", &middle);
  const std::string bundle = low.pem() + middle.pem() + authority_.pem();
  const TlsFiles client = Files("client", low.Issue("DNS:orders"));
  for (const bool revoked : {false, true}) {
    TlsFiles files = Files("n1", authority_.Issue(kOfN1), bundle);
    if (revoked) files.crl = Write("crl", authority_.Revoke({middle.pem()}));
    Member n1(member_kind_, kN1, Options(files));
    ASSERT_OK(n1.Start());
    const absl::Status connected = Connect(n1.address(), client);
    EXPECT_EQ(absl::StrContains(connected.message(), "middle is revoked"), revoked) << connected;
    EXPECT_EQ(connected.ok(), !revoked);
  }
}

TEST_F(TlsFilesTest, VerifiedChainFailsTheRecheckOnceItsAuthorityIsNoLongerTrusted) {
  const Authority next("next");
  Trust trust;
  trust.SetAuthorities(CertificatesIn(authority_.pem() + next.pem()).intact);
  const absl::StatusOr<Chain> chain =
      trust.Verify(CertificatesIn(authority_.Issue("DNS:orders").cert).intact, {});
  ASSERT_OK(chain);
  EXPECT_EQ(trust.CheckAuthority(*chain), absl::OkStatus());
  trust.SetAuthorities(CertificatesIn(next.pem()).intact);
  EXPECT_THAT(trust.CheckAuthority(*chain), IsDenied("not trusted any more"));
}

TEST_P(TlsMemberTest, OpenConnectionsEndWhenCertificateExpiresOrIsRevoked) {
  const Certificate of_n1 = authority_.Issue(kOfN1);
  const Certificate lasting = authority_.Issue("DNS:lasting");
  const Certificate stolen = authority_.Issue("DNS:stolen");
  TlsFiles files = Files("n1", of_n1);
  files.crl = Write("crl", authority_.Revoke({}));
  TlsFiles wary = Files("wary", lasting);
  wary.crl = Write("wary-crl", authority_.Revoke({}));
  Member n1(member_kind_, kN1, Options(files));
  ASSERT_OK(n1.Start());
  const auto open = [&](const TlsFiles& with) {
    auto client = std::make_unique<Client>(other_kind_, n1.address(),
                                           ClientLinkOptions{.tls = *Tls::Load(with)});
    EXPECT_TRUE(client->log.Await([&] { return client->connected; }));
    return client;
  };
  const auto end_of = [](Client& client) {
    return client.log.Await([&] { return !client.closed.empty(); }) ? client.closed[0].ToString()
                                                                    : "";
  };
  const auto stays = open(Files("lasting", lasting));
  const auto is_revoked = open(Files("stolen", stolen));
  const auto revokes = open(wary);
  const auto expires = open(Files("brief", authority_.Issue("DNS:brief", 4)));
  Write("crl", authority_.Revoke({stolen.cert}));
  Write("wary-crl", authority_.Revoke({of_n1.cert}));
  // The code is kUnavailable, because the next connection may have a new certificate.
  EXPECT_THAT(end_of(*is_revoked), AllOf(HasSubstr("UNAVAILABLE"), HasSubstr("stolen is revoked")));
  EXPECT_THAT(end_of(*revokes), AllOf(HasSubstr("UNAVAILABLE"), HasSubstr("n1.prod is revoked")));
  EXPECT_THAT(end_of(*expires), AllOf(HasSubstr("UNAVAILABLE"), HasSubstr("brief expired on")));
  stays->SendEach(1);
  EXPECT_TRUE(stays->log.Await([&] { return !stays->replies.empty(); }));
}

}  // namespace
}  // namespace tenure::net
