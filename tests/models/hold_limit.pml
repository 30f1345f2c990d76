/* The hold limit (src/client/session/README.md, The hold limit).
 * Checked: a guard that was seen invalid stays so. The timer releases a grant only after lost() has
 * fired. And the cluster still has the hold of each valid guard.
 *
 * One guard has the limit, and its session never ends. Its owner can add a reentrant hold without a
 * limit, or take the lock again with the next token. Each d_step of the client runs under the
 * session's mutex. The timer can run at any time, and a release can arrive at any later time.
 *
 * holds:
 * fails: LATE_EXTENSION
 * fails: EXTENDS_UNLOCKED
 * fails: TIMER_TRUSTS_ITSELF
 * fails: RELEASES_FIRST
 * fails: BOTH_RELEASE
 * fails: BOTH_RELEASE NO_REENTRY NO_TOKEN
 * holds: BOTH_RELEASE NO_REENTRY
 */
#define LIMIT 2
byte left = LIMIT;   /* by the holder's clock */
bool listed = true;  /* HoldLimit still has the grant */
bool broken, lost_fired, unlocked, seen_invalid;
bool second_guard;
byte releases;              /* on their way, all with token 1 */
byte token = 1, holds = 1;  /* in the cluster */
#define VALID (left > 0 && !broken && !unlocked)

inline Release() {
#ifdef BOTH_RELEASE
  releases++
#else
  releases = releases + listed;
  listed = false
#endif
}

active proctype Clock() {
  do :: d_step { left > 0 -> left-- } od
}

active proctype Holder() {
  do
#if defined(LATE_EXTENSION)
  :: left = LIMIT
#elif defined(EXTENDS_UNLOCKED)
  :: left > 0 -> left = LIMIT
#else
  :: d_step { left > 0 -> left = LIMIT }
#endif
  :: unlocked = true; d_step { Release() }; break
  od
}

active proctype Timer() {
  d_step {
#ifndef TIMER_TRUSTS_ITSELF
    left == 0;
#endif
    assert(!VALID);  /* a holder that extends in time keeps its grant */
    broken = true
  };
#ifndef RELEASES_FIRST
  lost_fired = true;
#endif
  d_step { Release() }
}

#ifdef NO_TOKEN
#define MATCHES true
#else
#define MATCHES (token == 1)
#endif
active proctype Cluster() {
  do
  :: d_step { releases > 0 -> releases--; holds = holds - (holds > 0 && MATCHES) }
  :: d_step { !second_guard && holds == 0 -> second_guard = true; holds = 1; token++ }
#ifndef NO_REENTRY
  :: d_step { !second_guard && holds == 1 -> second_guard = true; holds++ }
#endif
  od
}

/* Another thread of the holder, which calls Valid(). */
active proctype Observer() {
  do
  :: d_step {
       assert(!(seen_invalid && VALID));
       assert(releases == 0 || unlocked || lost_fired);
       assert(holds >= VALID + second_guard);
       seen_invalid = !VALID }
  od
}
