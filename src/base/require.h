// Assertions, also in release builds. A member that finds a broken invariant must not write to its
// log or send anything any more.
#ifndef TENURE_BASE_REQUIRE_H_
#define TENURE_BASE_REQUIRE_H_

namespace tenure {

// Ends the process (SIGABRT), with `what` on standard error.
[[noreturn, gnu::cold]] void Broken(const char* what);

// Ends the process unless `holds` is true. `what` names the invariant. Not for input, which is
// refused with an error. Costs a branch.
inline void Require(bool holds, const char* what) {
  if (!holds) [[unlikely]] {
    Broken(what);
  }
}

}  // namespace tenure

#endif  // TENURE_BASE_REQUIRE_H_
