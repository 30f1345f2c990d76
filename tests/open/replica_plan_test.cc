// What StartReplica decides, on a host that the test describes.
#include "open/replica_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "tests/support/status.h"

namespace tenure {
namespace {

using ::testing::HasSubstr;
using Role = ReplicaPlan::Role;

constexpr char kList[] = "a=h1:7400,b=h2:7400,c=h3:7400";

class ReplicaPlanTest : public ::testing::Test, public ReplicaHost {
 protected:
  absl::StatusOr<ReplicaPlan> Plan(std::string cluster, std::string id = "") {
    options_.member.cluster = std::move(cluster);
    options_.member.id = std::move(id);
    return PlanReplica(options_, *this);
  }
  static std::vector<std::string> EventsOf(const ReplicaPlan& plan) {
    std::vector<std::string> events;
    events.reserve(plan.warnings.size());
    for (const LogRecord& warning : plan.warnings) events.push_back(warning.fields.at(0).value);
    return events;
  }

  std::string DefaultName(const std::string& /*cluster*/) const override { return "host"; }
  absl::StatusOr<config::NameByAddress> FindName(const std::vector<Peer>& /*members*/,
                                                 const std::string& /*data*/) const override {
    return by_address_;
  }
  std::optional<std::string> OwnIpAddress() const override { return own_ip_; }
  std::string BootId() const override { return "boot-1"; }
  absl::StatusOr<std::string> OwnerOf(const std::string& /*data*/) const override { return owner_; }
  std::vector<std::string> VariableWarnings(const ReplicaOptions& /*options*/) const override {
    return variable_warnings_;
  }
  absl::Status CheckVariablesOfMember(const ReplicaOptions& /*options*/) const override {
    return variables_;
  }

