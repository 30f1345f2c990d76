// Assertions, also in release builds. A member that finds a broken invariant must not write to its
// log or send anything any more.
#ifndef TENURE_BASE_REQUIRE_H_
#define TENURE_BASE_REQUIRE_H_

namespace tenure {

// Ends the process (SIGABRT), with `what` on standard error.
[[noreturn, gnu::cold]] void Broken(const char* what);

// Aborts the process unless `holds` is true, also in release builds. `what` names the invariant.
// Use it only for bugs: bad input must be refused with an error instead. Costs one branch.
inline void Require(bool holds, const char* what) {
  if (!holds) [[unlikely]] {
    Broken(what);
  }
}

}  // namespace tenure

#endif  // TENURE_BASE_REQUIRE_H_
