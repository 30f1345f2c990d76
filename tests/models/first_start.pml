/* Free members form a cluster (docs/internals/raft.md, The first start). The rules have the numbers
 * of src/member/bootstrap/formation.h, and most inlines have the names of the code's functions.
 *
 * Checked:
 * A. All running members that have chosen a cluster have chosen the same one. Two clusters would
 *    give a lock two holders. Another can form once no member has the data of the first.
 * B. An incarnation chooses one cluster, and passes through the phases of LifeCycle in order.
 * C. A proposer that has all acceptances has last accepted its own proposal.
 * D. A member that only joins enters a cluster only by invitation. No proposal that is made
 *    meanwhile succeeds. An earlier proposal can, if that member has accepted it already.
 * E. A member that has agreed to a recovery enters no cluster until it accepts again.
 * F. If one founder of a cluster forms only on order, then one order has named all its founders.
 *    A founder is an incarnation that has accepted the proposal.
 * B, C and the first sentence of D are assertions in Formation and LifeCycle.
 *
 * A message stays in the network for ever, so it arrives late, many times or never. Any timer may
 * fire at any time. Members restart any number of times, with or without their data. Only the
 * members, the proposals and the operator's orders are bounded. With ONLY_JOINS, member 0 may hear
 * of an unlisted cluster. The first ON_ORDER members have --form-on-order. With SETTING_CHANGES,
 * each restart may add or drop that setting.
 *
 * Assumed: all members have the same list. One process runs under each name. Incarnations and
 * cluster ids never repeat. Lost data never returns: OLD_DISK_RETURNS shows that A needs this.
 *
 * Left out: Raft, rule 8, the recovery itself, and malformed messages. Hellos are left out because
 * any may be stale: here a free member proposes whenever it likes. A member that stops just takes
 * no further step. The model shows that a cluster can form, and bootstrap_test.cc that one does.
 *
 * holds:
 * holds: MEMBERS=2 PROPOSALS=3 ONLY_JOINS
 * holds: PROPOSALS=1 ORDERS=1 ON_ORDER=1
 * holds: MEMBERS=2 ORDERS=2 ON_ORDER=2
 * holds: MEMBERS=2 ORDERS=1 SETTING_CHANGES ONLY_JOINS
 * holds slowly: PROPOSALS=3 ONLY_JOINS
 * holds slowly: ORDERS=2 ON_ORDER=2
 *
 * These break A:
 * fails: MAJORITY_SUFFICES
 * fails: MEMBERS=2 EVERYBODY_COUNTS
 * fails: MEMBERS=2 OLD_NUMBER_STARTS
 * fails: PROPOSAL_FOR_ANY_INCARNATION
 * fails: MEMBERS=2 START_FOR_ANY_INCARNATION
 * fails: MEMBERS=2 OLD_DISK_RETURNS
 * This breaks A and B:
 * fails: ACCEPTS_WHILE_ENTERING
 * This breaks A and C:
 * fails: KEEPS_OWN_PROPOSAL
 * These break D:
 * fails: MEMBERS=2 ONLY_JOINS JOINER_ACCEPTS
 * fails: MEMBERS=2 ONLY_JOINS JOINER_PROPOSES
 * fails: MEMBERS=2 ONLY_JOINS JOINER_KEEPS_ACCEPTANCE
 * fails: MEMBERS=2 ONLY_JOINS ORDERS=1 ON_ORDER=2 JOINER_OBEYS_ORDER
 * This breaks E:
 * fails: AGREES_BUT_KEEPS_ACCEPTANCE
 * These break F:
 * fails: MEMBERS=2 ORDERS=1 ON_ORDER=1 PROPOSES_WITHOUT_ORDER
 * fails: MEMBERS=2 ORDERS=1 ON_ORDER=1 ACCEPTS_WITHOUT_ORDER
 * fails: MEMBERS=2 ORDERS=1 ON_ORDER=2 ORDER_FOR_ANY_RECEIVER
 * fails: MEMBERS=2 ORDERS=1 ON_ORDER=2 ORDER_CHECKED_ONCE
 * These loosen no rule, but claim that the members never all join. In the second, only an invited
 * member gets a Start:
 * fails: NEVER_FORMS
 * fails: NEVER_FORMS ONLY_BY_INVITATION
 * fails: NEVER_FORMS PROPOSALS=1 ORDERS=1 ON_ORDER=3
 */
