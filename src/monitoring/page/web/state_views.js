// The views of the present state. Each function takes a place, and returns a view (see app.js).
import {read} from './api.js';
import {el} from './dom.js';
import {HistoryReader} from './history_reader.js';
import {gaps, timeLine} from './history_view.js';
import {GROUP_PREFIX, PAGE_ROWS, below, count, empty, facts, failure, groupLink, groupOf, link, marked, muted, note,
  pager, section, sessionLink, short, size, table, whole} from './parts.js';
import {urlOf} from './place.js';
import {ago, duration} from './time.js';

const LATEST_LOSSES = 5;
const RECORDS_OF_NAME = 20;
const READS_PER_PAGE = 20;
const COUNTED_LOCKS_MAX = 500;
export const NEEDS_ALL_NAMES = 'This list has the clients of all names, so it needs a rule with the prefix *.';

export const unlessZero = (number) => number > 0 && count(number);
export const seconds = (ms) => ms < 1000 ? '<\u00a01\u00a0s' : duration(ms);
const client = ({label, owner}) => [short(label), owner && below('owner ', short(owner))];

// ---- Overview

// Shows `used` as a part of `all`. From 80 % on, a member warns.
function share(used, all) {
  const percent = `${all > 0 ? Math.floor(100 * used / all) : 100}\u00a0%`;
  return used >= all ? marked('bad', percent) : used >= 0.8 * all ? marked('warn', percent) : percent;
}

function storageOf({medium, disk_bytes: all, disk_free_bytes: free, key_room_bytes: room}, {limits}) {
  if (all === 0) return medium || muted('unknown');
  const keys = limits.find(({name}) => name === 'key_memory_bytes')?.used ?? 0;
  return [`disk, ${size(free)} of ${size(all)} free`, below('keys take ', share(keys, room), ' of their room')];
}

function limitsOf({limits}) {
  const amount = (name, number) => name.endsWith('_bytes') ? size(number) : count(number);
  const counted = limits.filter(({used}) => used !== null);
  return counted.length > 0 && section('Limits', table([
    ['Limit', 'title', ({name}) => [name, name === 'locks' && below('with elections, and the locks of work groups')]],
    ['In use', 'number', ({name, used}) => amount(name, used)],
    ['At most', 'number', ({name, limit}) => limit === null ? muted('none') : amount(name, limit)],
    ['Share', 'number', ({used, limit}) => limit !== null && share(used, limit)],
  ], counted, ({name}) => name));
}

function membersOf(status) {
  const leads = status.leader === status.answered_by;
  const isSelf = ({name}) => name === status.answered_by;
  // A follower knows the voters, and which of them leads.
  const roleOf = ({role}) => role !== 'unknown' ? role : status.leader ? 'follower' : unknown();
  const isCounted = (member) => isSelf(member) || (leads && (member.reachable || member.applied > 0));
  const unknown = () => muted('unknown');
  const lag = (behind) => behind > 0 ? `${count(behind)} ${behind === 1 ? 'entry' : 'entries'}` : 'none';
  return [table([
    ['Member', 'title', (member) => [el('strong', member.name), isSelf(member) && muted(' serves this page')]],
    ['Role', 'text', roleOf],
    ['Reachable', 'text', (member) => member.reachable ? marked('good', 'yes') : marked('bad', 'no')],
    ['Address', 'text', (member) => whole(member.address)],
    ...status.voters_wanted ? [['Place', 'text', (member) => member.place || unknown()]] : [],
    ['Storage', 'text', (member) => storageOf(member.storage, status)],
    ['Applied', 'number', (member) => isCounted(member) ? count(member.applied) : unknown()],
    ['Lag', 'number', (member) => isCounted(member) ? lag(status.commit - member.applied) : unknown()],
  ], status.members, (member) => member.name),
  leads ? note(status.may_stop_one ? 'One member may be stopped.' : 'No member may be stopped now.') :
    note('Only the leader knows the lag of the other members. ',
        status.leader && `Open the page of ${status.leader} to see it.`)];
}

