// The record that a client writes each time it holds the lock, and checks of these records.
#ifndef TENURE_EXAMPLES_JOURNAL_H_
#define TENURE_EXAMPLES_JOURNAL_H_

#include <time.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <string>
#include <vector>

namespace examples {

struct Section {
  std::int64_t begin_us = 0;  // when the hold began, on a clock that all processes share
  std::int64_t end_us = 0;    // the last moment at which the lock was certainly held
  std::uint64_t token = 0;    // the grant's fencing token
  std::int64_t count = 0;     // the counter value written; 0: the lock was lost before the write
};

// Returns the time since boot. Scripts read the same clock from /proc/uptime.
inline std::int64_t NowUs() {
  timespec now;
  clock_gettime(CLOCK_BOOTTIME, &now);
  return now.tv_sec * std::int64_t{1'000'000} + now.tv_nsec / 1000;
}

// Appends one line. Needs no locking, because each process has its own journal file.
inline void Append(const std::string& journal, const Section& section) {
  std::ofstream(journal, std::ios::app) << section.begin_us << ' ' << section.end_us << ' '
                                        << section.token << ' ' << section.count << std::endl;
}

// The entries of all journals, in the order in which they began.
inline std::vector<Section> ReadJournals(const std::vector<std::string>& journals) {
  std::vector<Section> sections;
  for (const std::string& journal : journals) {
    std::ifstream file(journal);
    for (Section s; file >> s.begin_us >> s.end_us >> s.token >> s.count;) sections.push_back(s);
  }
  std::sort(sections.begin(), sections.end(),
            [](const Section& a, const Section& b) { return a.begin_us < b.begin_us; });
  return sections;
}

// Counts of the lock violations that the journals show. All are 0 if the lock works.
struct Faults {
  std::int64_t overlaps = 0;           // sections that began before an earlier one had ended
  std::int64_t token_regressions = 0;  // sections whose token was not above the previous one
  std::int64_t lost = 0;               // increments that the counter does not show
};
inline Faults FindFaults(const std::vector<Section>& sections, std::int64_t counter) {
  Faults faults;
  std::int64_t held_until_us = 0;
  std::uint64_t token = 0;
  std::int64_t increments = 0;
  for (const Section& section : sections) {
    if (section.begin_us < held_until_us) ++faults.overlaps;
    if (section.token <= token) ++faults.token_regressions;
    if (section.count > 0) ++increments;
    held_until_us = std::max(held_until_us, section.end_us);
    token = section.token;
  }
  faults.lost = increments - counter;
  return faults;
}

inline std::int64_t ReadCounter(const std::string& counter) {
  std::int64_t count = 0;
  std::ifstream(counter) >> count;
  return count;
}

}  // namespace examples

#endif  // TENURE_EXAMPLES_JOURNAL_H_
