// Checks that a stored outcome never changes, and that no attempt follows it.
#ifndef TENURE_TESTS_STRESS_OUTCOMES_H_
#define TENURE_TESTS_STRESS_OUTCOMES_H_

#include <algorithm>
#include <map>
#include <mutex>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "tenure/types.h"
#include "tests/stress/verdict.h"

namespace tenure::stress {

// The text of each outcome is the token of the attempt that stored it. Thread-safe.
class Outcomes {
 public:
  explicit Outcomes(Verdict& verdict) : verdict_(verdict) {}

  void Started(const std::string& key, Revision token) { Note(key, token, 0); }
  // A caller received `text` as the key's outcome.
  void Stored(const std::string& key, absl::string_view text) {
    Revision token = 0;
    if (absl::SimpleAtoi(text, &token) && token != 0) return Note(key, token, token);
    verdict_.Violated("an outcome that nobody stored", absl::StrCat(key, ": ", text.substr(0, 80)));
  }

 private:
  struct Record {
    Revision last_attempt = 0;
    Revision stored_by = 0;
  };

  void Note(const std::string& key, Revision attempt, Revision stored_by) {
    std::unique_lock lock(mutex_);
    Record& record = records_[key];
    record.last_attempt = std::max(record.last_attempt, attempt);
    if (record.stored_by == 0) record.stored_by = stored_by;
    const Record now = record;
    lock.unlock();
    if (stored_by != 0 && stored_by != now.stored_by) {
      verdict_.Violated("a stored outcome changed",
                        absl::StrCat(key, " had ", now.stored_by, " and has ", stored_by));
    } else if (now.stored_by != 0 && now.last_attempt > now.stored_by) {
      verdict_.Violated("an attempt follows the outcome",
                        absl::StrCat(key, ": ", now.last_attempt, " after ", now.stored_by));
    }
  }

  Verdict& verdict_;
  std::mutex mutex_;
  std::map<std::string, Record> records_;
};

}  // namespace tenure::stress

#endif  // TENURE_TESTS_STRESS_OUTCOMES_H_
