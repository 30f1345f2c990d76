#include "base/host_port.h"

#include <gtest/gtest.h>

#include <optional>

namespace tenure {
namespace {

TEST(HostPortTest, SplitsNamesAndIpv4AddressesAtTheColon) {
  const HostPort parts("db-1.example:7400");
  EXPECT_EQ(parts.host, "db-1.example");
  EXPECT_EQ(parts.PortNumber(), 7400);
  EXPECT_FALSE(parts.bracketed);
  EXPECT_EQ(HostPort(":0").host, "");
  EXPECT_EQ(HostPort(":0").PortNumber(), 0);
}

TEST(HostPortTest, RemovesTheBracketsOfAnIpv6Address) {
  const HostPort parts("[fe80::1%eth0]:65535");
  EXPECT_EQ(parts.host, "fe80::1%eth0");
  EXPECT_EQ(parts.host_as_written, "[fe80::1%eth0]");
  EXPECT_EQ(parts.PortNumber(), 65535);
  EXPECT_FALSE(parts.LacksBrackets());
  EXPECT_TRUE(HostPort("::1:7400").LacksBrackets());
}

TEST(HostPortTest, MissingOrInvalidPortHasNoNumber) {
  for (const char* address : {"", "h", "h:", "h:x", "h:-1", "h:65536", "h:99999999999", "[::1]"}) {
    EXPECT_EQ(HostPort(address).PortNumber(), std::nullopt) << address;
  }
}

}  // namespace
}  // namespace tenure
