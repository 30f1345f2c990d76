#include "tests/platform/job_journal.h"

#include <algorithm>
#include <chrono>
#include <cinttypes>
#include <cstdio>
#include <sstream>

namespace tenure::platform {

std::int64_t JobJournal::NowUs() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::microseconds(1);
}

void JobJournal::Add(const std::string& replica, const std::string& output) {
  std::istringstream lines(output);
  // A last line without its end is still being written.
  for (std::string line; std::getline(lines, line) && !lines.eof();) {
    Round round = {.replica = replica};
    if (std::sscanf(line.c_str(), "round of term %" SCNu64 " from %" SCNd64 " to %" SCNd64,
                    &round.term, &round.begin_us, &round.end_us) == 3) {
      rounds_.push_back(round);
    }
  }
  std::sort(rounds_.begin(), rounds_.end(),
            [](const Round& a, const Round& b) { return a.begin_us < b.begin_us; });
}

int JobJournal::Overlaps() const {
  int overlaps = 0;
  std::int64_t running_until_us = 0;
  for (const Round& round : rounds_) {
    if (round.begin_us < running_until_us) ++overlaps;
    running_until_us = std::max(running_until_us, round.end_us);
  }
  return overlaps;
}

int JobJournal::WrongTerms() const {
  int wrong = 0;
  for (std::size_t i = 1; i < rounds_.size(); ++i) {
    const Round& before = rounds_[i - 1];
    const Round& round = rounds_[i];
    if (round.term < before.term ||
        (round.term == before.term && round.replica != before.replica)) {
      ++wrong;
    }
  }
  return wrong;
}

std::int64_t JobJournal::LongestPauseUs(std::int64_t since_us) const {
  std::int64_t longest_us = 0;
  for (std::size_t i = 1; i < rounds_.size(); ++i) {
    if (rounds_[i].begin_us < since_us) continue;
    longest_us = std::max(longest_us, rounds_[i].begin_us - rounds_[i - 1].end_us);
  }
  return longest_us;
}

}  // namespace tenure::platform
