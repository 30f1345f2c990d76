/* The commands of one session (src/client/session/README.md), on one reentrant lock, beside a rival.
 * The store may run a copy of any sent command at any time, any number of times. Replies and
 * acknowledgements arrive at any time, events in order. That includes each order in which a member admits commands or
 * pushes them back. The session lives for ever, except in the scene CLOSE.
 * A caller that has given up may want a late grant, or not, at each step.
 * Checked: a guard's lock is held in its mode. At rest, holds equal guards and no command is held back.
 *
 * Scenes:
 *   CALLS=n    Lock calls: 2 by default, at most 3, and at most 2 with WINDOW
 *   DOWNGRADE  each guard may be downgraded; not with WINDOW
 *   WINDOW=n   the window has n places, and the session releases n-1 other locks
 *   DOUBT      the backend may give up a request, and drop its reply
 *   KEY        one idempotency key in place of the lock
 *   CLOSE      a close behind an outcome and a wait, in the two queues of an overloaded member
 * Loosened rules:
 *   RELEASE_TWICE  each report of a late grant releases it
 *   TAKE_RELEASED  the caller gets a late grant although an earlier report has released it
 *   CANCEL_ENDS    a cancel that comes after the grant ends that grant
 *   NO_TOMBSTONE   a cancel that overtakes its request does not stop it
 *   EARLY_ACK      the reply to an abandoned wait is acknowledged, but its grant is not released
 *   LATE_ACK       an abandoned wait stays in the window until its cancel is answered
 *   NO_LAST_PLACE  no place is kept for the cancel of the oldest command
 *   UNORDERED      later commands overtake a Downgrade or a Forget
 *   RUN_AGAIN      the store does not remember a Begin that got an outcome
 *   CLOSE_AT_ONCE  a close is sent before the session's outcome is answered
 *   RUN_AFTER_CLOSE  the store runs a command that its session's close has passed
 *
 * holds:
 * holds: DOWNGRADE DOUBT
 * holds: CALLS=1 WINDOW=4 DOUBT
 * holds: WINDOW=2 DOUBT
 * holds: KEY
 * holds: CLOSE
 * holds slowly: WINDOW=4 DOUBT
 * fails: RELEASE_TWICE
 * fails: TAKE_RELEASED
 * fails: CANCEL_ENDS
 * fails: NO_TOMBSTONE
 * fails: EARLY_ACK
 * fails: CALLS=1 WINDOW=4 LATE_ACK
 * fails: CALLS=1 WINDOW=4 DOUBT NO_LAST_PLACE
 * fails: DOWNGRADE UNORDERED
 * fails: KEY UNORDERED
 * fails: KEY RUN_AGAIN
 * fails: CLOSE CLOSE_AT_ONCE
 * fails: CLOSE RUN_AFTER_CLOSE
 */
#if defined(CLOSE)
/* The session sends a wait, its cancel and an outcome, in any order that it can, and then closes. The member may put new
   work into its surplus, and push any command back. Checked: the close finds the outcome stored, and leaves no lock held. */
mtype = {WAIT, CANCEL, OUTCOME, CLOSING};
chan next = [4] of {mtype};
chan surplus = [2] of {mtype};
mtype command;
bool wait_sent, cancel_sent, outcome_sent, close_sent, pushed_back[5];
bool cancelled, held, stored, closed;

#ifdef CLOSE_AT_ONCE
#define MAY_CLOSE outcome_sent
#else
#define MAY_CLOSE stored
#endif
#ifdef RUN_AFTER_CLOSE
#define MAY_RUN true
#else
#define MAY_RUN !closed
#endif

inline send(c) {
  if
  :: c == WAIT -> surplus ! c
  :: c != WAIT || len(surplus) == 0 -> next ! c
  fi
}
inline run_command() {
  if
  :: command == WAIT -> held = MAY_RUN && !cancelled
  :: command == CANCEL -> cancelled = true
  :: command == OUTCOME -> stored = MAY_RUN
  :: command == CLOSING -> closed = true; held = false
  fi;
  command = 0
}

active proctype closing() {
  do
  /* the client */
  :: atomic { !close_sent && !wait_sent -> wait_sent = true; send(WAIT) }
  :: atomic { !close_sent && wait_sent && !cancel_sent -> cancel_sent = true; send(CANCEL) }
  :: atomic { !close_sent && !outcome_sent -> outcome_sent = true; send(OUTCOME) }
  :: atomic { !close_sent && MAY_CLOSE -> close_sent = true; send(CLOSING) }
  :: atomic { pushed_back[WAIT] -> pushed_back[WAIT] = false; send(WAIT) }
  :: atomic { pushed_back[CANCEL] -> pushed_back[CANCEL] = false; send(CANCEL) }
  :: atomic { pushed_back[CLOSING] -> pushed_back[CLOSING] = false; send(CLOSING) }
  :: atomic { pushed_back[OUTCOME] -> pushed_back[OUTCOME] = false; send(OUTCOME) }
  /* the member */
  :: atomic { nempty(next) -> next ? command; run_command() }
  :: atomic { nempty(next) -> next ? command; pushed_back[command] = true; command = 0 }
  :: atomic { empty(next) && nempty(surplus) -> surplus ? command; run_command() }
  :: atomic { nempty(surplus) -> surplus ? command; pushed_back[command] = true; command = 0 }
  :: closed -> assert(stored && !held)
  od
}

