/* Replicas under dns:// find or found their cluster (docs/internals/raft.md, Voters among
 * volunteers). Most inlines and conditions have the names of the code's functions.
 *
 * Checked:
 * A. The clients of all running replicas use the same cluster. Each cluster grants a lock to one
 *    client at a time, so a lock then has one holder.
 * B. With CHECKS_DATA: all members are in that cluster too, also those that are down with their
 *    data. Another cluster can form once no replica uses the first, or has its data.
 *
 * Each Replica() stands for one address. Replicas start, crash and restart there any number of
 * times, with or without their data. A member can be removed at any time. `tenure init` runs any
 * number of times, also at once, or one time with ONE_INIT. An order arrives late or never. Each
 * lookup shows any set of addresses, and any replica may be silent or know no leader. A foreign
 * cluster has the same secret, and invites every address.
 *
 * Assumed, to rule out that an order founds a second cluster (the first exception of raft.md):
 * 1. If a cluster is in use, DNS shows `tenure init` a replica that has reached it. DNS also shows
 *    it each replica that has taken an order.
 * 2. With FINDS_IN_TIME: if orders are on their way to two replicas, and one founds a cluster, then
 *    the other's client finds that cluster before its order takes effect.
 * 3. The replicas answer one poll of `tenure init` at the same instant.
 * Assumed, to rule out the second exception:
 * 4. If a client's round finds the foreign cluster's leader, it also finds the leader of its own.
 *
 * Left out: Raft, the policy, recoveries, and outside clients. So is a client's move to a new start
 * of its cluster, which needs a second cluster first. A replica that shuts down only refuses more.
 * A client's round is one step, and so is the handshake of an invitation (first_start.pml).
 *
 * holds: CHECKS_DATA FINDS_IN_TIME
 * holds: CHECKS_DATA ONE_INIT
 *
 * These loosen a rule of the replica:
 * fails: FINDS_IN_TIME FOUNDS_WITHOUT_ORDER
 * fails: FINDS_IN_TIME ORDER_FOR_ANY_INCARNATION
 * fails: FINDS_IN_TIME OBEYS_DESPITE_CLUSTER
 * fails: FINDS_IN_TIME BAN_KEEPS_ORDER
 * fails: FINDS_IN_TIME FORGETS_AT_REMOVAL
 * fails: FINDS_IN_TIME FORGETS_CLUSTER_SEEN
 * fails: FINDS_IN_TIME ACCEPTS_ANY_INVITATION
 * fails: FINDS_IN_TIME CHOOSES_ONE_OF_TWO
 * fails: FINDS_IN_TIME CHOOSES_AGAIN
 * These loosen a rule of `tenure init`:
 * fails: FINDS_IN_TIME ASKS_ONLY_MEMBERS
 * fails: FINDS_IN_TIME SKIPS_SILENT
 * fails: FINDS_IN_TIME IGNORES_TAKEN_ORDER
 * fails: ONE_INIT ORDERS_ANOTHER
 * These drop an assumption. With EXACT_DNS, `tenure init` sees exactly the running replicas:
 * fails: FINDS_IN_TIME DNS_HIDES_CLUSTER
 * fails: EXACT_DNS
 * fails: FINDS_IN_TIME ANSWERS_AT_ANY_TIME
 * fails: FINDS_IN_TIME DNS_SHOWS_ONLY_FOREIGN
 * fails: FINDS_IN_TIME OWN_HAS_NO_LEADER
 * This claims that no member is removed after all replicas have joined:
 * fails: ONE_INIT NEVER_MOVES
 */
#ifndef REPLICAS
#define REPLICAS 3  /* at most 4 */
#endif

/* A set of replicas has one bit for each address. */
#define ALL ((1 << REPLICAS) - 1)
#define ME (1 << _pid)
#define HAS_ME(set) (((set) & ME) != 0)
#define ADD_ME(set) set = set | ME
#define DROP_ME(set) set = set & ~ME
#define LOWEST(set) ((set) & -(set))
#define SEVERAL(set) (((set) & ((set) - 1)) != 0)

/* A cluster id is one bit too, and 0 means none. The service's own ids are 1 and 2. The model takes
 * an id again once nothing refers to it. */
#define OWN 3
#define FOREIGN 4
byte client[4];  /* the cluster that the replica's client uses */
byte member[4];  /* the cluster whose data its member has */
#define UNION(of) (of[0] | of[1] | of[2] | of[3])
#define IN_USE (UNION(client) | UNION(member))
#define HAVING(of) ((of[0] != 0) | (of[1] != 0) << 1 | (of[2] != 0) << 2 | (of[3] != 0) << 3)
#define SERVED_BY(r) (running >> r & 1 -> member[r] : 0)
#define SERVED (SERVED_BY(0) | SERVED_BY(1) | SERVED_BY(2) | SERVED_BY(3))

