// The views of work groups. Each function takes a place, and returns a view (see app.js).
import {read} from './api.js';
import {HistoryReader} from './history_reader.js';
import {gaps, timeLine} from './history_view.js';
import {GROUP_PREFIX, PAGE_ROWS, below, count, empty, facts, failure, link, marked, muted, note, pager, section,
  sessionLink, short, table, whole} from './parts.js';
import {urlOf} from './place.js';
import {listView} from './state_views.js';

const RECORDS_OF_GROUP = 20;
// A large group takes many reads of the member's state. Each one delays the next update by this long.
const REST_PER_READ_MS = 50;

const notCounted = () => muted('not counted');
const counted = (number) => number === null ? notCounted() : count(number);
const withoutOwner = (number) => number > 0 ? marked('warn', count(number)) : counted(number);

export function groups(place) {
  const prefix = place.prefix?.startsWith(GROUP_PREFIX) ? place.prefix.slice(GROUP_PREFIX.length) : '';
  return listView(place, {
    title: 'Groups',
    filters: ['prefix'],
    prefixBase: GROUP_PREFIX,
    advice: 'Rules can limit you to some groups. Under “Name begins with”, enter a group’s name, or a prefix that ' +
        'your rules cover, such as team-a/.',
    nothing: ['No group has a member', prefix && [' under ', short(prefix)], '.'],
    async readRows({after, limit}) {
      try {
        return await read('groups', {prefix, after, limit});
      } catch (error) {
        if (!error.denied || !prefix || prefix.includes(':')) throw error;
        // The rule for one group ends with a colon.
        const page = await read('groups', {prefix: `${prefix}:`, limit});
        if (location.hash === urlOf(place)) location.replace(urlOf({view: 'groups', prefix: `${place.prefix}:`}));
        return page;
      }
    },
    cursorOf: ({name}) => ({name}),
    columns: [
      ['Name', 'title', ({name}) => link({view: 'group', name, prefix: place.prefix}, short(name))],
      ['Partitions', 'number', ({partitions}) => count(partitions)],
      ['Members', 'number', ({members}) => counted(members)],
      ['Without owner', 'number', ({unowned}) => withoutOwner(unowned)],
    ],
  });
}

// The links to the pages of a table. `parameter` is the one that says where the table begins.
function pagerOf({previous, next}, place, parameter) {
  const from = (first) => first !== null && {...place, [parameter]: first};
  return pager([['First', previous !== null && from(0)], ['Previous', from(previous)], ['Next', from(next)]]);
}

function membersOf({member_page: page}, place) {
  return [pagerOf(page, {...place, section: 'Members'}, 'members_from'),
    page.rows.length === 0 ? empty('None.') : table([
      ['Member', 'title', ({label, value}) => [short(label || '(no label)'), value && below('value ', short(value))]],
      ['Session', 'id', sessionLink],
      ['Weight', 'number', ({weight}) => count(weight)],
      ['Share', 'number', ({share}) => counted(share)],
      ['Owns', 'number', ({share, owned}) =>
        owned === null || owned === share ? counted(owned) : marked('warn', count(owned))],
    ], page.rows, ({session}) => session)];
}

function partitionsOf({name, unowned, partition_page: page}, place) {
  if (unowned === null) return empty('This group has more holders than the page reads.');
  const steps = pagerOf(page, {...place, section: 'Partitions'}, 'from');
  if (page.rows.length === 0) {
    return [steps, empty(place.unowned && unowned === 0 ? 'Each partition has an owner.' : 'Nothing follows here.')];
  }
  const lockOf = (number) => ({view: 'lock', name: `${GROUP_PREFIX}${name}:${number}`, prefix: place.prefix});
  return [steps, table([
    ['Partition', 'id', ({number}) => link(lockOf(number), whole(String(number)))],
    ['Owner', 'text', ({session, label, is_member: isMember}) =>
      session ? [short(label || '(no label)'), !isMember && muted(' · no member')] : marked('warn', 'nobody')],
    ['Session', 'id.session', (row) => row.session && sessionLink(row)],
    ['Token', 'id', ({token}) => token && whole(String(token))],
  ], page.rows, ({number}) => number, ({session}) => !session && 'unowned'), steps?.cloneNode(true)];
}

export function group(place) {
  const {name = '', from, members_from: membersFrom, unowned} = place;
  const locks = `${GROUP_PREFIX}${name}:`;
  const reader = new HistoryReader({prefix: locks}, {}, RECORDS_OF_GROUP);
  const history = () => [reader.older.length > 0 ? timeLine(reader) : empty('No record of this group.'),
    note(link({view: 'history', prefix: locks}, 'Search the history of this group')), gaps(reader.page, true)];
  let state;
  let restsUntil = 0;
  const present = () => {
    if (state.partitions === 0) return empty('No process is in this group.');
    const restSeconds = Math.ceil(state.reads * REST_PER_READ_MS / 1000);
    return [
      facts([['Partitions', count(state.partitions)], ['Members', counted(state.members)],
        ['Without owner', withoutOwner(state.unowned)]]),
      restSeconds > 1 && note(`This group is large, so the page reads it about every ${restSeconds}\u00a0s.`),
      section('Members', membersOf(state, place)), section('Partitions', partitionsOf(state, place))];
  };
  return {
    title: [muted('group '), whole(name)],
    tab: 'groups',
    filters: ['from', 'unowned'],
    section: place.section ?? ((from || unowned) && 'Partitions'),
    advice: ['This view needs a rule that covers ', short(locks), '.'],
    async load(isWanted, preview) {
      if (performance.now() >= restsUntil) {
        state = await read('group', {name, from, members_from: membersFrom, unowned, limit: PAGE_ROWS});
        restsUntil = performance.now() + state.reads * REST_PER_READ_MS;
      }
      preview([present(), section('History', empty('Searching…'))]);
      return [present(), section('History', await reader.load(isWanted).then(history, failure))];
    },
  };
}