// Returns a function that counts the rows of the list of locks. If the list is long or denied, it gives the status's
// count, which has more locks.
function lockCounter() {
  let isDenied = false;
  return async ({locks: all}) => {
    if (all === 0) return count(0);
    try {
      const list = !isDenied && await readLocks({limit: COUNTED_LOCKS_MAX});
      if (list && !list.more) return count(list.rows.length);
    } catch (error) {
      if (!error.denied) throw error;
      isDenied = true;
    }
    return [count(all), below('with those of work groups')];
  };
}

// A prefix from another view narrows the losses only if the viewer's rules need that.
export function overview(place) {
  const readerOf = (prefix) => new HistoryReader({prefix, only_losses: 1}, {}, LATEST_LOSSES);
  let reader = readerOf();
  let prefix, denial;
  const countLocks = lockCounter();
  const losses = async (isWanted) => {
    try {
      if (!denial) await reader.load(isWanted);
    } catch (error) {
      if (error.status === 0) throw error;
      if (!error.denied) return failure(error);
      if (place.prefix && !prefix) {
        [prefix, reader] = [place.prefix, readerOf(place.prefix)];
        return losses(isWanted);
      }
      denial = error;
    }
    if (denial) return failure(denial,
        ['Open the ', link({view: 'history'}, 'history'), ', and enter a prefix that your rules cover.']);
    return [prefix && note('Of names that begin with ', short(prefix), '.'),
      reader.older.length > 0 ? timeLine(reader) :
        [empty(reader.nextOlder ? 'No recent loss.' : 'No loss is recorded.'), gaps(reader.page)],
      note(link({view: 'history', prefix, losses: 1}, 'All losses'))];
  };
  return {
    title: 'Overview',
    async load(isWanted, preview, freshStatus) {
      const status = await freshStatus;
      const isBlank = status.commit === 0;
      const known = (number) => isBlank ? muted('not known yet') : count(number);
      const lockCount = isBlank ? known() : await countLocks(status);
      const present = () => [
        facts([['Leader', status.leader || marked('bad', 'none')], ['Term', count(status.term)],
          ['Committed entries', known(status.commit)], ['Sessions', known(status.sessions)],
          ['Locks', lockCount], ['Version', status.version],
          ['Cluster', status.cluster ? whole(status.cluster) : muted('not known yet')],
          ['Volunteers', status.voters_wanted && count(status.volunteers)],
          ['Began without data', status.data_since_unix_ms && ago(status.data_since_unix_ms)],
          ['Restored', status.restored_unix_ms && ago(status.restored_unix_ms)],
          ['Recovered', status.recovered_unix_ms && ago(status.recovered_unix_ms)]]),
        section('Members', membersOf(status))];
      if (isBlank) return [present(), empty('This member knows nothing yet. It gets the state from a leader.')];
      preview([present(), section('Latest losses', empty('Searching…')), limitsOf(status)]);
      return [present(), section('Latest losses', await losses(isWanted)), limitsOf(status)];
    },
  };
}

// ---- Lists

// A member lists only forwards. So this remembers from which page each page was reached.
const previousPlaces = new Map();

// `cursorOf` gives the parameters that ask for the rows after a row. An answer with `after` names that place itself.
export function listView(place, {title, columns, cursorOf, nothing, readRows, ...rest}) {
  const {view, ...parameters} = place;
  const first = {view, prefix: place.prefix};
  return {
    title,
    ...rest,
    async load() {
      const query = {...parameters, limit: PAGE_ROWS};
      const {rows, more, after} = await (readRows ? readRows(query) : read(view, query));
      const next = more && {...first, ...after ? {after} : cursorOf(rows.at(-1))};
      if (next) previousPlaces.set(urlOf(next), place);
      const isFirst = urlOf(place) === urlOf(first);
      const steps = pager([['First', !isFirst && first], ['Previous', previousPlaces.get(urlOf(place))],
          ['Next', next]]);
      if (rows.length === 0 && more) return [steps, empty('Nothing is in this part of the list. Go on with Next.')];
      if (rows.length === 0) return [steps, empty(isFirst ? nothing : 'Nothing follows here.')];
      return [steps, table(columns, rows, (row) => JSON.stringify(cursorOf(row))), steps?.cloneNode(true)];
    },
  };
}

