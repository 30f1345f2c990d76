/* Members that refuse a recovery (docs/internals/raft.md, Recovery and restore).
 * Checked: once the old cluster has no leader, and those that have not refused are no quorum, it
 * elects nobody. It also has no leader after a further recovery that counts abstainers out.
 *
 * Node 0 of five voters was recovered, and the others have newer logs. Node 1 is recovered next.
 * A member that knows a leader ignores the recovery. One election is open at a time.
 *
 * Assumed: both claims begin when no election is open. The code does not ensure that, because a
 * vote still counts after its voter has begun to abstain. LATE_VOTES drops the assumption.
 *
 * holds:
 * fails: RESTART_FORGETS
 * fails: STILL_VOTES
 * fails: ENDS_WITHOUT_LEADER
 * fails: LED_AGREES
 * fails: LATE_VOTES
 */
#define HAS(s, i) (((s) >> (i)) & 1)
#define QUORUM(s) (HAS(s,1) + HAS(s,2) + HAS(s,3) + HAS(s,4) >= 3)
#define ALL 30
#define ME (1 << _pid)
#define IN(s) HAS(s, _pid)
byte leader, candidate;  /* 0: none */
byte abstains, led, votes;
byte counted_out, agreed;  /* by the answers that node 1 has */
bool closed, asking, recovered;

#ifdef LATE_VOTES
#define QUIET true
#else
#define QUIET (candidate == 0)
#endif
active proctype Operator() {
  do
  :: d_step { QUIET && leader == 0 && !QUORUM(~abstains) -> closed = true }
  :: d_step { QUIET && !QUORUM(~counted_out) -> asking = true; agreed = 0 }
  :: d_step { asking && agreed == ALL && !HAS(led, 1) -> recovered = true }
  :: d_step { closed || recovered -> assert(leader == 0) }
  od
}

#ifdef STILL_VOTES
#define MAY_VOTE true
#else
#define MAY_VOTE !IN(abstains)
#endif
#ifdef ENDS_WITHOUT_LEADER
#define FOLLOWS true
#else
#define FOLLOWS (IN(led) && leader != 0)
#endif
#ifdef LED_AGREES
#define AGREES true
#else
#define AGREES !IN(led)
#endif
inline StepDown() {
  led = led & ~ME;
  leader = (leader == _pid -> 0 : leader);
  if :: candidate == _pid -> candidate = 0; votes = 0 :: else fi
}
active [4] proctype Member() {
  do
  :: d_step { !IN(led) && !IN(abstains) -> candidate = _pid; votes = ME }
  :: d_step { !IN(led) && MAY_VOTE && candidate != 0 -> votes = votes | ME }
  :: d_step { candidate == _pid && QUORUM(votes) -> StepDown(); leader = _pid; led = led | ME }
  :: d_step { leader != 0 && leader != _pid -> StepDown(); led = led | ME }
  /* A probe of the recovered cluster. */
  :: d_step { !IN(led) -> StepDown(); abstains = abstains | ME }
  /* A timeout or a restart. */
  :: d_step { StepDown();
#ifdef RESTART_FORGETS
       abstains = abstains & ~ME
#endif
     }
  /* This takes 4 s. Its earlier answer is too old by then, so a recovery is refused. */
  :: d_step { IN(abstains) && FOLLOWS ->
       abstains = abstains & ~ME; counted_out = counted_out & ~ME;
       if :: QUORUM(~counted_out) -> asking = false; agreed = 0 :: else fi }
  :: d_step { IN(abstains) -> counted_out = counted_out | ME }
  :: d_step { asking && AGREES -> agreed = agreed | ME }
  od
}
