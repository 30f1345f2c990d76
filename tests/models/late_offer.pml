/* An offer arrives after its leader has restarted on an older disk (docs/internals/raft.md, Offers).
 * Checked: if the leader passes its check without the entry, the follower never commits by the offer.
 *
 * The leader offers one entry, with the last ticket that it has heard. Tickets and the offer arrive at
 * any later time, and the follower may restart.
 *
 * holds:
 * fails: KEEPS_TICKET
 * fails: SAME_TICKETS_AFTER_RESTART
 */
byte ticket = 1, offered;
bool restarted, has_entry, recorded, answered, passed, committed;

active proctype Leader() {
  atomic { select(offered : 1 .. ticket); has_entry = true };
  atomic { if :: has_entry = false :: skip fi; restarted = true }
}

active proctype Follower() {
end:
  do
  :: d_step { ticket < 4 ->  /* a restart */
#ifdef SAME_TICKETS_AFTER_RESTART
       ticket = 1
#else
       ticket++
#endif
     }
  :: d_step { offered != 0 -> recorded = true; committed = committed || offered == ticket }
  :: d_step { restarted && !answered ->
#ifndef KEEPS_TICKET
       ticket++;
#endif
       answered = true; passed = has_entry || !recorded }
  :: d_step { passed && committed -> assert(has_entry) }
  od
}
