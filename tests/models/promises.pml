/* The leader's lease with timeouts that differ and change (docs/internals/raft.md, The lease).
 * Checked: while the leader's process sees a lease, no follower can be elected. And no follower
 * stores the long bound unless the leader wants a lease.
 *
 * The leader has three followers. At first 0 and 1 vote, and then 2 replaces 0 through a joint
 * configuration. All times are the ticks that are left. Clocks do not drift.
 * At first the leader wants no lease. A follower can get a false report of its death at any time.
 *
 * holds:
 * fails: FORGETS_BOUND
 * fails: LOWERS_BOUND_AT_ONCE
 * fails: PROMISES_BEFORE_STORING
 * fails: STORES_UNASKED
 * fails: LOWERS_BOUND_UNASKED
 * fails: SNAPSHOT_PROMISES
 * fails: KEEPS_PUBLISHED
 * fails: REPORT_ENDS_PROMISE
 * fails: EARLIER_ROUND_COUNTS
 */
#define SHORT 1
#define LONG 2
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
mtype = { OLD, JOINT, NEW };
mtype voters = OLD;
byte own[3] = LONG, stored[3] = SHORT;     /* the setting, and HardState::promise_max_ns */
byte refuses[3];                           /* gives no vote: it has promised, or has restarted */
byte relied[3], published;                 /* the leader's view, and its LeadBoard */
byte bound[3];                             /* the part of `refuses` that a report leaves */
bool wanted;
hidden byte k, lease;

inline Publish() {
  lease = MIN((voters == NEW -> LONG : MAX(relied[0], relied[1])),
              (voters == OLD -> LONG : MAX(relied[1], relied[2])));
#ifdef KEEPS_PUBLISHED
  lease = (lease > 0 -> lease : published);
#endif
  published = lease
}
inline Restart(setting) {
  own[_pid] = setting;
#ifdef FORGETS_BOUND
  refuses[_pid] = setting
#else
  refuses[_pid] = MAX(setting, stored[_pid])
#endif
  ; bound[_pid] = refuses[_pid]
}
#ifdef PROMISES_BEFORE_STORING
#define PROMISE own[_pid]
#else
#define PROMISE MIN(own[_pid], stored[_pid])
#endif
#ifdef STORES_UNASKED
#define MAY_RAISE true
#else
#define MAY_RAISE wanted
#endif
#ifdef LOWERS_BOUND_AT_ONCE
#define MAY_LOWER true
#else
#define MAY_LOWER (refuses[_pid] <= own[_pid])
#endif

active [3] proctype Follower() {
  do
  /* An append asks for a lease, and the bound becomes durable. */
  :: d_step { MAY_RAISE -> stored[_pid] = MAX(stored[_pid], own[_pid]); assert(wanted || stored[_pid] == SHORT) }
  /* The answer to such an append, or to a whole snapshot, which raises no bound. */
  :: d_step { wanted ->
       refuses[_pid] = MAX(refuses[_pid], own[_pid]); bound[_pid] = refuses[_pid]; relied[_pid] = PROMISE; Publish() }
  /* An append without a lease, which can also arrive late. */
  :: d_step { refuses[_pid] = MAX(refuses[_pid], own[_pid]);
#ifdef LOWERS_BOUND_UNASKED
       stored[_pid] = SHORT
#endif
#ifdef EARLIER_ROUND_COUNTS
       relied[_pid] = (wanted -> PROMISE : 0); Publish()
#endif
     }
#ifdef REPORT_ENDS_PROMISE
  :: d_step { refuses[_pid] = 0 }
#endif
  :: d_step { refuses[_pid] = bound[_pid] }
  :: d_step { relied[_pid] > 0 -> relied[_pid]--; Publish() }  /* its answer was late */
#ifdef SNAPSHOT_PROMISES
  :: d_step { refuses[_pid] = MAX(refuses[_pid], own[_pid]); bound[_pid] = refuses[_pid]; relied[_pid] = LONG; Publish() }
#endif
  :: d_step { MAY_LOWER -> stored[_pid] = MIN(stored[_pid], own[_pid]) }
  :: d_step { Restart(SHORT) }
  :: d_step { Restart(LONG) }
  od
}

active proctype Leader() {
  do
  :: d_step {
       for (k : 0 .. 2) { refuses[k] = MAX(refuses[k], 1) - 1; bound[k] = MAX(bound[k], 1) - 1; relied[k] = MAX(relied[k], 1) - 1 };
       published = MAX(published, 1) - 1 }
  :: wanted = true
  :: d_step { voters != NEW -> voters = (voters == OLD -> JOINT : NEW); Publish() }
  /* The leader gives no vote. Every candidate needs the old voters until the joint configuration is
     committed, and the new ones from then on. */
  :: d_step { published > 0 -> assert(refuses[1] > 0 || refuses[(voters == NEW -> 2 : 0)] > 0) }
  od
}
