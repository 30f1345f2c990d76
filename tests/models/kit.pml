/* One idempotency key in the user's transaction (src/sql/kit.sql, docs/use/postgres.md).
 * Checked: the write is booked at most once, and an answer is that of the run that has committed.
 * Once a decline is sent, the write is never booked (docs/use/http.md, Declines).
 *
 * Why: a run commits only with its row in `keys`, the primary key admits one such row, and an answer
 * is sent only from a committed row. A decline takes that row too, in a transaction without the write.
 *
 * Three runs of one request. The cluster is left out, because a lease can end at any step. A read
 * may miss the key, as an old snapshot or an earlier transaction does.
 * A lasting failure of a gRPC handler is a decline.
 * The server can end a transaction at any time, and a
 * COMMIT can arrive after its sender has given up.
 *
 * A commit is visible before the synchronous standby has it, and a failover loses it until then. A
 * COMMIT returns once the standby has it. So does that of a replay's row lock, which is later in the log.
 *
 * Assumed: the write and the key are undone only together, and a committed key stays. SAVEPOINT,
 * SWEPT_EARLY and FAILOVER_LOSES drop these assumptions.
 *
 * holds:
 * fails: REFUSAL_IS_NO_ERROR
 * fails: ANSWERS_BEFORE_COMMIT
 * fails: READS_OWN_KEY
 * fails: LOSER_SENDS_OWN
 * fails: REPLAY_DOES_NOT_WAIT
 * fails: DECLINE_IS_NOT_STORED
 * fails: SAVEPOINT
 * fails: SWEPT_EARLY
 * fails: FAILOVER_LOSES
 */
#define ME (1 << _pid)
#define IN(s) ((s) & ME)
byte wrote, inserted, committing;  /* sets of runs: in open transactions */
byte booked, key;                  /* committed */
byte answered;
byte declining;                    /* what these runs commit is no payment */
bool sent_decline;
bool replicated;                   /* the standby has what is committed */

inline End() { wrote = wrote & ~ME; inserted = inserted & ~ME; committing = committing & ~ME }
active [3] proctype Run() {
  bool ran, completed;
  do
  :: d_step { !ran -> ran = true; wrote = wrote | ME }
  /* The handler declines. Its own COMMIT may still be on its way, so the decline is another run. */
  :: d_step { !ran -> ran = true; wrote = wrote | ME; declining = declining | ME }
  /* complete(). The unique index makes it wait for another's open insert. */
  :: d_step { IN(wrote) && !completed && !inserted ->
       if
       :: !key -> inserted = ME; completed = true
#ifdef REFUSAL_IS_NO_ERROR
       :: else -> completed = true
#else
       :: else -> End()
#endif
       fi }
  :: d_step { IN(wrote) && completed -> committing = committing | ME }
  :: d_step { IN(committing) -> booked = booked | ME; key = key | IN(inserted); End() }
  :: d_step { End() }
  :: d_step { key -> replicated = true }
  :: d_step { !replicated -> key = 0; booked = 0; wrote = 0; inserted = 0; committing = 0 }
  /* COMMIT has succeeded, or a replay has committed its lock on the key's row. */
  :: d_step { IN(booked) && replicated -> answered = answered | ME }
  :: d_step { key && replicated -> answered = answered | key }
#if defined(REPLAY_DOES_NOT_WAIT)
  :: d_step { key -> answered = answered | key }
#elif defined(ANSWERS_BEFORE_COMMIT)
  :: d_step { IN(committing) -> answered = answered | ME }
#elif defined(READS_OWN_KEY)
  :: d_step { IN(inserted) -> answered = answered | ME }
#elif defined(LOSER_SENDS_OWN)
  :: d_step { ran && key -> answered = answered | ME }
#elif defined(DECLINE_IS_NOT_STORED)
  :: d_step { IN(declining) && !key -> sent_decline = true }
#elif defined(SAVEPOINT)
  :: d_step { !IN(committing) -> inserted = inserted & ~ME }
#elif defined(SWEPT_EARLY)
  :: key = 0
#elif defined(FAILOVER_LOSES)
  :: d_step { key = 0; booked = 0; wrote = 0; inserted = 0; committing = 0 }
#endif
  :: d_step { answered & declining -> sent_decline = true }
  :: assert(!sent_decline || (booked & ~declining) == 0)
  :: assert((booked & (booked - 1)) == 0 && (answered & ~booked) == 0)
  od
}