#ifndef MEMBERS
#define MEMBERS 3    /* at most 4 */
#endif
#ifndef PROPOSALS
#define PROPOSALS 2  /* at most 3 */
#endif
#ifndef ORDERS
#define ORDERS 0     /* at most 2 */
#endif
#ifndef ON_ORDER
#define ON_ORDER 0
#endif

/* A set of members has one bit for each. */
#define ALL ((1 << MEMBERS) - 1)
#define ME (1 << _pid)
#define HAS_ME(set) (((set) & ME) != 0)
#define ADD_ME(set) set = set | ME
#define DROP_ME(set) set = set & ~ME
#define SIZE(set) (((set) & 1) + ((set) >> 1 & 1) + ((set) >> 2 & 1) + ((set) >> 3 & 1))

/* Cluster ids and orders count from 1, and 0 means none. */
mtype = { FREE, ENTERING, JOINED };
typedef Incarnation {
  mtype phase = FREE;
  byte proposing;  /* the cluster whose acceptances it counts */
  byte accepted;   /* the cluster of its newest acceptance */
  bool invited;    /* that acceptance answers an invitation */
  bool only_joins;
  byte order;      /* the last one that it has taken */
  byte chosen;     /* the cluster that it enters or is in */
  byte starts;     /* the members to which it sends a Start once it has entered */
  bool may_enter;  /* for E: it has accepted since it last agreed to a recovery */
  byte old_disk    /* for OLD_DISK_RETURNS: the cluster whose data it has lost */
};
Incarnation member[MEMBERS];
#define my member[_pid]

/* The messages about one cluster, as sets of members. The code only asks whether an incarnation is
 * the running one, and whether a number is the newest. So the model stores neither. Instead, a new
 * number or incarnation takes the member out of each set whose message no longer matches. */
typedef Messages {
  byte proposal_to;
  bool ordered;             /* the proposal says so */
  bool needs_order;         /* for F: a founder forms only on order */
  byte wrong_orders;        /* for F: one bit for each order that had not named some founder */
  byte invitation_to;
  byte accept_from;         /* with any number, also of an incarnation that has died since */
  byte newest_accept_from;  /* with the sender's newest number */
  byte start_to;            /* with the receiver's newest number */
  byte start_to_dead        /* for START_FOR_ANY_INCARNATION: to an earlier incarnation */
};
Messages net[PROPOSALS + 1];

/* For each order, the members whose running incarnation it names. */
byte named_by[ORDERS + 1];
#define ALL_ORDERS ((1 << ORDERS) - 1)
byte forms_on_order = (1 << ON_ORDER) - 1;  /* the members that have the setting */

byte orders;        /* how many were given */
byte proposals;     /* how many were made */
byte refused_from;  /* for D: the first proposal since member 0 only joins */
hidden byte i, joined;

/* ---- The conditions of the rules, each after its loosened form */

#ifdef ACCEPTS_WHILE_ENTERING
#define IS_FREE (my.phase != JOINED)
#else
#define IS_FREE (my.phase == FREE)
#endif

/* Rule 5. Counting has no effect before the last acceptance, so all arrive in one step. */
#ifdef EVERYBODY_COUNTS
#define COUNTED (my.invited -> 0 : my.accepted)
#else
#define COUNTED my.proposing
#endif
#ifdef MAJORITY_SUFFICES
#define IS_COMPLETE(c) (2 * SIZE(net[c].accept_from) > MEMBERS)
#else
#define IS_COMPLETE(c) (net[c].accept_from == ALL)
#endif

/* Rules 6 and 9. Each incarnation counts from 1, so a predecessor's number may match. */
#ifdef START_FOR_ANY_INCARNATION
#define HAS_START(c) HAS_ME(net[c].start_to | net[c].start_to_dead)
#else
#define HAS_START(c) HAS_ME(net[c].start_to)
#endif

/* Rule 10, and the probe of rule 7. */
#ifdef JOINER_PROPOSES
#define MAY_PROPOSE IS_FREE
#elif defined(JOINER_OBEYS_ORDER)
#define MAY_PROPOSE (IS_FREE && (!my.only_joins || my.order != 0))
#else
#define MAY_PROPOSE (IS_FREE && !my.only_joins)
#endif
#ifdef JOINER_ACCEPTS
#define MAY_ACCEPT IS_FREE
#else
#define MAY_ACCEPT (IS_FREE && !my.only_joins)
#endif

