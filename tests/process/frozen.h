// Reads what tests/process/releases/store.sh has put into the frozen data of a release.
#ifndef TENURE_TESTS_PROCESS_FROZEN_H_
#define TENURE_TESTS_PROCESS_FROZEN_H_

#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "nlohmann/json.hpp"
#include "tests/process/cluster.h"

namespace tenure::process {

// Runs `tenure once` with the COMMAND of the frozen outcomes. If COMMAND runs, it prints "again".
inline Result RunFrozenOnce(const std::string& endpoints, std::vector<std::string> key_and_flags) {
  std::vector<std::string> arguments = std::move(key_and_flags);
  arguments.insert(arguments.begin(), "once");
  arguments.insert(arguments.end(),
                   {"--", "sh", "-c", R"(echo "${OUTPUT:-again}"; exit "${STATUS:-0}")"});
  return RunTenure(std::move(arguments), endpoints);
}

// Checks the shared values, and that a write gets a higher revision than the stored one.
inline void ExpectFrozenValues(const std::string& endpoints) {
  EXPECT_EQ(RunTenure({"value", "get", "db/empty"}, endpoints).status, 0);
  EXPECT_EQ(RunTenure({"value", "get", "db/erased"}, endpoints).status, 75);
  const Result read = RunTenure({"value", "get", "db/primary", "--json"}, endpoints);
  ASSERT_EQ(read.status, 0) << read.err;
  const nlohmann::json primary = nlohmann::json::parse(read.out);
  EXPECT_EQ(primary["value"], "10.0.0.5");
  const Result written = RunTenure(
      {"value", "set", "db/primary", "new", "--if-revision=" + primary["revision"].dump()},
      endpoints);
  ASSERT_EQ(written.status, 0) << written.err;
  EXPECT_GT(nlohmann::json::parse(written.out), primary["revision"]);
}

// Checks that the reservations keep other callers out, and let their ids pass. After a restore, a
// reservation no longer proves that nobody else has had the lock.
inline void ExpectFrozenReservations(const std::string& endpoints, bool was_restored = false) {
  const auto try_lock = [&](std::vector<std::string> name_and_flags) {
    std::vector<std::string> arguments = std::move(name_and_flags);
    arguments.insert(arguments.begin(), {"lock", "--try"});
    arguments.insert(arguments.end(), {"--", "true"});
    return RunTenure(std::move(arguments), endpoints).status;
  };
  EXPECT_EQ(try_lock({"seats/booked"}), 75);
  EXPECT_EQ(try_lock({"seats/booked", "--reservation=booking-8"}), 75);
  EXPECT_EQ(try_lock({"seats/booked", "--reservation=booking-7"}), 0);
  EXPECT_EQ(try_lock({"seats/booked", "--reservation=booking-7", "--must-be-reserved"}),
            was_restored ? 75 : 0);
  EXPECT_EQ(try_lock({"job/paused"}), 75);
  EXPECT_EQ(try_lock({"seats/cancelled"}), 0);
  const Result read = RunTenure({"inspect", "lock", "seats/booked", "--json"}, endpoints);
  ASSERT_EQ(read.status, 0) << read.err;
  EXPECT_EQ(nlohmann::json::parse(read.out)["reserved"]["value"], "alice");
}

}  // namespace tenure::process

#endif  // TENURE_TESTS_PROCESS_FROZEN_H_
