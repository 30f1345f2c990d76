// The rounds that the job of examples/replica.cc has reported, from all replicas.
#ifndef TENURE_TESTS_PLATFORM_JOB_JOURNAL_H_
#define TENURE_TESTS_PLATFORM_JOB_JOURNAL_H_

#include <cstdint>
#include <string>
#include <vector>

namespace tenure::platform {

// Times are those of CLOCK_MONOTONIC, which all pods share.
struct Round {
  std::string replica;
  std::uint64_t term = 0;
  std::int64_t begin_us = 0;
  std::int64_t end_us = 0;
};

class JobJournal {
 public:
  static std::int64_t NowUs();

  // Adds the rounds in a process's standard output.
  void Add(const std::string& replica, const std::string& output);

  // In the order in which they began.
  const std::vector<Round>& rounds() const { return rounds_; }
  // The number of rounds that began before an earlier one had ended.
  int Overlaps() const;
  // The number of rounds with a lower term than the round before, or with its term on another
  // replica.
  int WrongTerms() const;
  // The longest time without a running round, among the pauses that ended after `since_us`.
  std::int64_t LongestPauseUs(std::int64_t since_us) const;

 private:
  std::vector<Round> rounds_;
};

}  // namespace tenure::platform

#endif  // TENURE_TESTS_PLATFORM_JOB_JOURNAL_H_