/* Rule 11. Stale Hellos can match any order, so its receiver is sure only of its own incarnation. */
#ifdef ORDER_FOR_ANY_RECEIVER
#define TAKES_ORDER(o) (o <= orders)
#elif defined(ORDER_CHECKED_ONCE)
#define TAKES_ORDER(o) (named_by[o] == ALL)
#else
#define TAKES_ORDER(o) HAS_ME(named_by[o])
#endif
#ifdef ORDER_CHECKED_ONCE
#define ORDERED_MEMBERS ALL
#else
#define ORDERED_MEMBERS named_by[my.order]
#endif
#ifdef PROPOSES_WITHOUT_ORDER
#define PROPOSES_UNORDERED true
#else
#define PROPOSES_UNORDERED (!HAS_ME(forms_on_order))
#endif
#ifdef ACCEPTS_WITHOUT_ORDER
#define ORDER_ALLOWS(c) true
#else
#define ORDER_ALLOWS(c) (net[c].ordered || !HAS_ME(forms_on_order))
#endif

/* ---- Formation */

/* No message that exists now has a number that this member will obey. */
inline VoidNumbers() {
  for (i : 1 .. PROPOSALS) {
#ifndef OLD_NUMBER_STARTS
    DROP_ME(net[i].start_to);
#endif
    DROP_ME(net[i].newest_accept_from)
  }
  for (i : 0 .. MEMBERS - 1) { DROP_ME(member[i].starts) }
}

inline Withdraw() {
  VoidNumbers();
  my.proposing = 0;
  my.accepted = 0;
  my.invited = false;
  my.may_enter = false
}

/* Rule 4. A repeated message gets a new number too. */
inline Accept(c, is_invitation) {
#ifndef KEEPS_OWN_PROPOSAL
  my.proposing = 0;
#endif
  VoidNumbers();
  my.accepted = c;
  my.invited = is_invitation;
  my.may_enter = true;
  ADD_ME(net[c].accept_from);
  ADD_ME(net[c].newest_accept_from)
}

inline AcceptProposal(c) {
  Accept(c, false);
  net[c].needs_order = net[c].needs_order || HAS_ME(forms_on_order);
#if ORDERS > 0
  for (i : 1 .. ORDERS) {
    net[c].wrong_orders = net[c].wrong_orders | (HAS_ME(named_by[i]) -> 0 : 1 << (i - 1))
  }
  skip  /* Spin allows no loop at the end of a d_step */
#endif
}

/* Rule 3. It names the running incarnations of `members`, and dead ones of the others. */
inline Propose(members, is_ordered) {
  proposals++;
  AcceptProposal(proposals);
  net[proposals].ordered = is_ordered;
  my.proposing = proposals;
  net[proposals].proposal_to = members & ~ME
}

/* Also Actor::BeginEntering(), which begins the write. The Formation ends here. */
inline Enter(c) {
  for (i : 0 .. MEMBERS - 1) {
    assert(i == _pid || member[i].chosen == 0 || member[i].chosen == c)  /* A */
  }
  assert(my.phase == FREE && my.chosen == 0);                            /* B */
  assert(my.invited || !my.only_joins);                                  /* D */
  assert(refused_from == 0 || c < refused_from);                         /* D */
  assert(my.may_enter);                                                  /* E */
  assert(!net[c].needs_order || net[c].wrong_orders != ALL_ORDERS);      /* F */
  my.order = 0;
  my.chosen = c;
  my.phase = ENTERING;
  Withdraw()
}

inline Complete(c) {
  assert(my.accepted == c);  /* C */
  my.starts = net[c].newest_accept_from;
  Enter(c)
}

/* After a probe or a notice of removal, or from the start with --existing-cluster. */
inline StopForming() {
  my.only_joins = true;
  refused_from = proposals + 1;
#ifndef JOINER_KEEPS_ACCEPTANCE
  if
  :: !my.invited -> Withdraw()
  :: else
  fi
#endif
}

inline ForgetOtherCluster() {
  refused_from = (my.only_joins -> 0 : refused_from);
  my.only_joins = false
}

inline AgreeToRecovery() {
#ifndef AGREES_BUT_KEEPS_ACCEPTANCE
  Withdraw();
#endif
  my.may_enter = false
}

/* ---- The life cycle */

inline Join() {
  assert(my.phase == ENTERING && my.chosen != 0);  /* B */
  my.phase = JOINED;
  my.starts = 0;
#ifdef NEVER_FORMS
  joined = 0;
  for (i : 0 .. MEMBERS - 1) { joined = joined + (member[i].phase == JOINED) }
  assert(joined < MEMBERS)
#endif
}

