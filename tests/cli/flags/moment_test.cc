#include "cli/flags/moment.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"

namespace tenure::cli {
namespace {

// Both ends in UTC, for a reader at +02:00 whose clock shows 2026-03-02 01:30.
std::string Ends(const std::string& text) {
  const absl::Time now =
      absl::FromCivil(absl::CivilMinute(2026, 3, 1, 23, 30), absl::UTCTimeZone());
  const absl::StatusOr<Moment> moment = ParseMoment(text, now, absl::FixedTimeZone(7200));
  if (!moment.ok()) return "refused";
  return absl::StrCat(absl::FormatTime("%d %H:%M:%E*S", moment->first, absl::UTCTimeZone()), " to ",
                      absl::FormatTime("%d %H:%M:%E*S", moment->last, absl::UTCTimeZone()));
}

TEST(MomentTest, EachFormCoversAsMuchTimeAsItLeavesOpen) {
  EXPECT_EQ(Ends("2h"), "01 21:30:00 to 01 21:30:00");
  EXPECT_EQ(Ends("1d ago"), "28 23:30:00 to 28 23:30:00");
  EXPECT_EQ(Ends("01:10"), "01 23:10:00 to 01 23:10:59.999");
  EXPECT_EQ(Ends("03:10:30"),
            "01 01:10:30 to 01 01:10:30.999");  // yesterday, by the reader's clock
  EXPECT_EQ(Ends("23:10Z"), "01 23:10:00 to 01 23:10:59.999");
  EXPECT_EQ(Ends("2026-03-02"), "01 22:00:00 to 02 21:59:59.999");
  EXPECT_EQ(Ends("2026-03-01 03:10"), "01 01:10:00 to 01 01:10:59.999");
  EXPECT_EQ(Ends("2026-03-01T03:10:00Z"), "01 03:10:00 to 01 03:10:00.999");
  EXPECT_EQ(Ends("2026-03-01 03:10:00.250 -01:00"),
            "01 04:10:00.25 to 01 04:10:00.25");  // as printed
}

TEST(MomentTest, OtherTextIsRefused) {
  for (const char* const text :
       {"", "3", "-2h", "25:00", "2026-02-30", "yesterday", "infinite-past", "03:10 pm"}) {
    EXPECT_EQ(Ends(text), "refused") << text;
  }
}

}  // namespace
}  // namespace tenure::cli
