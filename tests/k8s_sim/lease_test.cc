// The record in a Lease, and its name.
#include "backends/k8s/lease.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/k8s_sim/fake_server.h"

namespace tenure::k8s {
namespace {

const absl::Time kNow = absl::FromUnixMicros(1'900'000'000'250'000);

Lease LeaseWith(const Json& spec) {
  const Json metadata = {{"uid", "u"}, {"resourceVersion", "7"}, {"labels", {{"team", "a"}}}};
  return Lease::Parse(Json{{"metadata", metadata}, {"spec", spec}}.dump()).value();
}

TEST(K8sLease, RecordKeepsAnyBytesAndUnknownFields) {
  const Tenancy own{
      "id",
      {.session = 3, .token = 9, .label = "host", .value = {"\xff\0\\", 3}, .owner = "\n"},
      10};
  const std::string written = LeaseWith({{"later", 1}}).Held(own, kNow);
  const Lease read = Lease::Parse(written).value();
  ASSERT_TRUE(read.IsHeldBy("id"));
  EXPECT_EQ(read.tenant->holder, own.holder);
  const Json json = Json::parse(written);
  EXPECT_EQ(json["metadata"]["labels"]["team"], "a");
  EXPECT_EQ(json["spec"], (Json{{"later", 1},
                                {"holderIdentity", "host"},
                                {"leaseDurationSeconds", 10},
                                {"leaseTransitions", 1},
                                {"acquireTime", "2030-03-17T17:46:40.250000Z"},
                                {"renewTime", "2030-03-17T17:46:40.250000Z"}}));
  EXPECT_EQ(Json::parse(read.Held(own, kNow))["spec"]["renewTime"], "2030-03-17T17:46:41.250000Z");
  const Lease released = Lease::Parse(read.Released(kNow)).value();
  EXPECT_FALSE(released.tenant.has_value());
  EXPECT_EQ(released.token, 9u);
}

TEST(K8sLease, HolderWithOurIdentityAndAnnotationIsForeign) {
  Json taken =
      Json::parse(LeaseWith({}).Held({"id", {.session = 3, .token = 9, .value = "v"}, 10}, kNow));
  taken["spec"]["leaseTransitions"] = 2;
  const Lease lease = Lease::Parse(taken.dump()).value();
  EXPECT_FALSE(lease.IsHeldBy("id"));
  EXPECT_EQ(lease.tenant->holder.token, 0u);
  EXPECT_NE(lease.tenant->holder.session, 0u);
}

TEST(K8sLease, OtherAnswersAreRefused) {
  for (const std::string& text :
       {std::string(), std::string("[]"), std::string("<html>"), std::string(100'000, '['),
        std::string(R"({"metadata": {"uid": "u", "resourceVersion": 7}})")})
    EXPECT_TRUE(absl::IsDataLoss(Lease::Parse(text).status()));
}

TEST(K8sLease, NamesAreValidAndStayTheSame) {
  EXPECT_EQ(LeaseName("shop-", ObjectKind::kElection, "billing"), "shop-billing");
  // sha256sum of "lock-printer/3"
  EXPECT_EQ(LeaseName("", ObjectKind::kLock, "printer/3"),
            "lock-printer-3-ab4e1aef43a11f098a4a863354e4a9a2");
  for (const std::string& name :
       {std::string("Report"), std::string("a_b"), std::string("."), std::string(512, 'x')})
    EXPECT_TRUE(IsSubdomain(LeaseName(std::string(100, 'p'), ObjectKind::kElection, name))) << name;
}

}  // namespace
}  // namespace tenure::k8s
