/* Two candidates share a Lease (src/backends/k8s/README.md, rules 1, 3, 5, 6, 8 and 11).
 * Checked: at most one of them is a valid holder.
 *
 * A copy of a write can arrive at any time, also after another copy has failed. Answers are late or
 * lost. The record can vanish. Time is an order: a TTL that began earlier ends earlier.
 *
 * Assumed: no version or record occurs twice, and a record vanishes only while the rival counts its
 * holder as alive. Reads are answered at once. Each candidate has one hold. A candidate can tell a
 * release from a record that has vanished, by the marks that the page lists.
 *
 * holds:
 * fails: ANY_VERSION
 * fails: SIGHTING_OUTLIVES_RENEWAL
 * fails: OLD_WRITE_RENEWS
 * fails: OLD_WRITE_GRANTS
 * fails: READ_ACKNOWLEDGES
 * fails: VANISHED_IS_FREE
 * holds slowly: WRITES=4
 */
#ifndef WRITES
#define WRITES 3
#endif
#define ME c[_pid]
#define RIVAL c[1 - _pid]
#define OWN (_pid + 1)
#define WAITS 0
#define CLAIMS 1
#define GRANTED 2
#define LEAVES 3
#define VALID(i) (c[i].state == GRANTED && c[i].renewed > c[i].run_out)
byte version, holder, sent;  /* the holder 0 is nobody */
bool vanished;

/* A session's opening is its renewal 1. A write is sent `after` the last renewal that has begun. */
typedef Write { byte by, base, after, names, made }
typedef Candidate {
  byte state, seen, seen_holder;
  byte begun = 1, renewed = 1, run_out;  /* the last renewal that began, succeeded, is a TTL old */
  byte written;                          /* the highest `after` that was acknowledged */
  byte outwaits                          /* the rival's `begun` at the sighting; 0 a TTL later */
}
Write w[WRITES];
Candidate c[2];

/* A macro that is not defined leaves its rule as it is. */
#ifndef ANY_VERSION
#define ANY_VERSION 0
#endif
#ifndef SIGHTING_OUTLIVES_RENEWAL
#define SIGHTING_OUTLIVES_RENEWAL 0
#endif
#ifndef OLD_WRITE_RENEWS
#define OLD_WRITE_RENEWS 0
#endif
#ifndef OLD_WRITE_GRANTS
#define OLD_WRITE_GRANTS 0
#endif
#ifndef VANISHED_IS_FREE
#define VANISHED_IS_FREE 0
#endif

inline See(v, h) {
  if
  :: h == 3 - OWN && !(SIGHTING_OUTLIVES_RENEWAL && h == ME.seen_holder) -> ME.outwaits = RIVAL.begun  /* rule 3 */
  :: h == 0 -> ME.outwaits = (vanished && ME.outwaits && !VANISHED_IS_FREE -> RIVAL.begun : 0)         /* rule 11 */
  :: else
  fi;
  if :: h != OWN && ME.state != WAITS -> ME.state = LEAVES :: else fi;
  ME.seen = v; ME.seen_holder = h
}

inline Send(h) { w[sent].by = OWN; w[sent].base = ME.seen; w[sent].after = ME.begun; w[sent].names = h; sent++ }

active [2] proctype Client() {
  byte i;
  do
  :: d_step { ME.seen != version -> See(version, holder) }
  :: d_step { ME.outwaits && ME.seen == version -> RIVAL.run_out = ME.outwaits; ME.outwaits = 0 }
  /* The candidates are alike, so the first one begins. */
  :: d_step { sent < WRITES && sent >= _pid && ME.state == WAITS && !ME.outwaits -> ME.state = CLAIMS; Send(OWN) }
  :: d_step { sent < WRITES && ME.state != WAITS && ME.state != LEAVES -> Send(OWN) }
  /* Rule 8: a claim that has landed is released, whether it was granted or not. */
  :: d_step { sent < WRITES && ME.seen_holder == OWN -> ME.state = LEAVES; Send(0) }
#ifdef READ_ACKNOWLEDGES
  :: d_step { holder == OWN -> ME.written = ME.begun }
#endif
  :: d_step { ME.begun == 1 -> ME.begun++ }
  :: d_step { ME.state != GRANTED || ME.written == ME.begun || OLD_WRITE_RENEWS -> ME.renewed = ME.begun }  /* rule 5 */
  :: d_step { ME.state == CLAIMS && ME.seen_holder == OWN && ME.written &&
       (ME.written >= ME.renewed || OLD_WRITE_GRANTS) -> ME.state = GRANTED }  /* rule 6 */
  :: d_step { !vanished && holder == 3 - OWN && ME.outwaits -> vanished = true; holder = 0; version++ }
  :: atomic { select(i : 0 .. WRITES - 1);
       if
       :: w[i].by == OWN && (w[i].base == version || ANY_VERSION && !w[i].made) ->  /* rule 1 */
            version++; holder = w[i].names; w[i].made = version
       :: w[i].by == OWN && w[i].made ->
            if :: w[i].made > ME.seen -> See(w[i].made, w[i].names) :: else fi;
            if :: w[i].after > ME.written -> ME.written = w[i].after :: else fi
       :: else
       fi; i = 0 }
  :: assert(!(VALID(0) && VALID(1)))
  od
}