#elif !defined(KEY)
#ifndef CALLS
#define CALLS 2
#endif
#define i _pid
#define ACQ (4*i)
#define CAN (4*i+1)
#define REL (4*i+2)
#define DOWN (4*i+3)
#define BIT(c) (1 << (c))
#define HAS(set, c) ((set & BIT(c)) != 0)
#define ADD(set, c) set = set | BIT(c)
#define DEL(set, c) set = set & ~BIT(c)
#define QUEUED 8
#define CANCELLED 9   /* replies 1 to 7 are tokens */
short sent, heard, finished, held_back, gave_up, settled, open;   /* client */
short in_doubt;
byte guard[CALLS], token_of[CALLS], guards;
short ran, forgotten;                                              /* store */
byte kept[CALLS], first_reply[CALLS], cancel_reply[CALLS], token, holds, held_by;
bool rival, shared;
chan queue = [CALLS] of {byte};
chan events = [CALLS] of {byte, byte};
byte t;
hidden byte j;

#ifdef WINDOW
byte last, number[8], others = WINDOW - 1;
#define FITS(c, n) (!HAS(sent, c) || HAS(finished, c) || last - number[c] + 1 < n)
#define BELOW(n) (FITS(0, n) && FITS(1, n) && FITS(2, n) && FITS(4, n) && FITS(5, n) && FITS(6, n))
#define SEND(c) assert(BELOW(WINDOW)); ADD(sent, c); last++; number[c] = last
#else
#define BELOW(n) true
#define SEND(c) ADD(sent, c)
#endif
#define ROOM BELOW(WINDOW - 1)
#ifdef NO_LAST_PLACE
#define LAST_PLACE(c) false
#else   /* the request c was given up, and is the oldest command */
#define LAST_PLACE(c) (HAS(in_doubt, c) && !HAS(finished, c) && BELOW(last - number[c] + 2))
#endif
#ifdef UNORDERED
#define ORDERED true
#else
#define ORDERED ((sent & ~heard & (BIT(3) | BIT(7) | BIT(11))) == 0)
#endif

inline grant(to) { token++; holds = 1; held_by = to }
inline next() { if :: nempty(queue) -> queue ? j; grant(j); events ! j, token :: empty(queue) fi }
inline release(which) {
  if :: holds > 0 && token == which -> holds--; if :: holds == 0 -> shared = false; next() :: else fi :: else fi
}
inline own(which) { guard[i] = which; token_of[i] = which; guards++ }
inline answer(which) { own(which); DEL(open, i); ADD(finished, ACQ) }
inline late(which) {
  if
  :: !HAS(settled, i) -> ADD(settled, i); token_of[i] = which; ADD(held_back, REL)
  :: !HAS(settled, i) -> ADD(settled, i); own(which)
#ifdef RELEASE_TWICE
  :: HAS(settled, i) -> release(which)
#endif
#ifdef TAKE_RELEASED
  :: HAS(settled, i) && !guard[i] -> own(which)
#endif
  :: HAS(settled, i)
  fi
}
#define NEW(c) (HAS(sent, c) && !HAS(ran, c) && !HAS(forgotten, c))
#define ANSWERED(c) (HAS(ran, c) && !HAS(heard, c))
#define HEAR(c) ADD(heard, c); ADD(finished, c)

