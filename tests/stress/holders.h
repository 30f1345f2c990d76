// Checks that no two conflicting holders are Valid().
#ifndef TENURE_TESTS_STRESS_HOLDERS_H_
#define TENURE_TESTS_STRESS_HOLDERS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tenure/types.h"
#include "tests/stress/verdict.h"

namespace tenure::stress {

// What a guard, a leadership or an attempt claims to hold.
struct Claim {
  std::string name;  // unique among locks, elections and keys
  Revision token = 0;
  std::function<bool()> valid;
  bool shared = false;
  bool reentrant = false;
  std::vector<SeatRange> seats = {{0, 1}};
};

// Two holders cannot be queried at the same instant. So this checks an order: once a lock or a
// semaphore's seat has been granted, Valid() must be false for each conflicting holder with a lower
// token. Thread-safe.
class Holders {
 public:
  explicit Holders(Verdict& verdict) : verdict_(verdict) {}

  // Records a grant. Checks it, and all holders of the same name that were passed to Follow.
  void Granted(const Claim& claim);
  // Makes later grants check this holder, as long as the claim exists.
  void Follow(const std::shared_ptr<const Claim>& claim);
  void Check(const Claim& claim);
  // Runs `use`, and checks that no other user of a kept grant is inside Use meanwhile.
  void Use(const std::string& name, Revision token, const std::function<void()>& use);

  // Exempts a holder from the check. Call this before a break, or before an attempt gets a
  // deadline, because the holder then learns of its loss late (docs/reference/guarantees.md).
  void Excuse(Revision token);
  // Treats the holder as a reader from now on. Call this before a downgrade.
  void Share(Revision token);

 private:
  struct Seat {
    Revision last = 0;
    Revision last_exclusive = 0;
  };
  struct Object {
    std::map<std::uint64_t, Seat> seats;
    std::set<Revision> tokens;
    std::set<Revision> in_use;
    std::vector<std::weak_ptr<const Claim>> followed;
  };

  // The token of a later grant that conflicts with `claim`, or 0.
  Revision Successor(const Claim& claim);

  Verdict& verdict_;
  std::mutex mutex_;  // never held while calling a claim's `valid`, which may run callbacks
  std::map<std::string, Object> objects_;
  std::set<Revision> excused_;
  std::set<Revision> downgraded_;
};

}  // namespace tenure::stress

#endif  // TENURE_TESTS_STRESS_HOLDERS_H_