function stateOf({holder, shares, permits, total, held_back_ms: heldBack, reserved}) {
  if (reserved) return ['reserved by ', short(reserved.label), ` for ${seconds(reserved.left_ms)}`];
  if (total > 0) return `${count(permits)} of ${count(total)} permits taken`;
  if (shares > 0) return `shared by ${count(shares)}`;
  if (holder) return '';
  return heldBack > 0 ? marked('warn', `held back for ${seconds(heldBack)}`) : 'nobody';
}

// Locks and elections differ in their words alone.
const LOCK = {view: 'lock', list: 'Locks', holder: 'Holder', held: 'Held for', queue: 'Waiters', token: 'Token',
  nothing: 'No lock is held, reserved or waited for'};
const ELECTION = {view: 'election', list: 'Elections', holder: 'Leader', held: 'Leads for', queue: 'Candidates',
  token: 'Term', nothing: 'No election has a leader or a candidate'};

// Whether the locks of work groups are under this prefix, although it does not ask for them.
const hidesGroups = (prefix) => GROUP_PREFIX.startsWith(prefix ?? '') && prefix !== GROUP_PREFIX;

// Leaves out the locks of work groups, unless the prefix asks for them.
async function readLocks(query) {
  if (query.prefix?.startsWith(GROUP_PREFIX)) return read('locks', query);
  const rows = [];
  let [after, more] = [query.after, true];
  for (let reads = 0; more && rows.length < query.limit && reads < READS_PER_PAGE; ++reads) {
    const page = await read('locks', {...query, after, limit: query.limit - rows.length});
    rows.push(...page.rows.filter(({name}) => !groupOf(name)));
    const last = page.rows.at(-1)?.name ?? after;
    // A semicolon sorts after the colon, and so after all locks of the group.
    [after, more] = [last && groupOf(last) ? `${GROUP_PREFIX}${groupOf(last)};` : last, page.more];
  }
  return {rows, more, after};
}

const namesView = (words) => (place) => listView(place, {
  title: words.list,
  readRows: words === LOCK && readLocks,
  filters: ['prefix'],
  asksForPrefix: true,
  nothing: [words.nothing, place.prefix && [' under ', short(place.prefix)],
    words === LOCK && hidesGroups(place.prefix) && ', apart from those of work groups', '.'],
  cursorOf: ({name}) => ({after: name}),
  columns: [
    ['Name', 'title', ({name}) => [link({view: words.view, name, prefix: place.prefix}, short(name)),
      words === LOCK && groupLink(name) && below(groupLink(name))]],
    [words.holder, 'text', (row) =>
        [row.holder && short(row.holder.label), row.shares > 1 && ` and ${count(row.shares - 1)} more`,
          stateOf(row) && muted(row.holder && ' · ', stateOf(row))]],
    [words.token, 'id.token', ({holder}) => holder && whole(String(holder.token))],
    [words.held, 'number', ({holder}) => holder && seconds(holder.held_ms)],
    [words.queue, 'number', ({waiting}) => unlessZero(waiting)],
  ],
});
export const locks = namesView(LOCK);
export const elections = namesView(ELECTION);

const nameOfKey = ({scope, key}) => scope ? `${scope}/${key}` : key;

export const operations = (place) => listView(place, {
  title: 'Operations in progress',
  advice: NEEDS_ALL_NAMES,
  nothing: 'No idempotent operation is in progress.',
  cursorOf: ({scope, key}) => ({after_scope: scope, after_key: key}),
  columns: [
    ['Scope and key', 'title', ({lock, ...operation}) => [
      link({view: 'history', name: nameOfKey(operation)}, short(nameOfKey(operation))),
      lock && below('with the lock ', link({view: 'lock', name: lock}, short(lock)))]],
    ['Run by', 'text', ({holder}) => holder ? client(holder) : muted('nobody')],
    ['Attempt', 'number', ({attempts}) => count(attempts)],
    ['Runs for', 'number', ({holder}) => holder && seconds(holder.held_ms)],
    ['Deadline in', 'number', ({holder, ends_in_ms: left}) =>
      holder && (left === null ? muted('none') : left === 0 ? marked('warn', 'overdue') : seconds(left))],
    ['Waiters', 'number', ({waiting}) => unlessZero(waiting)],
  ],
});

