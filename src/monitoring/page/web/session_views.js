// The views of sessions. Each function takes a place, and returns a view (see app.js).
import {read} from './api.js';
import {el} from './dom.js';
import {nameOf} from './history_view.js';
import {count, empty, groupLink, groupOf, isBookkeeping, link, marked, muted, sessionLink, short, table, whole}
  from './parts.js';
import {NEEDS_ALL_NAMES, listView, seconds, unlessZero} from './state_views.js';
import {duration} from './time.js';

// The locks that make a session a member of its work group: size, memos and members.
const LOCKS_OF_MEMBER = 3;

const historyLink = (label, ...content) => link({view: 'history', q: label}, content);

function holdsOf({locks, held}) {
  const isInternal = ({subject, name}) => subject === 'lock' && isBookkeeping(name);
  const internal = held.find(isInternal);
  const shown = held.filter((each) => !isInternal(each))
      .sort((a, b) => a.name.localeCompare(b.name, 'en', {numeric: true}));
  const more = locks - shown.length - (internal ? LOCKS_OF_MEMBER : 0);
  const isPartition = ({name}) => internal && groupOf(name) === groupOf(internal.name);
  const partitionLink = ({name}) => link({view: 'lock', name}, `partition ${name.split(':').at(-1)}`);
  return [internal && el('div', muted('member of '), groupLink(internal.name)),
    shown.map((each) => el('div', isPartition(each) ? partitionLink(each) : nameOf(each))),
    more > 0 && muted(held.length > 0 && 'and ', count(more), held.length > 0 && ' more')];
}

const COLUMNS = [
  ['Client', 'title', ({label}) => historyLink(label, short(label || '(no label)'))],
  ['Session', 'id', sessionLink],
  ['Holds', 'text', holdsOf],
  ['Waits for', 'number', ({waits}) => unlessZero(waits)],
  ['TTL', 'number', ({ttl_ms: ttl}) => duration(ttl)],
  // A healthy client renews long before a third is left.
  ['Lease left', 'number', ({ttl_ms: ttl, expires_in_ms: left}) =>
    left < ttl / 3 ? marked('warn', seconds(left)) : seconds(left)],
];

export const sessions = (place) => listView(place, {
  title: 'Sessions',
  advice: NEEDS_ALL_NAMES,
  nothing: 'No session is open.',
  cursorOf: (row) => ({after: row.session}),
  columns: COLUMNS,
});

export function session({id = ''}) {
  let label;
  return {
    title: [muted('session '), whole(id)],
    tab: 'sessions',
    advice: NEEDS_ALL_NAMES,
    async load() {
      const {rows} = await read('sessions', {after: id - 1, limit: 1});
      if (rows[0]?.session === Number(id)) {
        label = rows[0].label;
        return table(COLUMNS, rows, () => id);
      }
      return empty('This session has ended. ',
          historyLink(label, label ? ['Search the history of ', short(label)] : 'Open the history'));
    },
  };
}