active [CALLS] proctype call() {
  do
  /* the caller */
  :: d_step { !HAS(sent, ACQ) && (i == 0 || HAS(sent, ACQ - 4)) && BELOW(WINDOW / 2) && ORDERED -> SEND(ACQ); ADD(open, i) }
  :: d_step { HAS(open, i) && !HAS(gave_up, i) -> ADD(gave_up, i); ADD(held_back, CAN) }
  :: d_step { guard[i] -> guard[i] = 0; guards--; ADD(held_back, REL) }
#ifdef DOWNGRADE
  :: d_step { guard[i] && !HAS(sent, DOWN) && ORDERED -> SEND(DOWN) }
  :: d_step { NEW(DOWN) -> ADD(ran, DOWN); shared = shared || (holds == 1 && token == token_of[i]) }
  :: d_step { ANSWERED(DOWN) -> HEAR(DOWN) }
#endif
  /* the client */
#ifdef DOUBT
  :: d_step { HAS(open, i) && !HAS(heard, ACQ) -> ADD(heard, ACQ); ADD(in_doubt, ACQ);
       if :: !HAS(gave_up, i) -> ADD(gave_up, i); ADD(held_back, CAN) :: else fi; skip }
#endif
  :: d_step { HAS(held_back, CAN) && (ROOM || LAST_PLACE(ACQ)) -> DEL(held_back, CAN); SEND(CAN) }
  :: d_step { HAS(held_back, REL) && ROOM && ORDERED -> DEL(held_back, REL); SEND(REL) }
  :: atomic { ANSWERED(ACQ) -> ADD(heard, ACQ);
       if
       :: HAS(open, i) && !HAS(gave_up, i) ->
          assert(first_reply[i] != CANCELLED);
          if :: first_reply[i] == QUEUED -> ADD(finished, ACQ) :: else -> answer(first_reply[i]) fi
       :: else ->
#if defined(EARLY_ACK)
          ADD(finished, ACQ)
#elif !defined(LATE_ACK)
          ADD(finished, ACQ);
          if
          :: HAS(open, i) && first_reply[i] < QUEUED -> late(first_reply[i])
          :: else
          fi
#endif
       fi }
  :: atomic { ANSWERED(CAN) -> HEAR(CAN); DEL(open, i); ADD(finished, ACQ);
       if :: cancel_reply[i] < QUEUED -> late(cancel_reply[i]) :: else fi; cancel_reply[i] = 0 }
  :: d_step { ANSWERED(REL) -> HEAR(REL) }
  :: atomic { events ? [eval(i), _] -> events ? _, t;
       if :: !HAS(open, i) :: HAS(open, i) && HAS(gave_up, i) -> late(t) :: else -> answer(t) fi; t = 0 }
  /* the store; a copy of a command that ran or was acknowledged changes nothing */
  :: d_step { HAS(finished, ACQ) && !HAS(forgotten, ACQ) -> ADD(forgotten, ACQ); ADD(heard, ACQ); kept[i] = 0; first_reply[i] = 0 }
  :: d_step { NEW(ACQ) -> ADD(ran, ACQ);
       if
       :: holds > 0 && !shared -> holds++; kept[i] = token
       :: holds == 0 && !rival -> grant(i); kept[i] = token
       :: else -> queue ! i; kept[i] = QUEUED   /* behind the owner's own share, the code refuses instead */
       fi; first_reply[i] = kept[i] }
  :: d_step { NEW(CAN) -> ADD(ran, CAN); cancel_reply[i] = CANCELLED;
       if
       :: NEW(ACQ) ->
#ifndef NO_TOMBSTONE
          ADD(ran, ACQ); kept[i] = CANCELLED; first_reply[i] = CANCELLED
#endif
       :: kept[i] > 0 && kept[i] < QUEUED -> cancel_reply[i] = kept[i]
       :: queue ?? [eval(i)] -> queue ?? eval(i)
#ifdef CANCEL_ENDS
       :: holds > 0 && held_by == i -> release(token)
#endif
       :: holds > 0 && held_by == i -> cancel_reply[i] = token
       :: true
       fi; skip }
  :: d_step { NEW(REL) -> ADD(ran, REL); release(token_of[i]); skip }
  :: guard[i] && !(holds > 0 && token == guard[i] && (!shared || HAS(sent, DOWN))) -> assert(guard[i] == 0)
  od
}

active proctype others_and_rest() {
  do
  :: d_step { holds == 0 && !rival -> rival = true }
  :: d_step { rival -> rival = false; next(); skip }
#ifdef WINDOW
  :: d_step { others > 0 && ROOM -> others--; last++ }
#endif
  :: d_step { sent == heard && len(events) == 0 && held_back == 0 -> assert(holds == guards) }
  :: d_step { sent == heard && !ROOM && !LAST_PLACE(0) && !LAST_PLACE(4) -> assert(held_back == 0) }
  od
}

#else
/* The session calls Forget, stops waiting, and then executes the key. A rival stores and forgets outcomes.
   Checked: the Forget never deletes the session's outcome, and each attempt has a caller. */
mtype = {ABSENT, ATTEMPTED, OWN_OUTCOME, OTHER_OUTCOME, STARTED, DONE};
mtype key = ABSENT, reply, answer;
bool forget_ran, forget_heard, begin_sent, begin_ran;
#ifdef UNORDERED
#define ORDERED true
#else
#define ORDERED forget_heard
#endif

active proctype one_key() {
  do
  /* the client */
  :: forget_ran -> forget_heard = true
  :: ORDERED -> begin_sent = true
  :: reply && !answer -> answer = reply
  /* the store */
  :: !forget_ran -> forget_ran = true; assert(key != OWN_OUTCOME); key = (key == ATTEMPTED -> key : ABSENT)
  :: begin_sent && !begin_ran && key == ABSENT -> key = ATTEMPTED; reply = STARTED; begin_ran = true
  :: begin_sent && !begin_ran && key == OTHER_OUTCOME -> reply = DONE;
#ifndef RUN_AGAIN
     begin_ran = true
#endif
  :: answer == STARTED && key == ATTEMPTED -> key = OWN_OUTCOME
  /* the rival */
  :: key == ABSENT -> key = OTHER_OUTCOME
  :: key != ATTEMPTED -> key = ABSENT
  :: answer == DONE -> assert(key != ATTEMPTED)
  od
}
#endif