export const values = (place) => listView(place, {
  title: 'Shared values',
  filters: ['prefix'],
  asksForPrefix: true,
  nothing: ['No value is stored', place.prefix && [' under ', short(place.prefix)], '.'],
  cursorOf: ({name}) => ({after: name}),
  columns: [
    ['Name', 'title', ({name}) => short(name)],
    ['Written by', 'text', ({label}) => short(label)],
    ['Revision', 'id', ({revision}) => whole(String(revision))],
    ['Size', 'number', (value) => size(value.size)],
  ],
});

// ---- One lock or election

const firstOf = (rows, all) => rows.length < all && note(`These are the first ${count(rows.length)} of ${count(all)}.`);

function holdersOf(object, words) {
  const holders = object.shares > 0 ? object.sharers : [object.holder].filter(Boolean);
  if (holders.length === 0) return empty('Nobody. ', object.held_back_ms > 0 && !object.reserved && stateOf(object));
  return [stateOf(object) && note(stateOf(object)), table([
    ['Client', 'title', (holder) => [client(holder), holder.value && below('value ', whole(holder.value))]],
    ['Session', 'id', sessionLink],
    [words.token, 'id', ({token}) => whole(String(token))],
    object.total > 0 && ['Permits', 'number', ({permits}) => count(permits)],
    [words.held, 'number', ({held_ms: held}) => seconds(held)],
  ].filter(Boolean), holders, ({token}) => token), firstOf(holders, object.shares)];
}

const reservationOf = (reserved) => table([
  ['Reserved by', 'title', ({label, value}) => [client({label}), value && below('value ', whole(value))]],
  ['Token', 'id', ({revision}) => whole(String(revision))],
  ['Time left', 'number', ({left_ms: left}) => seconds(left)],
], [reserved], ({revision}) => revision);

function waitersOf({waiters, waiting}, words) {
  if (waiters.length === 0) return empty('None.');
  return [table([
    ['Client, in the order of the queue', 'title', (waiter) =>
        [client(waiter), waiter.value && below('value ', short(waiter.value))]],
    ['Session', 'id', sessionLink],
    words === ELECTION ? ['Priority', 'id', ({priority}) => count(priority)] :
      ['Wants', 'id', ({shared, permits}) => permits ? `permits: ${count(permits)}` : shared ? 'shared' : 'exclusive'],
    ['Waits for', 'number', ({waited_ms: waited}) => seconds(waited)],
  ], waiters, ({session}) => session), firstOf(waiters, waiting)];
}

const nameView = (words) => ({name = '', prefix}) => {
  const reader = new HistoryReader({name}, {}, RECORDS_OF_NAME);
  const history = () => [reader.older.length > 0 ? timeLine(reader) : empty('No record of this name.'),
    note(link({view: 'history', name, prefix}, 'Search the history of this name')), gaps(reader.page)];
  return {
    title: [muted(`${words.view} `), whole(name)],
    tab: words.list.toLowerCase(),
    async load(isWanted, preview) {
      const object = await read(words.view, {name});
      const present = () => [
        words === LOCK && groupLink(name) && note('This lock belongs to the ', groupLink(name), '.'),
        section(words.holder, holdersOf(object, words)),
        object.reserved && section('Reservation', reservationOf(object.reserved)),
        section(words.queue, waitersOf(object, words))];
      preview([present(), section('History', empty('Searching…'))]);
      // A cluster with an older machine version has no history.
      return [present(), section('History', await reader.load(isWanted).then(history, failure))];
    },
  };
};
export const lock = nameView(LOCK);
export const election = nameView(ELECTION);