inline OnEntered() {
  net[my.chosen].start_to = net[my.chosen].start_to | my.starts;
  Join()
}

/* Rules 1 and 9: the new incarnation ignores all messages to the old one. */
inline StartFree() {
  for (i : 1 .. PROPOSALS) {
#ifndef PROPOSAL_FOR_ANY_INCARNATION
    DROP_ME(net[i].proposal_to);
#endif
#ifdef START_FOR_ANY_INCARNATION
    net[i].start_to_dead = net[i].start_to_dead | (net[i].start_to & ME);
#endif
    DROP_ME(net[i].invitation_to);
    DROP_ME(net[i].start_to)
  }
  for (i : 0 .. ORDERS) { DROP_ME(named_by[i]) }
  my.order = 0;
#ifdef OLD_DISK_RETURNS
  my.old_disk = my.chosen;
#endif
  Withdraw();
  ForgetOtherCluster();
  my.phase = FREE;
  my.chosen = 0;
  my.starts = 0
}

#ifdef ONLY_BY_INVITATION
#define START_ARRIVES my.invited
#else
#define START_ARRIVES true
#endif

#define CAN_PROPOSE (MAY_PROPOSE && my.proposing == 0 && proposals < PROPOSALS)
#define ON_OFFERS_OF(c) \
  :: d_step { MAY_ACCEPT && HAS_ME(net[c].proposal_to) && ORDER_ALLOWS(c) -> AcceptProposal(c) } \
  :: d_step { IS_FREE && HAS_ME(net[c].invitation_to) -> Accept(c, true) }

active [MEMBERS] proctype Member() {
  do
  /* A free member. */
  :: d_step { COUNTED != 0 && IS_COMPLETE(COUNTED) -> Complete(COUNTED) }
  :: d_step { my.proposing == 0 && HAS_START(my.accepted) && START_ARRIVES -> Enter(my.accepted) }
  :: d_step { CAN_PROPOSE && PROPOSES_UNORDERED -> Propose(ALL, false) }
#if ORDERS > 0
  :: d_step { CAN_PROPOSE && my.order != 0 -> Propose(ORDERED_MEMBERS, true) }
  :: d_step { IS_FREE && TAKES_ORDER(1) -> my.order = 1 }
#endif
#if ORDERS > 1
  :: d_step { IS_FREE && TAKES_ORDER(2) -> my.order = 2 }
#endif
  ON_OFFERS_OF(1)
#if PROPOSALS > 1
  ON_OFFERS_OF(2)
#endif
#if PROPOSALS > 2
  ON_OFFERS_OF(3)
#endif
  :: d_step { my.proposing != 0 -> Withdraw() }  /* its proposal times out */
  :: d_step { my.accepted != 0 -> AgreeToRecovery() }
#ifdef ONLY_JOINS
  :: d_step { IS_FREE && _pid == 0 && !my.only_joins -> StopForming() }
  :: d_step { IS_FREE && my.only_joins -> ForgetOtherCluster() }  /* the probes have ended */
#endif

  /* The write of its choice becomes durable. */
  :: d_step { my.phase == ENTERING -> OnEntered() }

  /* Admission, rule 7. A member invites founders that missed their Start, and a leader also other
   * incarnations. Here any member may lead, and may answer any acceptance of its cluster. */
  :: d_step { my.phase == JOINED -> net[my.chosen].invitation_to = ALL }
  :: d_step { my.phase == JOINED ->
       net[my.chosen].start_to = net[my.chosen].start_to | net[my.chosen].newest_accept_from }

  /* A restart finds the write on the disk, so the member resumes and sends no Starts. A later
   * restart with the disk changes nothing here. */
  :: d_step { my.phase == ENTERING -> Join() }
  /* A restart finds no cluster: the write was not done, the disk is lost, or there is none. */
  :: d_step { StartFree() }
#ifdef SETTING_CHANGES
  :: d_step { StartFree(); forms_on_order = forms_on_order ^ ME }
#endif
#ifdef OLD_DISK_RETURNS
  :: d_step { IS_FREE && my.old_disk != 0 -> my.may_enter = true; Enter(my.old_disk); Join() }
#endif
  od
}

/* `tenure init --form`. An order from a stale status is like one that a restart follows. */
active proctype Operator() {
  do
  :: d_step { orders < ORDERS -> orders++; named_by[orders] = ALL }
  od
}
