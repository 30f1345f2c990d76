/* The comparison of states (docs/internals/raft.md, Members compare their states). Checked:
 * - No snapshot passes a wrong state on.
 * - No majority judges a member that was always right.
 * - A verdict stays as long as the state is wrong.
 * - A right leader is not disputed once it has heard of the other's verdict.
 *
 * There are three voters. Node 0 may apply an entry differently. Each node without a verdict may
 * act as the leader. A report arrives at any later time, several times or never. That includes a
 * report that waits until its receiver has applied the entry. Nodes restart at any time.
 * The model leaves out progress, a second wrong node, and changes of voters.
 *
 * SILENT_VOTER is the limit that the page states: the leader's wait for an answer runs out.
 *
 * holds:
 * fails: SILENT_VOTER
 * fails: ANY_ANSWER
 * fails: OLD_ANSWER
 * fails: HALF_JUDGES
 * fails: OLD_AGREEMENT_LIFTS
 * fails: VERDICT_NOT_STORED
 * fails: JUDGED_OPPOSES
 */
#define ENTRIES 2
typedef Comparison { byte compared, differs_since; bool diverged, outvoted }
Comparison peers[9];
byte applied[3], diverged_at[3];
byte wrong_from;      /* the first entry after which node 0 has a wrong hash; 0: none */
bool struck;          /* node 0 has had its fault */
bool barred;          /* node 0 has got a verdict on its present, wrong state */
byte highest[3];      /* by node: it has reported a right hash for the entries up to this one */
byte wrong_reports;   /* the entries for which node 0 has reported a wrong hash, as a mask */
bool verdict_reported;

#define Peer(i, j) peers[3 * (i) + (j)]
#define Max(a, b) ((a) > (b) -> (a) : (b))
#define Wrong(i, index) (i == 0 && wrong_from != 0 && (index) >= wrong_from)

/* CountVoters() of node i, whose peers are j and k. */
#define Differs(j) (Peer(i, j).differs_since != 0)
#define DiffersSince Max(Peer(i, j).differs_since, Peer(i, k).differs_since)
#ifdef OLD_AGREEMENT_LIFTS
#define From Max(1, DiffersSince)
#else
#define From Max(Max(1, diverged_at[i]), DiffersSince)
#endif
#define Agrees(j) (!Differs(j) && Peer(i, j).compared >= From)
#define Confirmed (Agrees(j) || Agrees(k))
#ifdef HALF_JUDGES
#define Refuted (Differs(j) || Differs(k))
#else
#define Refuted (Differs(j) && Differs(k))
#endif
#ifdef JUDGED_OPPOSES
#define Opposes(j) Differs(j)
#else
#define Opposes(j) (Differs(j) && !Peer(i, j).diverged && !Peer(i, j).outvoted)
#endif
#define Disputed ((Opposes(j) || Opposes(k)) && !Confirmed)

/* MaySendSnapshot() of entry `index` to j. */
#if defined(SILENT_VOTER)
#define MaySend (!Disputed)
#elif defined(ANY_ANSWER)
#define MaySend (Peer(i, k).compared >= index)
#elif defined(OLD_ANSWER)
#define MaySend (!Disputed && Peer(i, k).compared != 0)
#else
#define MaySend (!Disputed && Peer(i, k).compared >= index)
#endif

inline Forget(a, b) {
  Peer(a, b).compared = 0; Peer(a, b).differs_since = 0; Peer(a, b).diverged = 0; Peer(a, b).outvoted = 0
}
inline Reset(a) { Forget(a, 0); Forget(a, 1); Forget(a, 2) }
inline Reach(a, entry) {
  applied[a] = entry;
  if
  :: Wrong(a, entry) -> wrong_reports = wrong_reports | (1 << entry)
  :: else -> highest[a] = Max(highest[a], entry)
  fi
}
inline Compare(wrong) {
  Peer(i, j).compared = index;
  if
  :: Wrong(i, index) == wrong -> Peer(i, j).differs_since = 0; Peer(i, j).outvoted = 0
  :: else -> Peer(i, j).differs_since = (Differs(j) -> Peer(i, j).differs_since : index)
  fi
}
#define Comparable (index <= applied[i] && index >= Peer(i, j).compared)

proctype Pair(byte i, j, k, index) {
  do
  :: d_step { Comparable && index <= highest[j] -> Compare(0) }
  :: d_step { Comparable && j == 0 && (wrong_reports & (1 << index)) -> Compare(1) }
  :: d_step { diverged_at[i] == 0 && applied[j] < index && index <= applied[i] && MaySend ->
       assert(!Wrong(i, index));
       if :: j == 0 -> wrong_from = 0; barred = 0 :: else fi;
       Reach(j, index); Reset(j) }
  od
}

proctype Node(byte i, j, k) {
  do
  :: d_step { applied[i] < ENTRIES -> applied[i]++; Reach(i, applied[i]) }
  :: d_step { i == 0 && !struck && applied[0] < ENTRIES -> struck = 1; wrong_from = applied[0] + 1 }
  :: d_step { i != 0 && verdict_reported ->               /* a new report of node 0, or a late one */
       Peer(i, 0).diverged = !Peer(i, 0).diverged }
  :: d_step { diverged_at[i] == 0 && Refuted ->           /* Judge() */
       assert(i == 0 && struck); diverged_at[i] = From; barred = 1; verdict_reported = 1 }
  :: d_step { Confirmed ->
       diverged_at[i] = 0; Peer(i, j).outvoted = Differs(j); Peer(i, k).outvoted = Differs(k) }
  :: d_step { applied[i] != 0 ->                          /* it restarts, and will replay entries */
       applied[i]--; Reset(i);
#ifdef VERDICT_NOT_STORED
       diverged_at[i] = 0
#endif
     }
  :: d_step { i == 0 && applied[0] < wrong_from ->        /* the replay does not repeat the fault */
       wrong_from = 0; barred = 0 }
  :: d_step { i == 0 && barred -> assert(diverged_at[0] != 0) }
  :: d_step { Peer(i, 0).diverged -> assert(!Disputed) }
  od
}

init {
  byte n, index;
  atomic {
    for (n : 0 .. 2) {
      run Node(n, (n + 1) % 3, (n + 2) % 3);
      for (index : 1 .. ENTRIES) {
        run Pair(n, (n + 1) % 3, (n + 2) % 3, index); run Pair(n, (n + 2) % 3, (n + 1) % 3, index)
      }
    }
  }
}
