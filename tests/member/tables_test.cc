// Unit tests of AddressBook and Requesters.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "member/membership/address_book.h"
#include "member/replies/requesters.h"

namespace tenure::member {
namespace {

TEST(AddressBookTest, KeepsAtMostFourAddressesPerMemberWithHintsLast) {
  AddressBook book({{"n1", "a"}});
  EXPECT_FALSE(book.AddFirst("n1", "a"));
  EXPECT_FALSE(book.AddLast("n1", "a"));
  for (const char* hint : {"b", "c", "d", "e"}) EXPECT_TRUE(book.AddLast("n1", hint));
  EXPECT_THAT(book.Of("n1").earlier, ::testing::ElementsAre("b", "c", "e"));
  for (const char* address : {"b", "f"}) EXPECT_TRUE(book.AddFirst("n1", address));
  EXPECT_EQ(book.Of("n1").address, "f");
  EXPECT_THAT(book.Of("n1").earlier, ::testing::ElementsAre("b", "a", "c"));
  EXPECT_FALSE(book.Knows("n2", "a"));
}

TEST(AddressBookTest, UnknownNameHasNoAddress) {
  AddressBook book({{"n1", "a"}});
  book.AddFromLog("n2", "");
  for (const char* name : {"n2", "n3"}) EXPECT_EQ(book.Of(name), (Peer{name, ""}));
}

TEST(RequestersTest, StaleReferenceDoesNotFindAReusedSlot) {
  Requesters requesters(1);
  const RequesterRef first = requesters.Connection(1);
  requesters.RemoveConnection(1);
  const RequesterRef second = requesters.Connection(2);
  EXPECT_EQ(second.slot, first.slot);
  EXPECT_EQ(requesters.Find(first), nullptr);
  EXPECT_NE(requesters.Find(second), nullptr);
  EXPECT_NE(requesters.Connection(3).slot, second.slot);
}

}  // namespace
}  // namespace tenure::member
