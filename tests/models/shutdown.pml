/* A shutdown beside running work (src/client/README.md, Work under a grant).
 * Checked: the session closes only while no function runs, and after each outcome has been sent. No
 * grant is valid once Shutdown has returned. And the session is closed when all have finished.
 *
 * Two workers have got their grants, and have not begun their functions yet. The limit can pass at
 * any time. Each d_step runs under the WorkList's mutex.
 *
 * holds:
 * fails: CHECKS_BEFORE_IT_ADDS
 * fails: ENDS_BEFORE_ITS_OUTCOME
 * fails: CLOSES_AT_THE_LIMIT
 * fails: STAYS_VALID
 * fails: MISSES_THE_LAST_END
 */
#define WORKERS 2
bool ending, disowned, closed, closes_after_work, returned;
byte listed;    /* entries of the WorkList */
byte running;   /* functions */
byte unsent;    /* outcomes of functions that have begun */
byte finished;  /* workers */

inline EndWork() {
  d_step { listed--; closed = closed || (listed == 0 && closes_after_work) }
}

active [WORKERS] proctype Worker() {
  bool may_begin;
#ifdef CHECKS_BEFORE_IT_ADDS
  may_begin = !ending;
  listed = listed + may_begin;
#else
  d_step { may_begin = !ending; listed = listed + may_begin };
#endif
  if
  :: may_begin ->
     d_step { running++; unsent++ };
     running--;
#ifdef ENDS_BEFORE_ITS_OUTCOME
     EndWork();
     unsent--
#else
     unsent--;
     EndWork()
#endif
  :: else
  fi;
  finished++
}

active proctype Shutdown() {
  ending = true;
  if
  :: listed == 0
  :: true  /* the limit has passed */
  fi;
  if
  :: listed == 0 -> closed = true
  :: else ->
#ifndef STAYS_VALID
     disowned = true;
#endif
#if defined(CLOSES_AT_THE_LIMIT)
     closed = true
#elif defined(MISSES_THE_LAST_END)
     closes_after_work = true
#else
     d_step { closed = (listed == 0); closes_after_work = true }
#endif
  fi;
  returned = true
}

active proctype Observer() {
  do
  :: d_step {
       assert(!closed || running + unsent == 0);
       assert(!returned || closed || disowned);
       assert(!returned || finished < WORKERS || closed) }
  od
}
