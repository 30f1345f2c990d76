// Splits the manual's blocks of SQL, and has a fixture that runs them on SQLite and PostgreSQL.
#ifndef TENURE_TESTS_MANUAL_PAGE_H_
#define TENURE_TESTS_MANUAL_PAGE_H_

#include <memory>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tenure/coordinator.h"
#include "tests/manual/database.h"

namespace tenure::manual {

// The text of a file, by its path from the project's root.
std::string TextOf(const std::string& path);

// The statements of the block of SQL with that name.
std::vector<std::string> SqlOf(const std::string& name);

inline constexpr const char* kSystems[] = {"SQLite", "PostgreSQL"};
inline std::string SystemName(const ::testing::TestParamInfo<const char*>& system) {
  return system.param;
}

// Each test starts with a fresh database whose table `accounts` gives alice a balance of 100.
class SqlTest : public ::testing::TestWithParam<const char*> {
 protected:
  void SetUp() override;

  // Runs the statements on a new connection. Returns the last answer that has rows, or the last
  // answer if none has rows.
  Answer Execute(const std::vector<std::string>& statements, const Values& values = {});
  std::string Balance(const std::string& id = "alice");

  std::unique_ptr<Database> database_;
  Coordinator coordinator_;
};

}  // namespace tenure::manual

#endif  // TENURE_TESTS_MANUAL_PAGE_H_
