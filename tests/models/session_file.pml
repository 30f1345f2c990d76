/* The session file (src/open/takeover/README.md).
 * Checked: when a close ends a recorded session, no guard of that session is valid, and the session
 * has asked for no lock_delay.
 *
 * Three processes start in turn, and each can pause or crash after any step. Processes 1 and 2 open
 * one session each. File 1 can begin as a copy of file 0 from any time. A file's number stands for
 * its boot id, device and inode. A close can arrive at any later time. The wait for voters in memory
 * is not part of this model.
 *
 * The processes see each other's pids only with SEES_PIDS. With CLOSES_DESCRIPTOR, a program can
 * close Tenure's descriptor. With SAME_IDS, both sessions have one id, as in two clusters.
 *
 * holds:
 * holds: SAME_IDS CLOSES_DESCRIPTOR SEES_PIDS
 * fails: NO_LOCK
 * fails: CLOSES_DESCRIPTOR
 * fails: CHILD_UNLOCKS
 * fails: ANY_PLACE
 * fails: HEADER_FIRST
 * fails: NO_KEY SAME_IDS
 * fails: DELAY_UNERASED
 * fails: ERASURE_OVERTAKES
 */
#define ME (_pid + 1)
#define BIT(process) (1 << (process))
typedef File { byte locked_by, place, writer, records };
File files[2];
byte started;
byte running, valid, delayed, closes;  /* sets of processes, or of their sessions */
#define OWN files[file]

#ifdef NO_LOCK
#define GETS_LOCK true
#else
#define GETS_LOCK (OWN.locked_by == 0)
#endif
#ifdef ANY_PLACE
#define SAME_PLACE true
#else
#define SAME_PLACE (OWN.place == file)
#endif
#ifdef SEES_PIDS
#define WRITER_RUNS (running & BIT(OWN.writer))
#else
#define WRITER_RUNS false
#endif
#ifdef ERASURE_OVERTAKES
#define MAY_ERASE true
#else
#define MAY_ERASE (!queued)
#endif
#ifdef DELAY_UNERASED
#define MAY_DELAY true
#else
#define MAY_DELAY erased
#endif
#if defined(NO_KEY) && defined(SAME_IDS)
#define ENDED (BIT(1) | BIT(2))
#else
#define ENDED closes
#endif

inline Unlock() { OWN.locked_by = (OWN.locked_by == ME -> 0 : OWN.locked_by) }

mtype = { locked, half_written, ready, in_session };
#ifdef HEADER_FIRST
#define HEADER_AT locked
#else
#define HEADER_AT half_written
#endif

active [3] proctype Replica() {
  mtype phase;
  bit file;
  bool has_descriptor, inherits, queued, erased;
  atomic {
    started == _pid;
    if :: file = 0 :: file = 1 fi;
    GETS_LOCK -> OWN.locked_by = ME;
    inherits = SAME_PLACE && !WRITER_RUNS;
    has_descriptor = true;
    running = running | BIT(ME);
    started++;
    phase = locked
  };
  do
  :: d_step { phase == locked || phase == half_written ->
       if
       :: phase == HEADER_AT -> OWN.place = file; OWN.writer = ME
       :: else -> OWN.records = (inherits -> OWN.records : 0)
       fi;
       phase = (phase == locked -> half_written : ready) }
  :: d_step { phase == ready -> closes = closes | OWN.records }
  /* The opening need not wait for its record, and any write can hang for ever. */
  :: d_step { phase == ready && ME < 3 -> phase = in_session; queued = true; valid = valid | BIT(ME) }
  :: d_step { has_descriptor && queued -> queued = false; OWN.records = OWN.records | BIT(ME) }
  :: d_step { has_descriptor && phase == in_session && MAY_ERASE ->
       OWN.records = OWN.records & ~BIT(ME); erased = true }
  :: d_step { phase == in_session && MAY_DELAY -> delayed = delayed | BIT(ME) }
#ifdef CLOSES_DESCRIPTOR
  :: d_step { phase == in_session -> has_descriptor = false; Unlock() }
#endif
#ifdef CHILD_UNLOCKS
  /* A child of fork shares the lock. Its close changes nothing, but LOCK_UN would. */
  :: Unlock()
#endif
  /* The process crashes, or shuts down. */
  :: atomic { valid = valid & ~BIT(ME); running = running & ~BIT(ME); Unlock(); break }
  od
}

active proctype Copy() {
  d_step { files[1].locked_by == 0 && files[1].writer == 0 ->
    files[1].place = files[0].place;
    files[1].writer = files[0].writer;
    files[1].records = files[0].records }
}

active proctype Cluster() {
  do :: d_step { closes != 0 -> assert((ENDED & (valid | delayed)) == 0) } od
}
