/* Old volumes return (docs/internals/raft.md, Terms carry the tokens).
 * Checked: each token is above those of the cluster in between, also if leaders die before they
 * commit. And no token comes from the fast clock of node 0.
 *
 * Three voters start from their disks. Clocks and revisions are in units of terms. Logs are left
 * out, so any voter can win.
 *
 * A voter's clock arrives before its pre-vote, in the check after a restart. SLOW_CLOCK is the
 * exception that the guarantees name.
 *
 * holds:
 * fails: HIGHEST_CLOCK
 * fails: LEAP_IN_ENTRY
 * fails: VOTE_BEFORE_CLOCK
 * fails: SLOW_CLOCK
 */
#define CAMPAIGNS 2
#define BETWEEN 9  /* the last token of the cluster in between */
#define NOW 10
#define FAST 20
#ifdef SLOW_CLOCK
#define CLOCK(i) ((i) == 0 -> 1 : NOW)
#else
#define CLOCK(i) ((i) == 0 -> FAST : NOW)
#endif
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define PEER(k) ((_pid + 1 + (k)) % 3)
#ifdef HIGHEST_CLOCK
#define CHOSEN MAX(CLOCK(_pid), MAX(says[0], says[1]))
#else
#define CHOSEN MAX(MIN(says[0], says[1]), MIN(CLOCK(_pid), MAX(says[0], says[1])))
#endif
#ifdef VOTE_BEFORE_CLOCK
#define HEARD(k) true
#else
#define HEARD(k) heard[k]
#endif
#define PRE_VOTE(k) (HEARD(k) && term[PEER(k)] <= term[_pid] + 1)
byte term[3], campaigns;
bool knew_leader[3];  /* since its start */
/* What the first entry of a candidate or a leader raises the revision to. 0: a follower. */
byte first[3];
bool leads[3];

inline Follow(i, t) { term[i] = t; first[i] = 0; leads[i] = false }
inline Attest(k) { heard[k] = true; says[k] = (knew_leader[PEER(k)] -> 0 : CLOCK(PEER(k))) }
inline Vote(k) {
  first[_pid] != 0 && term[PEER(k)] < term[_pid] ->
  Follow(PEER(k), term[_pid]); leads[_pid] = true; knew_leader[_pid] = true
}
/* The peer hears the leader. The entry may then commit, or the leader may die first. */
inline Append(k) {
  leads[_pid] && term[PEER(k)] <= term[_pid] ->
  Follow(PEER(k), term[_pid]); knew_leader[PEER(k)] = true;
  assert(BETWEEN < first[_pid] && first[_pid] < FAST)
}

active [3] proctype Voter() {
  bool heard[2];
  byte says[2];  /* Attestation::clock_term */
  do
  :: d_step { Attest(0) }
  :: d_step { Attest(1) }
  :: d_step { campaigns < CAMPAIGNS && (PRE_VOTE(0) || PRE_VOTE(1)) ->
       campaigns++; leads[_pid] = false;
       first[_pid] = MAX(term[_pid] + 1, (knew_leader[_pid] -> 0 : CHOSEN));
#ifdef LEAP_IN_ENTRY
       term[_pid]++
#else
       term[_pid] = first[_pid]
#endif
     }
  :: d_step { Vote(0) }
  :: d_step { Vote(1) }
  :: d_step { Append(0) }
  :: d_step { Append(1) }
  /* A refusal tells a higher term. */
  :: d_step { term[PEER(0)] > term[_pid] -> Follow(_pid, term[PEER(0)]) }
  :: d_step { term[PEER(1)] > term[_pid] -> Follow(_pid, term[PEER(1)]) }
  /* A restart. */
  :: d_step { Follow(_pid, term[_pid]); knew_leader[_pid] = false;
       heard[0] = false; heard[1] = false; says[0] = 0; says[1] = 0 }
  od
}
