// A cluster of real `tenure serve` processes on loopback, and helpers that run the other
// subcommands against it.
#ifndef TENURE_TESTS_PROCESS_CLUSTER_H_
#define TENURE_TESTS_PROCESS_CLUSTER_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "nlohmann/json.hpp"
#include "tests/support/process.h"
#include "tests/support/scratch_directory.h"

namespace tenure::process {

// The path of the `tenure` program of this build.
extern const char kProgram[];
// Starts `tenure` with these arguments. Sets TENURE_ENDPOINTS to `endpoints` unless that is empty.
Process Tenure(std::vector<std::string> arguments, const std::string& endpoints = "",
               ProcessOptions options = {}, const std::string& program = kProgram);
// Like Tenure, but waits until the process exits.
Result RunTenure(std::vector<std::string> arguments, const std::string& endpoints = "",
                 const std::string& program = kProgram);

// Returns loopback ports that were free a moment ago, outside the kernel's range for outgoing
// connections. Another process may still take one first, so callers must retry.
std::vector<int> FreePorts(int count);

// Occupies a port. Connections to it succeed and never get an answer.
class Listener {
 public:
  Listener();
  const std::string& address() const { return address_; }

 private:
  Descriptor socket_;
  std::string address_;
};

// For tests that expect a status without a message. On a small machine, a member warns that the
// default budget for keys exceeds its memory.
inline constexpr char kSmallBudget[] = "--limits=key_memory_bytes=1MiB";

struct ClusterOptions {
  int members = 3;
  bool assert_new = true;
  std::string data;                // parent of the members' data directories; empty: in memory
  std::vector<std::string> flags;  // for each `tenure serve`; "{id}" becomes the member's name
  std::vector<std::string> programs = {};  // each member's `tenure` path; empty: kProgram
};

// Starts the members and waits for a leader. The destructor kills them.
class Cluster {
 public:
  explicit Cluster(ClusterOptions options = {});

  int size() const { return static_cast<int>(members_.size()); }
  // Converts between a member's index and its name: member 0 is "n1".
  static std::string Name(int member);
  int Number(const std::string& name) const;
  std::vector<int> AllBut(int member) const;
  const std::string& address(int member) const { return addresses_[member]; }
  // The addresses of all members, separated by commas.
  const std::string& endpoints() const { return endpoints_; }
  Process& member(int member) { return members_[member]; }
  // Kills the member if it still runs, and starts it again. The member loses all state that is not
  // on disk.
  void Restart(int member);
  // Sets the path of the `tenure` program that the member runs from its next start on, as for an
  // upgrade.
  void SetProgram(int member, const std::string& program) { options_.programs[member] = program; }
  // Sets the flags of the members from their next start on.
  void SetFlags(std::vector<std::string> flags) { options_.flags = std::move(flags); }
  // Kills all members and restarts them on new ports, with a matching --cluster list.
  void Move();
  std::string data(int member) const { return options_.data + "/" + Name(member); }

  // The output of `tenure status --json`, from one member or from the whole cluster.
  nlohmann::json Status(int member) const { return StatusFrom(addresses_[member]); }
  nlohmann::json Status() const { return StatusFrom(endpoints_); }
  // Waits until all `asked` members name the same leader, other than `not_member`, and returns its
  // number. On a timeout, fails the test.
  int AwaitLeader(const std::vector<int>& asked, int not_member = -1) const;
  int AwaitLeader() const { return AwaitLeader(AllBut(-1)); }
  // Returns the parsed output of `tenure inspect lock NAME --json`.
  nlohmann::json Lock(const std::string& name) const;

 private:
  static nlohmann::json StatusFrom(const std::string& endpoints);
  bool Start(const std::vector<int>& ports);
  Process Serve(int member) const;

  ClusterOptions options_;
  std::vector<std::string> addresses_;
  std::string list_;
  std::string endpoints_;
  std::vector<Process> members_;
};

// Acquires and releases the lock with `program`, and returns the fencing token.
std::int64_t TokenOf(const Cluster& cluster, const std::string& lock,
                     const std::string& program = kProgram);

// A fixture with a temporary directory. Its destructor kills all processes that a test leaves
// behind, including the children of killed programs.
class ProcessTest : public ::testing::Test {
 protected:
  ProcessTest();
  ~ProcessTest() override;

  // A path in this test's temporary directory.
  std::string Path(const std::string& name) const { return directory_ / name; }
  // A file's content, empty if there is none.
  std::string Text(const std::string& name) const;
  // Waits until the file has a whole line, and returns the integer written in it. Test scripts
  // report their pids this way.
  int AwaitNumber(const std::string& name) const;
  // Waits until this process has no children left. Returns false on a timeout. Call it only after
  // every Process has exited, because it reaps any child, and so would take a Process's exit
  // status.
  static bool NothingLeft();

 private:
  const testing::ScratchDirectory directory_;
};

}  // namespace tenure::process

#endif  // TENURE_TESTS_PROCESS_CLUSTER_H_
