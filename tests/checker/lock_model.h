// The checker's model of a lock with fencing tokens, held exclusively or shared.
#ifndef TENURE_TESTS_CHECKER_LOCK_MODEL_H_
#define TENURE_TESTS_CHECKER_LOCK_MODEL_H_

#include <algorithm>
#include <cstdint>
#include <vector>

#include "tests/checker/linearizability.h"

namespace tenure::checker {

struct LockOperation {
  enum class Kind : std::uint8_t {
    kAcquire,    // exclusive grant: the lock was free, and `token` is the highest so far
    kEnd,        // the grant `token` ends: released, lost or expired
    kRead,       // a read saw the holder `token`, or the readers `shared`, or a free lock
    kNotHeld,    // a release or downgrade failed, because `token` did not hold the lock
    kShare,      // shared grant with `token`: the lock had no exclusive holder
    kDowngrade,  // the exclusive grant `token` becomes a shared grant
  };
  Kind kind = Kind::kRead;
  std::uint64_t token = 0;
  std::vector<std::uint64_t> shared = {};  // for kRead: the readers' tokens, ascending
};

struct LockModel {
  using Operation = LockOperation;
  using Kind = Operation::Kind;

  bool Step(const Operation& operation) {
    const std::uint64_t token = operation.token;
    const auto share = std::lower_bound(sharers.begin(), sharers.end(), token);
    const bool shares = share != sharers.end() && *share == token;
    switch (operation.kind) {
      case Kind::kAcquire:
        if (holder != 0 || !sharers.empty() || token <= last) return false;
        holder = last = token;
        return true;
      case Kind::kShare:
        if (holder != 0 || token <= last) return false;
        sharers.push_back(last = token);
        return true;
      case Kind::kDowngrade:
        if (holder != token) return false;
        holder = 0;
        sharers.push_back(token);
        return true;
      case Kind::kEnd:
        if (!shares && holder != token) return false;
        if (shares) sharers.erase(share);
        if (holder == token) holder = 0;
        return true;
      case Kind::kRead:
        return sharers == operation.shared && holder == token;
      case Kind::kNotHeld:
        return !shares && holder != token;
    }
    return false;
  }
  std::uint64_t Hash() const {
    std::uint64_t hash = holder * 0x9e3779b97f4a7c15u ^ (last + 0x7f4a7c15u) * 0xbf58476d1ce4e5b9u;
    for (const std::uint64_t token : sharers) hash = (hash ^ token) * 0x94d049bb133111ebu;
    return hash;
  }
  friend bool operator==(const LockModel&, const LockModel&) = default;

  std::uint64_t holder = 0;            // the exclusive holder's token; 0: none
  std::vector<std::uint64_t> sharers;  // the readers' tokens; empty if `holder` is set
  std::uint64_t last = 0;
};

// Checks whether the calls on one lock are linearizable. First tries the order that the tokens
// suggest: grants by token, each followed by the reads that saw it and by its end. If that order is
// a valid linearization, the check is done. Otherwise the full search decides, within `budget`
// configurations.
Result CheckLock(const std::vector<Call<LockOperation>>& calls, std::uint64_t budget);

}  // namespace tenure::checker

#endif  // TENURE_TESTS_CHECKER_LOCK_MODEL_H_
