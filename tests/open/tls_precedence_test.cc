// Which TLS file each part of a replica reads, if several places name one. Each place names a
// missing file of its own, so the error shows the winner.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tenure/monitoring/http_server.h"
#include "tenure/replica.h"
#include "tests/config/scoped_variable.h"
#include "tests/support/certificates.h"
#include "tests/support/reserved_ports.h"
#include "tests/support/scratch_directory.h"

namespace tenure::tls_precedence_test {
namespace {

using ::testing::HasSubstr;

enum class Reader { kClient, kMember, kHttpServer };

struct Row {
  Reader reader;
  const char* places;  // that name a file
  const char* winner;
};

constexpr Row kRows[] = {
    {Reader::kClient, "transport", "transport"},
    {Reader::kClient, "transport member", "member"},
    {Reader::kClient, "transport member client", "client"},
    {Reader::kClient, "transport member client variable", "variable"},
    {Reader::kClient, "transport member client variable uri", "uri"},
    {Reader::kMember, "member", "member"},
    {Reader::kMember, "transport", "transport"},
    {Reader::kHttpServer, "transport client", "transport"},
    {Reader::kHttpServer, "transport member client", "member"},
    {Reader::kHttpServer, "transport member client variable uri", "variable"},
};

class TlsPrecedenceTest : public ::testing::Test {
 protected:
  TlsPrecedenceTest() {
    const for_testing::Authority authority("ca");
    const for_testing::Certificate own = authority.Issue("DNS:n1.prod,IP:127.0.0.1");
    std::ofstream(directory_ / "tls_cert") << own.cert;
    std::ofstream(directory_ / "tls_key") << own.key;
    std::ofstream(directory_ / "tls_ca") << authority.pem();
    std::ofstream(directory_ / "tls_crl") << authority.Revoke({});
  }

  static std::string& FieldOf(auto& options, const std::string& setting) {
    if (setting == "tls_cert") return options.tls_cert;
    if (setting == "tls_key") return options.tls_key;
    return setting == "tls_ca" ? options.tls_ca : options.tls_crl;
  }
  void GiveUsableFiles(auto& options) const {
    for (const char* const setting : kSettings) FieldOf(options, setting) = directory_ / setting;
  }
  std::string MissingFileOf(const std::string& place) const { return directory_ / ("of_" + place); }

  // A replica whose `reader` is the first to read the files of its options.
  ReplicaOptions OptionsFor(Reader reader) const {
    ReplicaOptions options = {.member = {.id = "n1", .log = [](absl::string_view) {}}};
    options.member.transport = TransportKind::kHttp2;
    options.member.cluster =
        absl::StrCat(reader == Reader::kMember ? "n1=" : "tenure://", ports_.address(0));
    GiveUsableFiles(options.member);
    if (reader == Reader::kMember) GiveUsableFiles(options.client);
    if (reader == Reader::kHttpServer) EnableHttpServer(options, ports_.address(1));
    return options;
  }
  static std::string ErrorOf(ReplicaOptions options) {
    return StartReplica(std::move(options)).status().ToString();
  }

  static constexpr const char* kSettings[] = {"tls_cert", "tls_key", "tls_ca", "tls_crl"};
  const for_testing::ScratchDirectory directory_;
  const for_testing::ReservedPorts ports_{2};
};

TEST_F(TlsPrecedenceTest, EachFileComesFromThePlaceWithTheHighestPrecedence) {
  for (const std::string setting : kSettings) {
    for (const Row& row : kRows) {
      const auto file_of = [&](const char* place) {
        return absl::StrContains(row.places, place) ? MissingFileOf(place) : "";
      };
      ReplicaOptions options = OptionsFor(row.reader);
      FieldOf(options.member, setting) = file_of("member");
      FieldOf(options.transport, setting) = file_of("transport");
      if (row.reader != Reader::kMember) FieldOf(options.client, setting) = file_of("client");
      if (!file_of("uri").empty())
        absl::StrAppend(&options.member.cluster, "?", setting, "=", file_of("uri"));
      const for_testing::ScopedVariable variable("TENURE_" + absl::AsciiStrToUpper(setting),
                                                 file_of("variable"));
      EXPECT_THAT(ErrorOf(std::move(options)), HasSubstr(MissingFileOf(row.winner)))
          << setting << " of reader " << static_cast<int>(row.reader) << " from " << row.places;
    }
  }
}

TEST_F(TlsPrecedenceTest, MemberRefusesATransportWithAnotherFileUnlessAVariableReplacesBoth) {
  for (const std::string setting : kSettings) {
    const auto conflicting = [&] {
      ReplicaOptions options = OptionsFor(Reader::kMember);
      FieldOf(options.transport, setting) = directory_ / ("./" + setting);
      return options;
    };
    EXPECT_THAT(ErrorOf(conflicting()), HasSubstr("MemberOptions::" + setting + " has no effect"));
    const for_testing::ScopedVariable variable("TENURE_" + absl::AsciiStrToUpper(setting),
                                               directory_ / setting);
    EXPECT_EQ(ErrorOf(conflicting()), "OK");
  }
}

TEST_F(TlsPrecedenceTest, ClientTrustsTheAuthorityForMembersUnlessItHasItsOwn) {
  ReplicaOptions options = OptionsFor(Reader::kClient);
  options.member.tls_member_ca = MissingFileOf("members");
  EXPECT_THAT(ErrorOf(std::move(options)), HasSubstr(MissingFileOf("members")));

  options = OptionsFor(Reader::kClient);
  options.member.tls_member_ca = MissingFileOf("members");
  options.client.tls_ca = directory_ / "tls_ca";
  EXPECT_EQ(ErrorOf(std::move(options)), "OK");

  // The member's options go before the transport's as a whole.
  options = OptionsFor(Reader::kClient);
  options.transport.tls_member_ca = MissingFileOf("members");
  EXPECT_EQ(ErrorOf(std::move(options)), "OK");
}

TEST_F(TlsPrecedenceTest, AnyPlaceRequiresTlsAndOnlyTheVariableLiftsThat) {
  for (const std::string place : {"member", "transport", "client"}) {
    const auto requiring = [&] {
      ReplicaOptions options = {.member = {.cluster = absl::StrCat("tenure://", ports_.address(0)),
                                           .log = [](absl::string_view) {}}};
      options.member.require_tls = place == "member";
      options.transport.require_tls = place == "transport";
      options.client.require_tls = place == "client";
      return options;
    };
    EXPECT_THAT(ErrorOf(requiring()), HasSubstr("TLS is required")) << place;
    const for_testing::ScopedVariable variable("TENURE_REQUIRE_TLS", "false");
    EXPECT_EQ(ErrorOf(requiring()), "OK") << place;
  }
}

}  // namespace
}  // namespace tenure::tls_precedence_test
