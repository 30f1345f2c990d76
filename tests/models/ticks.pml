/* The ticks of a ScheduledJob (src/client/jobs/job_core_tick.cc).
 * Checked: no tick has a valid run after a later one has begun, or after its own outcome, although
 * keys expire.
 *
 * Two replicas can pause at any step. Each reading of a wall clock is ahead of the true time by any
 * amount up to SKEW. An attempt and its lock can end at any time, and its run is then invalid.
 *
 * holds:
 * fails: NO_LIST
 * fails: NO_DUE_CHECK
 * fails: CLOCK_FIRST
 * fails: SHORT_RETENTION
 * fails: WILD_CLOCKS
 */
#define PERIOD 2
#define TICKS 2
#define BOUND 1  /* clock_skew_max */
#define END 6
#ifdef WILD_CLOCKS
#define SKEW 2
#else
#define SKEW BOUND
#endif
#ifdef SHORT_RETENTION
#define KEPT PERIOD
#else
#define KEPT (PERIOD + BOUND)
#endif
#define NOBODY 9

byte now;
byte holder = NOBODY, held;  /* of the job's lock, and the tick of its attempt */
byte expires[TICKS];         /* of each key without an attempt */
bool done[TICKS];            /* the key has an outcome */
bool ever_done[TICKS];
byte newest;                 /* the latest tick that has begun */
#define HAS_KEY(tick) (now < expires[tick] || holder != NOBODY && held == tick)

inline ReadClock() { atomic { select(clock : 0 .. SKEW); clock = clock + now } }
inline EndAttempt() { expires[held] = now + KEPT; holder = NOBODY }

active proctype World() {
  do
  :: atomic { now < END -> now++ }
  :: atomic { holder != NOBODY -> EndAttempt() }
  od
}

active [2] proctype Replica() {
  byte clock, tick;
  bool has_later;
  do
  :: ReadClock();
     tick = clock / PERIOD;
     tick < TICKS;
     atomic {  /* Begin */
       holder == NOBODY && !(HAS_KEY(tick) && done[tick]);
       done[tick] = false;
       holder = _pid;
       held = tick;
       newest = (tick > newest -> tick : newest)
     }
#ifdef CLOCK_FIRST
     ReadClock();
#endif
#ifndef NO_LIST
     has_later = tick + 1 < TICKS && HAS_KEY(tick + 1);
#endif
#ifndef CLOCK_FIRST
     ReadClock();
#endif
     if
     :: has_later && (tick + 1) * PERIOD <= clock + BOUND
#ifndef NO_DUE_CHECK
     :: clock >= (tick + 1) * PERIOD
#endif
     :: else ->
        assert(holder != _pid || tick == newest && !ever_done[tick]);
        if
        :: atomic { holder == _pid -> done[tick] = true; ever_done[tick] = true; EndAttempt() }
        :: skip  /* it fails */
        fi
     fi;
     atomic {
       if
       :: holder == _pid -> EndAttempt()
       :: else
       fi;
       clock = 0; tick = 0; has_later = false
     }
  od
}
