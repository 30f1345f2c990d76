// The history as a time line.
import {el} from './dom.js';
import {HistoryReader, hasSuccessor} from './history_reader.js';
import {PAGE_ROWS, below, cells, count, empty, groupLink, head, link, marked, muted, note, pager, short, whole,
  withDifferences} from './parts.js';
import {currentPlace} from './place.js';
import {ago, clock, dateAndClock, day, duration, fraction, zone} from './time.js';

const WARNINGS = ['stalled', 'recovered', 'closed'];

function eventOf({subject, event, loss}) {
  const words = event.replaceAll('_', ' ');
  if (loss) return marked('bad', subject === 'session' ? `Session ${words}` : `Lost: ${words}`);
  const tone = event === 'granted' ? 'good' : WARNINGS.includes(event) ? 'warn' : 'plain';
  return marked(tone, words[0].toUpperCase() + words.slice(1));
}

export function nameOf({subject, name}) {
  if (name === '') return subject !== 'session' && muted(subject);
  const view = subject === 'lock' || subject === 'election' ? subject : 'history';
  return [subject !== 'lock' && muted(`${subject} `), link({view, name, prefix: currentPlace().prefix}, short(name)),
    subject === 'lock' && groupLink(name) && below(groupLink(name))];
}

function holderOf({label, session, token}) {
  return session !== 0 && [short(label), el('div.below.token', token ? `token ${token}` : `session ${session}`)];
}

function successorOf(loss, reader) {
  const grant = reader.successorOf(loss);
  if (!grant) return muted(grant === null ? 'none recorded so far' : 'searching…');
  const gap = grant.time_unix_ms - loss.time_unix_ms;
  const when = gap <= 0 ? 'at once' : `${duration(gap)} later, at ${clock(grant.time_unix_ms)}`;
  return [el('strong', short(grant.label)), below(when)];
}

// `at` is the time that the viewer went to, if any.
export function timeLine(reader, at) {
  const columns = [
    ['Time', 'time', ({time_unix_ms: time, loss}) => [clock(time), muted(fraction(time)), loss && below(ago(time))]],
    ['Event', 'event', eventOf],
    ['Name', 'name', nameOf],
    ['Holder', 'holder', holderOf],
    ['Reason', 'why', ({reason, held_ms: held}) =>
        [reason && whole(reason),
          held > 0 && below(`held for ${duration(held)}, not counting time without a leader`)]],
    ['Next holder', 'holder', (record) => successorOf(record, reader)],
  ];
  const across = (kind, key, ...content) =>
      el(`tr.${kind}`, {'data-key': key}, el('td', {colspan: columns.length}, content));
  let lastDay;
  const dayRow = (time) => {
    const [before, now] = [lastDay, `${day(time)} · ${zone(time)}`];
    lastDay = now;
    return now !== before && across('day', now, now);
  };
  const cellsOf = (record) => {
    if (hasSuccessor(record)) return cells(columns, record);
    const fewer = cells(columns.slice(0, -1), record);
    fewer.at(-1).colSpan = 2;
    return fewer;
  };
  // The loss of a name already says that its session has ended.
  const losers = new Set([...reader.newer, ...reader.older].filter(({loss, name}) => loss && name)
      .map(({session, event}) => `${session} ${event}`));
  const isRepeat = ({subject, session, event}) => subject === 'session' && losers.has(`${session} ${event}`);
  const recordRows = (records) => records.filter((record) => !isRepeat(record)).map((record) => [
    dayRow(record.time_unix_ms),
    el(record.loss && record.name ? 'tr.loss' : 'tr', {'data-key': record.number}, cellsOf(record)),
  ]);
  return withDifferences(el('table.timeline', head(columns), el('tbody',
      recordRows(reader.newer),
      at && [dayRow(at), across('asked', 'asked', `${clock(at)}, the time that you asked for`)],
      recordRows(reader.older))));
}

// Says what the history lacks, so that nobody takes a missing record for a missing event. `ofGroup`: the view has
// only the locks of a work group, whose grants are always recorded.
export function gaps({dropped, dropped_ordinary: ordinary, prefixes, bytes_max: bytes}, ofGroup) {
  if (bytes === 0) return note(marked('warn', 'The history is switched off.'));
  const lost = ({records, through_unix_ms: time}, what) => records > 0 &&
    note(marked('warn', `Dropped to save space: ${count(records)} ${what}, up to ${dateAndClock(time)}.`));
  return [lost(dropped, 'records of losses and changes'), lost(ordinary, 'ordinary records'),
    !ofGroup && !prefixes.includes('') &&
        note('Each loss is recorded, with the next grant. Ordinary grants and releases of locks are recorded only for ',
        'work groups', prefixes.map((prefix) => [', ', short(prefix)]),
        prefixes.length === 0 ? [': ', el('code', 'tenure history --record=PREFIX'), ' adds others.'] : '.')];
}

export function historyView(place) {
  const {q, prefix, name, losses} = place;
  const [at, before, after] = [Math.max(Date.parse(place.at), 2), Number(place.before), Number(place.after)];
  const filter = {name, prefix, contains: q, only_losses: losses && 1};
  const reader = new HistoryReader(filter, {at, before, after}, PAGE_ROWS);
  const newest = {view: 'history', q, prefix, name, losses};
  return {
    title: name ? ['History of ', short(name)] : 'History',
    filters: ['q', 'at', 'losses', prefix && !name && 'prefix'],
    asksForPrefix: !name,
    async load(isWanted) {
      await reader.load(isWanted);
      const newer = reader.nextNewer ?? (before && before - 1);
      const older = reader.nextOlder ?? after + 1;
      const steps = pager([['Newest', !reader.isPresent && newest], ['Newer', newer && {...newest, after: newer}],
        ['Older', older && {...newest, before: older}]]);
      const found = reader.newer.length + reader.older.length > 0;
      const nothing = newer || older ? 'No record matches in this part of the history. Go on with Newer or Older.' :
        'No record matches.';
      return [steps, found ? timeLine(reader, at) : empty(nothing), found && steps?.cloneNode(true), gaps(reader.page)];
    },
  };
}