  ReplicaOptions options_;
  config::NameByAddress by_address_;
  absl::StatusOr<std::string> owner_ = "";
  std::vector<std::string> variable_warnings_;
  absl::Status variables_;
  std::optional<std::string> own_ip_ = "10.0.0.5";
};

TEST_F(ReplicaPlanTest, VolunteerIsNamedAfterItsHostAndItsAddress) {
  const ReplicaPlan plan = Plan("dns://peers:7400").value();
  EXPECT_EQ(plan.role, Role::kVolunteer);
  EXPECT_THAT(plan.name, ::testing::MatchesRegex("host[.][0-9a-f]{8}"));
  EXPECT_EQ(plan.members, (std::vector<Peer>{{plan.name, "10.0.0.5:7400"}}));
  EXPECT_EQ(plan.listen, ":7400");
  EXPECT_EQ(plan.place, "boot-1");
  EXPECT_EQ(Plan("dns://peers:7400/")->name, plan.name);

  // Replicas that all have the same TENURE_ID still get names of their own.
  const std::string first = Plan("dns://peers:7400", "shop")->name;
  own_ip_ = "[fd00::6]";
  EXPECT_NE(Plan("dns://peers:7400", "shop")->name, first);
  EXPECT_EQ(Plan("dns://peers:7400")->members.at(0).address, "[fd00::6]:7400");
  EXPECT_LE(Plan("dns://peers:7400", std::string(64, 'h'))->name.size(), 64u);
}

TEST_F(ReplicaPlanTest, VolunteerAtANewAddressKeepsTheNameOfItsData) {
  const std::string name = Plan("dns://peers:7400")->name;
  own_ip_ = "10.0.0.6";
  owner_ = name;
  EXPECT_EQ(Plan("dns://peers:7400")->name, name);
  owner_ = "n1";  // a listed member, which may also run elsewhere
  EXPECT_THAT(Plan("dns://peers:7400")->name, HasSubstr("host."));
}

TEST_F(ReplicaPlanTest, VolunteerRefusesTheDataOfAVoterOnAnotherHost) {
  owner_ = Plan("dns://peers:7400", "original")->name;
  EXPECT_THAT(Plan("dns://peers:7400").status().message(), HasSubstr("TENURE_ID=original "));
  EXPECT_EQ(Plan("dns://peers:7400", "original")->name, owner_.value());
}

TEST_F(ReplicaPlanTest, VolunteerBindsTheAddressThatItIsGiven) {
  options_.address = "10.1.1.1:7500";
  options_.zone = "west";
  const ReplicaPlan plan = Plan("dns://peers:7400").value();
  EXPECT_EQ(plan.members.at(0).address, "10.1.1.1:7500");
  EXPECT_EQ(plan.listen, "");
  EXPECT_EQ(plan.place, "west");
}

TEST_F(ReplicaPlanTest, WrongOptionOfAVolunteerIsNamed) {
  const auto error_of = [this](const char* cluster) {
    std::string message(Plan(cluster).status().message());
    options_ = {};
    return message;
  };
  for (const char* const cluster : {"dns://peers", "dns://a:1,b:1", "dns://"})
    EXPECT_THAT(error_of(cluster), HasSubstr("dns://shop-peers:7400"));
  EXPECT_THAT(error_of("dns://peers:1?secret_file=s"), HasSubstr("TENURE_SECRET_FILE"));
  options_.member.assert_new = true;
  EXPECT_THAT(error_of("dns://peers:1"), HasSubstr("tenure init"));
  options_.member.form_on_order = false;
  EXPECT_THAT(error_of("dns://peers:1"), HasSubstr("tenure init"));
  options_.member.tls_cert = "member.pem";
  EXPECT_THAT(error_of("dns://peers:1"), HasSubstr("fixed names"));
  options_.voters = 4;
  EXPECT_THAT(error_of("dns://peers:1"), HasSubstr("3 or 5"));
  options_.zone = std::string(129, 'z');
  EXPECT_THAT(error_of("dns://peers:1"), HasSubstr("TENURE_ZONE"));
  options_.address = "10.0.0.1";
  EXPECT_THAT(error_of("dns://peers:1"), HasSubstr("TENURE_ADDRESS"));
  own_ip_.reset();
  EXPECT_THAT(error_of("dns://peers:1"), HasSubstr("TENURE_ADDRESS"));
}

TEST_F(ReplicaPlanTest, ClusterAndNameGiveTheRole) {
  struct Row {
    const char* cluster;
    const char* id;
    Role role;
    bool uses_members;
  };
  for (const Row& row : {Row{"memory:", "", Role::kAlone, false},
                         {"tenure://h:1?tls_ca=file", "a", Role::kClientOfUri, true},
                         {"etcd://h:2379/shop", "a", Role::kClientOfUri, false},
                         {kList, "b", Role::kMember, true},
                         {kList, "", Role::kClientOfList, true}}) {
    SCOPED_TRACE(row.cluster);
    const ReplicaPlan plan = Plan(row.cluster, row.id).value();
    EXPECT_EQ(plan.role, row.role);
    EXPECT_EQ(plan.uses_members, row.uses_members);
    EXPECT_EQ(plan.name, *row.id == '\0' ? "host" : row.id);
    EXPECT_EQ(plan.members.size(), row.cluster == std::string(kList) ? 3u : 0u);
    EXPECT_THAT(plan.description, ::testing::Not(HasSubstr("tls_ca")));
  }
}

TEST_F(ReplicaPlanTest, MissingOrMalformedClusterIsRefusedWithAdvice) {
  EXPECT_THAT(Plan("").status().message(), HasSubstr("set TENURE_CLUSTER"));
  EXPECT_THAT(Plan("h:7400").status().message(), HasSubstr("can also be memory:"));
}

TEST_F(ReplicaPlanTest, AddressGivesTheNameOnlyIfNoIdIsSet) {
  options_.id_from_address = true;
  by_address_ = {.name = "c"};
  EXPECT_EQ(Plan(kList)->name, "c");
  EXPECT_EQ(Plan(kList)->role, Role::kMember);
  EXPECT_EQ(Plan(kList, "x")->role, Role::kClientOfList);

  by_address_ = {.unresolved = {"h3:7400"}};
  EXPECT_EQ(Plan(kList)->role, Role::kAwaitsAddress);
  EXPECT_THAT(EventsOf(*Plan(kList)), ::testing::ElementsAre("name_doubtful"));
}

TEST_F(ReplicaPlanTest, UnlistedReplicaWithAMembersDataIsRefused) {
  owner_ = "b";
  EXPECT_OK(Plan(kList, "b"));
  EXPECT_TRUE(absl::IsInvalidArgument(Plan(kList, "x").status()));
  options_.id_from_address = true;
  EXPECT_TRUE(absl::IsUnavailable(Plan(kList).status()));
  owner_ = absl::DataLossError("damaged: advice for a member");
  EXPECT_THAT(Plan(kList).status().message(), HasSubstr("cannot be read now (DATA_LOSS)"));
}

TEST_F(ReplicaPlanTest, OnlyAMemberMindsItsDataPathAndProtectiveVariables) {
  options_.read_environment = true;
  options_.member.data = "~/data";
  variable_warnings_ = {"ignores a variable"};
  EXPECT_THAT(EventsOf(*Plan(kList, "a")),
              ::testing::ElementsAre("variable_ignored", "data_path_doubtful"));
  variables_ = absl::InvalidArgumentError("rename it");
  EXPECT_EQ(Plan(kList, "a").status(), variables_);
  EXPECT_THAT(EventsOf(Plan(kList, "x").value()), ::testing::ElementsAre("variable_ignored"));
  options_.read_environment = false;
  EXPECT_OK(Plan(kList, "a"));
}

}  // namespace
}  // namespace tenure
