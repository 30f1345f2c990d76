// Mutual TLS from one shared secret.
#include "transport/tls/secret.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <memory>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/descriptor.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"
#include "tests/transport/streams/fixture.h"
#include "tests/transport/tls/fixture.h"

namespace tenure::net {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;

std::string SecretLine(char digit) { return std::string(64, digit) + "\n"; }

TEST(SecretFile, WorksAsPeopleSaveIt) {
  const std::string digits = "00" + std::string(60, 'a') + "Ff";
  Secret expected;
  expected.fill(0xaa);
  expected.front() = 0;
  expected.back() = 0xff;
  for (const std::string& file :
       {digits, digits + "\n", digits + "\r\n\r\n", "\ufeff" + digits, "\n \t" + digits + " \n",
        digits.substr(0, 32) + " " + digits.substr(32)}) {
    EXPECT_THAT(SecretsIn(file).value_or(std::vector<Secret>()), ::testing::ElementsAre(expected));
  }
  for (const char* const between : {"\n", "\r", "\r\n\ufeff"})
    EXPECT_THAT(*SecretsIn(absl::StrCat(digits, between, SecretLine('1'))), SizeIs(2));
}

TEST(SecretFile, AllElseIsRefusedWithItsCauseAndWithoutItsContent) {
  const std::string good = SecretLine('a');
  std::string utf16 = "\xff\xfe";
  for (const char each : good) utf16 += {each, '\0'};
  std::string many;
  for (std::size_t i = 0; i < kSecretsMax; ++i) many += good;
  ASSERT_OK(SecretsIn(many));
  const std::pair<std::string, const char*> cases[] = {
      {" \n", "has no secret: copy the cluster's file, or make"},
      {"aaaa-password", "other characters than hexadecimal digits in line 1"},
      {good + "# aaaa\n", "in line 2"},
      {"0x" + good, "other characters"},
      {good.substr(1), "has 63 digits in line 1"},
      {std::string(128, 'a'), "has 128 digits in line 1"},
      {utf16, "UTF-8"},
      {many + good, "more than 16 secrets"}};
  for (const auto& [file, cause] : cases) {
    const absl::Status refusal = SecretsIn(file).status();
    EXPECT_TRUE(absl::IsInvalidArgument(refusal)) << cause;
    EXPECT_THAT(refusal.ToString(), AllOf(HasSubstr(cause), Not(HasSubstr("aaaa"))));
  }
}

// Processes of all releases must derive this. The values were computed without OpenSSL, from the
// formulas of RFC 5869 and FIPS 186-5.
TEST(SecretAuthority, KeyAndNameFollowFromTheSecretAlone) {
  Secret secret;
  std::iota(secret.begin(), secret.end(), 0);
  const absl::StatusOr<SecretAuthority> authority = SecretAuthority::Derive(secret);
  ASSERT_OK(authority);
  X509* const certificate = authority->certificate().get();
  const ASN1_BIT_STRING* const key = X509_get0_pubkey_bitstr(certificate);
  EXPECT_EQ(absl::BytesToHexString({reinterpret_cast<const char*>(ASN1_STRING_get0_data(key)),
                                    static_cast<std::size_t>(ASN1_STRING_length(key))}),
            "048c3efdf8e508d475ccfca831ae562c7ccb23102cb1a7ddc18441b91cc401c6e5"
            "a8dfc41d9b8e335761454c58e23f342975903b0d7c4861b4fbdea4ed528b8526");
  char name[128];
  EXPECT_STREQ(X509_NAME_oneline(X509_get_subject_name(certificate), name, sizeof(name)),
               "/O=Tenure secret/OU=7c0e51ff56466e90");
}

TEST(SecretAuthority, EachCertificateHasAFreshKeyAndNeverExpires) {
  const SecretAuthority authority = *SecretAuthority::Derive({});
  const KeyPair member = *authority.Issue("n1.tenure");
  const KeyPair client = *authority.Issue("");
  EXPECT_NE(EVP_PKEY_eq(member.key.get(), authority.Issue("n1.tenure")->key.get()), 1);
  EXPECT_THAT(ClientNames(client.chain.front().get()), IsEmpty());
  const Chain all = {authority.certificate(), member.chain.front(), client.chain.front()};
  for (const absl::Time now : {absl::UnixEpoch(), absl::UnixEpoch() + absl::Hours(24 * 365 * 7000)})
    EXPECT_EQ(OutOfDate(all, now) + ExpiresSoon(all, now), "");
}

class SecretTest : public TlsPairTest {
 protected:
  TlsFiles Secrets(const std::string& name, const std::string& digits) {
    std::string text;
    for (const char digit : digits) text += SecretLine(digit);
    return {.secret = Write(name, text)};
  }
  static TransportOptions Defaults(const TlsFiles& files) {
    return {.tls_cert = files.cert,
            .tls_key = files.key,
            .tls_ca = files.ca,
            .secret_file = files.secret};
  }
  std::string WhyRefused(const Member& member, const TlsFiles& files) {
    const absl::Status refusal = Connect(member.address(), files);
    EXPECT_TRUE(absl::IsPermissionDenied(refusal)) << refusal;
    return std::string(refusal.message());
  }
};
using SecretChangeTest = SecretTest;

INSTANTIATE_TEST_SUITE_P(, SecretTest, AllPairs(), PairName);
INSTANTIATE_TEST_SUITE_P(, SecretChangeTest, EqualPairs(), PairName);

TEST_P(SecretTest, PeersAndClientsConnectAtOnceWithoutWarnings) {
  const TlsFiles secret = Secrets("secret", "a");
  Member n1(member_kind_, kN1, Defaults(secret));
  Member n2(other_kind_, kN2, Defaults(secret));
  ASSERT_OK(n1.Start());
  EXPECT_OK(Connect(n1.address(), secret));
  ASSERT_OK(n2.Start());
  n1.SetPeers({{"n2", n2.address()}});
  n2.SetPeers({{"n1", n1.address()}});
  SendUntilReceived(n1, n2, kN1, kN2, 1);
  SendUntilReceived(n2, n1, kN2, kN1, 2);
  EXPECT_THAT(n1.Get(&Member::notices), IsEmpty());
}

TEST_P(SecretTest, EachWrongCredentialIsRefusedWithItsCause) {
  const TlsFiles secret = Secrets("secret", "a");
  const TlsFiles certificates = Files("n2", authority_.Issue(kOfN2));
  Member n1(member_kind_, kN1, Defaults(secret));
  Member n2(member_kind_, kN2, Defaults(certificates));
  ASSERT_OK(n1.Start());
  ASSERT_OK(n2.Start());
  EXPECT_THAT(WhyRefused(n1, {}), HasSubstr("give the cluster's secret_file"));
  EXPECT_THAT(WhyRefused(n2, {}), HasSubstr("give tls_cert"));
  EXPECT_THAT(WhyRefused(n1, Secrets("other", "b")), HasSubstr("different secrets"));
  // This client trusts the member, but signs with a secret that the member lacks.
  EXPECT_THAT(WhyRefused(n1, Secrets("ahead", "ba")), HasSubstr("different secrets"));
  EXPECT_THAT(WhyRefused(n1, certificates), HasSubstr("one side has a secret"));
  EXPECT_THAT(WhyRefused(n2, secret), HasSubstr("one side has a secret"));
  EXPECT_THAT(ConnectAsN2(n1.address(), secret).message(), HasSubstr("not that of member n2"));
}

TEST_F(TlsFilesTest, WithASecretMembersCheckNamesAndClientsDoNot) {
  const TlsFiles secret = {.secret = Write("secret", SecretLine('a'))};
  const std::shared_ptr<Tls> of_n3 = *Tls::Load(secret);
  ASSERT_OK(of_n3->BeginAs("n3"));
  const std::shared_ptr<Tls> of_n2 = *Tls::Load(secret);
  ASSERT_OK(of_n2->BeginAs("n2"));
  const Chain presented = of_n2->content()->own.chain;
  EXPECT_OK(TlsDial(of_n3, "any-host", "n2").Verify(presented));
  EXPECT_THAT(TlsDial(of_n3, "any-host", "n1").Verify(presented).message(),
              HasSubstr("not that of member n1.tenure"));
  // A client accepts each member, but no other client.
  const std::shared_ptr<Tls> client = *Tls::Load(secret);
  EXPECT_OK(TlsDial(client, "any-host").Verify(presented));
  EXPECT_FALSE(TlsDial(client, "any-host").Verify(client->content()->own.chain).ok());
}

TEST_F(TlsFilesTest, SecretIsRefusedBesideEachTlsFileAndInPlaceOfItsPath) {
  for (const TlsPath path :
       {&TlsFiles::cert, &TlsFiles::key, &TlsFiles::ca, &TlsFiles::member_ca, &TlsFiles::crl}) {
    TlsFiles files = {.secret = Write("secret", SecretLine('a'))};
    files.*path = "file";
    EXPECT_THAT(Tls::Load(files).status().message(), HasSubstr("give either the secret or"));
  }
  EXPECT_THAT(Tls::Load({.secret = std::string(64, 'a')}).status().message(),
              AllOf(HasSubstr("the secret itself"), Not(HasSubstr("aaaa"))));
  EXPECT_OK(Tls::Load({.secret = Write(std::string(64, 'b'), SecretLine('a'))}));
}

// A replica reads the file for its client and for its member.
TEST_F(TlsFilesTest, EachReaderOfAPipeGetsItsSecret) {
  int ends[2] = {};
  ASSERT_EQ(pipe(ends), 0);
  const Descriptor reader(ends[0]);
  const std::string line = SecretLine('a');
  ASSERT_EQ(write(Descriptor(ends[1]).get(), line.data(), line.size()), std::ssize(line));
  const TlsFiles files = {.secret = absl::StrCat("/dev/fd/", reader.get())};
  for (int readers = 0; readers < 2; ++readers) {
    const absl::StatusOr<std::shared_ptr<Tls>> tls = Tls::Load(files);
    ASSERT_OK(tls);
    (*tls)->Refresh();
    EXPECT_OK((*tls)->fault());
  }
}

TEST_P(SecretChangeTest, ConnectionLastsUntilItsOwnSecretIsDeletedAndABadFileChangesNothing) {
  Member n1(member_kind_, kN1, Defaults(Secrets("secret", "a")));
  ASSERT_OK(n1.Start());
  const auto await_notices = [&](const std::string& text, int count) {
    EXPECT_TRUE(process::Eventually([&] {
      return std::ranges::count_if(n1.Get(&Member::notices), ::testing::Matches(HasSubstr(text))) >=
             count;
    })) << text;
  };
  const auto open = [&](const TlsFiles& with) {
    auto client = std::make_unique<Client>(other_kind_, n1.address(),
                                           ClientLinkOptions{.tls = *Tls::Load(with)});
    EXPECT_TRUE(client->log.Await([&] { return client->connected; }));
    return client;
  };
  const auto is_served = [](Client& client) {
    client.SendEach(1);
    return client.log.Await([&] { return !client.replies.empty() || !client.closed.empty(); }) &&
           client.closed.empty();
  };
  const auto of_old = open(Secrets("old", "ab"));
  Secrets("secret", "ab");
  await_notices("uses a new secret_file", 1);
  const auto of_new = open(Secrets("new", "ba"));

  Write("secret", "half");
  await_notices("the earlier content stays in force", 1);
  Secrets("secret", "ba");
  const TlsFiles only_new = Secrets("only-new", "b");
  EXPECT_TRUE(process::Eventually([&] { return Connect(n1.address(), only_new).ok(); }));
  EXPECT_TRUE(is_served(*of_old));

  Secrets("secret", "b");
  ASSERT_TRUE(of_old->log.Await([&] { return !of_old->closed.empty(); }));
  EXPECT_THAT(of_old->closed[0].ToString(),
              AllOf(HasSubstr("UNAVAILABLE"), HasSubstr("no longer in secret_file")));
  EXPECT_TRUE(is_served(*of_new));
  EXPECT_THAT(n1.Get(&Member::notices), Not(Contains(HasSubstr("aaaa"))));
}

}  // namespace
}  // namespace tenure::net