/* Sets of replicas. */
byte running;
byte was_member;    /* last_cluster_of_member is set */
byte sees_nothing;  /* the last round has found no cluster */
byte sees_cluster;  /* cluster_seen is set */
byte sent;          /* an order for its present incarnation is on its way */
byte ordered;       /* it has taken an order */
byte reached;       /* for assumption 1 */
byte racing;        /* for assumption 2: another order was on its way together with its own */
byte answered;      /* for ANSWERS_AT_ANY_TIME: the present poll has its answer */

/* For ONE_INIT: FormOrder::seen_. */
bool has_seen;
byte seen;  /* that replica, while its incarnation lasts */

/* ---- The conditions of the rules, each after its loosened form */

#define FREE (running & ~HAVING(member))
#define KNOWING (HAVING(client) | was_member | sees_cluster)

/* VolunteerState::MayFound(). */
#ifdef OBEYS_DESPITE_CLUSTER
#define MAY_FOUND true
#else
#define MAY_FOUND (!HAS_ME(KNOWING))
#endif

#ifdef FOUNDS_WITHOUT_ORDER
#define IS_ORDERED (HAS_ME(sees_nothing) && MAY_FOUND)
#else
#define IS_ORDERED HAS_ME(ordered)
#endif

/* VolunteerState::MayJoin(). */
#ifdef ACCEPTS_ANY_INVITATION
#define MAY_JOIN(c) (((IN_USE | FOREIGN) & c) != 0)
#else
#define MAY_JOIN(c) (client[_pid] == c)
#endif

/* JudgeGreetings(), for the clusters that show a leader. */
#ifdef CHOOSES_ONE_OF_TWO
#define CHOICE(led) ((led) & FOREIGN -> FOREIGN : LOWEST(led))
#else
#define CHOICE(led) (SEVERAL(led) -> 0 : (led))
#endif

/* ClusterLink::KeepTo(). */
#ifdef CHOOSES_AGAIN
#define MAY_MOVE (client[_pid] != 0)
#else
#define MAY_MOVE false
#endif

/* VolunteerState::WhyFree(): the replicas whose status has kAwaitsOrder. */
#ifdef IGNORES_TAKEN_ORDER
#define AWAITING (FREE & sees_nothing & ~KNOWING)
#else
#define AWAITING (FREE & sees_nothing & ~KNOWING & ~ordered)
#endif

/* AskAllReplicas(): the replicas that do not prevent an order. */
#ifdef ASKS_ONLY_MEMBERS
#define HARMLESS (FREE & ~ordered)
#elif defined(SKIPS_SILENT)
#define HARMLESS (AWAITING | ~running)
#else
#define HARMLESS AWAITING
#endif

/* FormOrder::Advance(). A new run has seen nobody. */
#if defined(ONE_INIT) && !defined(ORDERS_ANOTHER)
#define MAY_ORDER(r) (!has_seen || seen == r)
#else
#define MAY_ORDER(r) true
#endif

/* ---- The assumptions 1 and 2. The rounds in Replica() have assumption 4. */

#ifdef DNS_HIDES_CLUSTER
#define DNS_MAY_SHOW(set) true
#elif defined(EXACT_DNS)
#define DNS_MAY_SHOW(set) (set == running)
#else
#define DNS_MAY_SHOW(set) ((IN_USE == 0 || (set & reached) != 0) && (ordered & ~set) == 0)
#endif

#ifdef FINDS_IN_TIME
#define AWAITS_ROUND (HAS_ME(racing) && IN_USE != 0 && client[_pid] == 0)
#else
#define AWAITS_ROUND false
#endif

/* ---- The replica */

inline Check() {
  assert(!SEVERAL(UNION(client)));  /* A */
#ifdef CHECKS_DATA
  assert(!SEVERAL(IN_USE));         /* B */
#endif
}

inline AllowFounding() {
#ifndef BAN_KEEPS_ORDER
  ordered = (MAY_FOUND -> ordered : ordered & ~ME)
#else
  skip
#endif
}

inline KeepTo(c) {
  client[_pid] = c;
  ADD_ME(reached);
  DROP_ME(sees_nothing);
  DROP_ME(sees_cluster);
  Check()
}

/* The clusters `led` have answered with a leader, and `unled` without one. */
inline Round(led, unled) {
  if
  :: CHOICE(led) != 0 -> KeepTo(CHOICE(led))
  :: (led | unled) == 0 -> ADD_ME(sees_nothing)
#ifdef FORGETS_CLUSTER_SEEN
     ; DROP_ME(sees_cluster)
#endif
  :: else -> ADD_ME(sees_cluster); DROP_ME(sees_nothing)
  fi;
  reached = (unled & OWN -> reached | ME : reached);
  AllowFounding()
}

inline Enter(c) {
  member[_pid] = c;
  ADD_ME(was_member);
  ADD_ME(reached);
  DROP_ME(ordered);
  Check()
}

