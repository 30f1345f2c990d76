/* Operators recover two members at once (docs/internals/raft.md, Recovery and restore).
 * Checked: at most one of them begins a cluster.
 *
 * Each version of the log names any of the two members. A late append of the old leader can arrive
 * at any time. Answers are late or lost, and a recovery can be given up and repeated.
 *
 * Assumed: both members run and reach each other, and --lost names neither.
 *
 * holds:
 * fails: OUTSIDER_NOT_AWAITED
 * fails: OUTSIDER_MAY_RECOVER
 * fails: OUTSIDER_MAY_HAVE_BEGUN
 * fails: OLD_ANSWER_COUNTS
 * fails: YIELDS_BUT_GOES_ON
 */
#define OTHER (1 - _pid)
#define LOG_HAS_OTHER ((names[logs[_pid]] >> OTHER) & 1)
#define IDLE 0
#define ASKS_WHO_RUNS 1
#define ASKS_TO_AGREE 2
#define BEGUN 3
byte names[2];
byte logs[2], phase[2];
bool chosen;

/* By the member that asks. An answer says how things were when it was sent. */
bool must_agree[2], answered[2], says_recovers[2], says_begun[2];
byte says_log[2];
bool asked_to_agree[2];  /* that question can arrive at any later time */
byte asked_log[2];

inline NewQuestion(next) {
  phase[_pid] = next;
#ifndef OLD_ANSWER_COUNTS
  answered[_pid] = false; says_recovers[_pid] = false; says_begun[_pid] = false; says_log[_pid] = 0
#endif
}

#define RECOVERS (phase[_pid] == ASKS_WHO_RUNS || phase[_pid] == ASKS_TO_AGREE)
#define YIELDS (RECOVERS && (asked_log[OTHER] > logs[_pid] || asked_log[OTHER] == logs[_pid] && OTHER < _pid))
#define HOLDS_MORE (says_log[_pid] > logs[_pid])
#define AGREED (answered[_pid] && !HOLDS_MORE && !says_recovers[_pid] && !says_begun[_pid])
#if defined(OUTSIDER_NOT_AWAITED)
#define OUTSIDER_ALLOWS (!answered[_pid] || AGREED)
#elif defined(OUTSIDER_MAY_RECOVER)
#define OUTSIDER_ALLOWS (answered[_pid] && !HOLDS_MORE && !says_begun[_pid])
#elif defined(OUTSIDER_MAY_HAVE_BEGUN)
#define OUTSIDER_ALLOWS (answered[_pid] && !HOLDS_MORE && !says_recovers[_pid])
#else
#define OUTSIDER_ALLOWS AGREED
#endif

active [2] proctype Member() {
  chosen;
  do
  :: d_step { phase[_pid] != BEGUN -> NewQuestion(ASKS_WHO_RUNS) }
  :: d_step { RECOVERS -> NewQuestion(IDLE) }
  :: d_step { phase[_pid] != BEGUN && logs[_pid] == 0 -> logs[_pid] = 1;
       if :: phase[_pid] == ASKS_TO_AGREE -> NewQuestion(ASKS_WHO_RUNS) :: else fi }
  :: d_step { phase[_pid] == ASKS_WHO_RUNS && (LOG_HAS_OTHER -> answered[_pid] : OUTSIDER_ALLOWS) ->
       must_agree[_pid] = LOG_HAS_OTHER; NewQuestion(ASKS_TO_AGREE);
       if :: LOG_HAS_OTHER -> asked_to_agree[_pid] = true; asked_log[_pid] = logs[_pid] :: else fi }
  :: d_step { phase[_pid] == ASKS_TO_AGREE && (!must_agree[_pid] || AGREED) ->
       phase[_pid] = BEGUN; assert(phase[OTHER] != BEGUN) }
  :: d_step { asked_to_agree[OTHER] && YIELDS ->
#ifdef YIELDS_BUT_GOES_ON
       says_recovers[OTHER] = false
#else
       NewQuestion(IDLE)
#endif
     }
  :: d_step { answered[OTHER] = true; says_log[OTHER] = logs[_pid];
       says_recovers[OTHER] = RECOVERS; says_begun[OTHER] = (phase[_pid] == BEGUN) }
  od
}

active proctype History() {
  byte both;
  atomic { select(both : 0 .. 15); names[0] = both & 3; names[1] = both >> 2; chosen = true }
}
