/* --strict-restart after changes of voters (docs/internals/raft.md, Disks that went back).
 * Checked: if node 0 passes the check, a committed command is still with a majority. And the check
 * can pass without a node whose removal a majority has stored.
 *
 * There is one log: entry 1 adds nodes 3 and 4 to the voters 0, 1 and 2, and entry 2 is a command.
 * With REMOVES, entry 1 removes node 4 from five voters instead. Any voter but 0 may lead, and then
 * records what 0 acknowledges. Node 0 restarts on any earlier copy of its disk.
 *
 * holds:
 * holds: REMOVES
 * fails: OWN_LOG
 * fails: OWN_LOG REMOVES
 * fails: MAJORITY_ANSWERS
 * fails: REMOVED_PROPOSES REMOVES
 */
#define HAS(s, i) (((s) >> (i)) & 1)
#define SIZE(s) (HAS(s,0) + HAS(s,1) + HAS(s,2) + HAS(s,3) + HAS(s,4))
#ifdef REMOVES
#define VOTERS(k) ((k) == 0 -> 31 : 15)
#else
#define VOTERS(k) ((k) == 0 -> 7 : 31)
#endif
#define HOLDERS(k) ((last[0] >= k) | (last[1] >= k) << 1 | (last[2] >= k) << 2 | \
                    (last[3] >= k) << 3 | (last[4] >= k) << 4)
#define MOST(s, k) (2 * SIZE((s) & VOTERS(k)) > SIZE(VOTERS(k)))
byte last[5], record[5], committed, newest, answered = 1;
bool restarted;
hidden byte counted;
#ifdef MAJORITY_ANSWERS
#define PASSES MOST(answered, newest)
#else
#define PASSES ((VOTERS(newest) & ~answered) == 0)
#endif

active proctype RolledBack() {
  atomic { do :: last[0] > 0 -> last[0]-- :: break od; restarted = true; newest = last[0] };
  do
  :: d_step { PASSES && committed == 2 -> counted = HOLDERS(committed); assert(MOST(counted, committed)) }
  :: d_step { committed > 0 && answered == VOTERS(1) -> assert(PASSES) }
  od
}

#ifdef REMOVED_PROPOSES
#define LEADERS VOTERS(0)
#else
#define LEADERS VOTERS(committed)
#endif
#define LEADS (!restarted && HAS(LEADERS, _pid) && last[_pid] > committed)
active [4] proctype Other() {
  do
  :: d_step { !restarted && last[_pid] <= committed && last[_pid] < 2 -> last[_pid]++ }
  :: d_step { LEADS -> last[0] = committed + 1; record[_pid] = last[0] }
  :: d_step { LEADS ->
       counted = HOLDERS(committed + 1) & (record[_pid] > committed -> 31 : 30);
       committed = committed + (MOST(counted, committed) && MOST(counted, 1)) }
  /* With a higher record, node 0 would give up its incarnation. */
  :: d_step { restarted && record[_pid] <= last[0] ->
#ifndef OWN_LOG
       newest = (last[_pid] > newest -> last[_pid] : newest);
#endif
       answered = answered | 1 << _pid }
  od
}
