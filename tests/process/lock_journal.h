// The journal of one client process: a line for each lock call and result, timed by a clock that
// all processes of a machine share. Each line is flushed, so a killed client's journal is complete.
#ifndef TENURE_TESTS_PROCESS_LOCK_JOURNAL_H_
#define TENURE_TESTS_PROCESS_LOCK_JOURNAL_H_

#include <chrono>
#include <cstdint>
#include <istream>
#include <ostream>
#include <sstream>
#include <string>

namespace tenure::process {

// One event. The meaning of `first` and `second` depends on `what`.
struct JournalLine {
  // The event, with the meaning of `first` and `second` in parentheses: "asked" (session),
  // "granted" (token), "unlocking" (token), "unlocked" (1 if the lock was still held), "may-end"
  // (token of a grant that the cluster may end at any time from at_ns on), "reading" (an Inspect
  // call begins), "read" (the holder's token and session).
  std::string what;
  std::string lock;
  std::int64_t at_ns = 0;
  std::uint64_t first = 0;
  std::uint64_t second = 0;
};

inline std::int64_t JournalNow() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::nanoseconds(1);
}

inline void Write(std::ostream& journal, const JournalLine& line) {
  journal << line.what << ' ' << line.lock << ' ' << line.at_ns << ' ' << line.first << ' '
          << line.second << std::endl;  // flushed, because the client may be killed
}

// Reads the next line. Returns false at the end of the journal, or at a line that its writer did
// not finish.
inline bool Read(std::istream& journal, JournalLine* line) {
  std::string text;
  if (!std::getline(journal, text) || journal.eof()) return false;
  std::istringstream words(text);
  return static_cast<bool>(words >> line->what >> line->lock >> line->at_ns >> line->first >>
                           line->second);
}

}  // namespace tenure::process

#endif  // TENURE_TESTS_PROCESS_LOCK_JOURNAL_H_