inline NewIncarnation() {
#ifndef ORDER_FOR_ANY_INCARNATION
  DROP_ME(sent);
#endif
  DROP_ME(ordered);
  DROP_ME(racing);
  DROP_ME(seen);
  answered = answered & ~(ME & 1)  /* the order would name the incarnation at the lowest address */
}

/* The ReplicaBoard outlasts the member. */
inline BecomeFree() {
#ifdef NEVER_MOVES
  assert(client[_pid] == 0 || HAVING(member) != ALL);
#endif
  member[_pid] = 0;
#ifdef FORGETS_AT_REMOVAL
  DROP_ME(was_member);
#endif
  NewIncarnation()
}

inline Crash() {
  DROP_ME(running);
  client[_pid] = 0;
  DROP_ME(was_member);
  DROP_ME(sees_nothing);
  DROP_ME(sees_cluster);
  reached = (member[_pid] != 0 -> reached : reached & ~ME);
  NewIncarnation()
}

inline Start() {
  ADD_ME(running);
  was_member = (member[_pid] != 0 -> was_member | ME : was_member)
}

#define SEARCHES (HAS_ME(running) && client[_pid] == 0)
#define SERVES(c) ((SERVED & c) != 0)
#define WITH_CLUSTER(c) \
  :: d_step { SEARCHES && SERVES(c) -> Round(c, 0) } \
  :: d_step { SEARCHES && SERVES(c) -> Round(0, c) } \
  :: d_step { SEARCHES && SERVES(c) -> Round((c | FOREIGN), 0) } \
  :: d_step { HAS_ME(FREE) && MAY_JOIN(c) -> Enter(c) }

active [REPLICAS] proctype Replica() {
  do
  /* The client's rounds, and invitations. An invitation may be older than the cluster's end. The
   * foreign cluster answers alone only through a member of this service. */
  :: d_step { SEARCHES -> Round(0, 0) }
  WITH_CLUSTER(1)
  WITH_CLUSTER(2)
  WITH_CLUSTER(FOREIGN)
#ifdef DNS_SHOWS_ONLY_FOREIGN
  :: d_step { SEARCHES -> Round(FOREIGN, 0) }
#endif
#ifdef OWN_HAS_NO_LEADER
  :: d_step { SEARCHES && SERVES(OWN) -> Round(FOREIGN, OWN) }
#endif
  /* A later dial of the name leads to the foreign cluster. */
  :: d_step { MAY_MOVE -> KeepTo(FOREIGN) }

  /* Formation::OnOrder(), and later Propose(). The list has only this member. */
  :: d_step { HAS_ME(sent & running) ->
       DROP_ME(sent);
       ordered = (HAS_ME(FREE) && MAY_FOUND -> ordered | ME : ordered) }
  :: d_step { HAS_ME(FREE) && IS_ORDERED && !AWAITS_ROUND && (IN_USE & OWN) != OWN ->
       Enter(LOWEST(OWN & ~IN_USE)) }

  :: d_step { HAS_ME(running) && member[_pid] != 0 -> BecomeFree() }
  :: d_step { HAS_ME(running) -> Crash() }
  :: d_step { !HAS_ME(running) && member[_pid] != 0 -> member[_pid] = 0; DROP_ME(reached) }
  /* The client begins with the cluster of the stored data, unless the data names no members. */
  :: d_step { !HAS_ME(running) && member[_pid] != 0 -> Start(); KeepTo(member[_pid]) }
  :: d_step { !HAS_ME(running) -> Start() }
#ifdef ANSWERS_AT_ANY_TIME
  :: d_step { HAS_ME(AWAITING) -> ADD_ME(answered) }
#endif
  od
}

/* ---- `tenure init` */

inline Send(r) {
#ifdef FINDS_IN_TIME
  racing = (sent & ~r -> racing | sent | r : racing);
#endif
#ifdef ONE_INIT
  has_seen = true;
  seen = r;
#endif
  sent = sent | r
}

/* One poll in which DNS shows `set`. A poll that gives no order changes nothing. */
#define POLL(set) \
  :: d_step { set <= ALL && DNS_MAY_SHOW(set) && (set & ~HARMLESS) == 0 && \
              (LOWEST(set) & AWAITING) != 0 && MAY_ORDER(LOWEST(set)) -> Send(LOWEST(set)) }

active proctype Operator() {
  do
#ifdef ANSWERS_AT_ANY_TIME
  :: d_step { answered == ALL -> answered = 0; Send(1) }  /* DNS shows every address */
#else
  POLL(1) POLL(2) POLL(3) POLL(4) POLL(5) POLL(6) POLL(7)
#if REPLICAS > 3
  POLL(8) POLL(9) POLL(10) POLL(11) POLL(12) POLL(13) POLL(14) POLL(15)
#endif
#endif
  od
}
