// Tests how a host's name becomes a member's name.
#include "config/host_name.h"

#include "absl/strings/ascii.h"
#include "gtest/gtest.h"

namespace tenure::config {
namespace {

TEST(HostName, WholeNameGoesBeforeFirstLabelAndListGivesTheSpelling) {
  EXPECT_EQ(ListedName("web-1.example", "web-1=a:1, web-1.example=b:1"), "web-1.example");
  EXPECT_EQ(ListedName("WEB-1.example", "web-0=a:1, Web-1=b:1"), "Web-1");
  EXPECT_EQ(ListedName("a", "A=a:1,a=b:1"), "a");
  EXPECT_EQ(ListedName("A", "A=a:1,a=b:1"), "A");
}

TEST(HostName, AddressOrPartOfANameDoesNotMatch) {
  EXPECT_EQ(ListedName("web-1", "web-10=web-1:1,web=b:1"), std::nullopt);
  EXPECT_EQ(ListedName("web-1", "web-1.example=a:1"), std::nullopt);
  EXPECT_EQ(ListedName("web-1", "tenure://a:1,web-1"), std::nullopt);
}

TEST(HostName, DefaultNameIsTheListedNameOrElseTheFirstLabel) {
  const std::string host = HostName();
  EXPECT_EQ(DefaultName("memory:"), host.substr(0, host.find('.')));
  EXPECT_EQ(DefaultName(absl::AsciiStrToUpper(host) + "=a:1"), absl::AsciiStrToUpper(host));
}

}  // namespace
}  // namespace tenure::config
