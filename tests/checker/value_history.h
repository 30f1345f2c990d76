// Records the calls on shared values, and checks their answers.
#ifndef TENURE_TESTS_CHECKER_VALUE_HISTORY_H_
#define TENURE_TESTS_CHECKER_VALUE_HISTORY_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tenure/types.h"
#include "tests/checker/linearizability.h"
#include "tests/checker/register_model.h"

namespace tenure::checker {

// Each Set writes a number of its own, and 0 stands for an absent value. So a number also stands
// for a revision, and a read shows which unanswered write took effect.
class ValueHistory {
 public:
  using Id = std::size_t;

  // A write of `number`, if the value is `expected`. It has an unknown outcome until one of the
  // next three calls.
  Id Writing(const std::string& name, std::int64_t number, std::optional<std::int64_t> expected,
             absl::Duration now);
  void Written(Id write, absl::Duration now);
  void FoundOtherRevision(Id write, absl::Duration now);
  void HadNoEffect(Id write);
  void Read(const std::string& name, std::int64_t number, absl::Duration start, absl::Duration end);
  // The value may have returned to an earlier state, so its calls are not checked.
  void Excuse(const std::string& name) { excused_.insert(name); }

  void Granted(const std::string& lock, Revision token) { grants_[lock].insert(token); }
  // A write on the condition that `token` holds `lock` has taken effect at `revision`.
  void Fenced(const std::string& lock, Revision token, Revision revision) {
    fenced_.push_back({lock, token, revision});
  }

  // Empty if each value is linearizable, and no fenced write follows its lock's next grant. Adds
  // the number of checked calls to `calls`.
  std::string Check(std::uint64_t* calls) const;

 private:
  struct Entry {
    std::string name;  // empty: the call had no effect
    Call<RegisterOperation> call;
  };
  struct FencedWrite {
    std::string lock;
    Revision token = 0;
    Revision revision = 0;
  };

  std::vector<Entry> entries_;
  std::set<std::string> excused_;
  std::map<std::string, std::set<Revision>> grants_;
  std::vector<FencedWrite> fenced_;
};

}  // namespace tenure::checker

#endif  // TENURE_TESTS_CHECKER_VALUE_HISTORY_H_
