#include "cli/commands/seats.h"

#include <cstddef>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace tenure::cli {
namespace {

constexpr char kSeatsPrefix[] = "TENURE_SEATS=";
// The kernel's limit for one environment variable. It includes the name and the final zero
// (execve(2), MAX_ARG_STRLEN with 4 KiB pages).
constexpr std::size_t kVariableBytesMax = 128 * 1024;

}  // namespace

std::string SeatsVariable(const std::vector<SeatRange>& seats) {
  std::string variable = absl::StrCat(
      kSeatsPrefix, absl::StrJoin(seats, ",", [](std::string* text, const SeatRange& range) {
        absl::StrAppend(text, range.first);
        if (range.count > 1) {
          absl::StrAppend(text, "-", range.first + range.count - 1);
        }
      }));
  return variable.size() < kVariableBytesMax ? variable : kSeatsPrefix;
}

}  // namespace tenure::cli
