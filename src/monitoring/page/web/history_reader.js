// Reads the records around one place of the history, and finds who got each lost name next. A record never changes, so
// a repeated load reads only what is new.
import {read} from './api.js';
import {isBookkeeping} from './parts.js';

// A member searches about 512 KiB for one request. So one load covers a history of the default size.
const REQUESTS_PER_SEARCH = 100;
// With a time to go to, this many records after it are shown.
const ROWS_AFTER_TIME = 8;
// For each load: the requests for next holders in all, and those for names that had none at an earlier load.
const LOOKUPS_PER_LOAD = 50;
const REPEATED_LOOKUPS_PER_LOAD = 2;

export const hasSuccessor = (record) => record.name !== '' && (record.loss || record.event === 'closed');
const succeeds = (grant, loss) =>
  grant.event === 'granted' && grant.subject === loss.subject && grant.name === loss.name && grant.number > loss.number;

// Searches in one direction for `rows` records.
class Search {
  records = [];
  next = 0;  // `after` for the records that follow; 0: there are none
  page = null;  // the last answer
  #query;
  #rows;
  #seen = 0;  // the highest number that an earlier load has covered

  constructor(query, rows) {
    this.#query = {...query, limit: rows + 1};
    this.#rows = rows;
  }

  async load(isWanted) {
    const backwards = this.#query.newest_first;
    const found = [];
    let after = backwards ? this.#query.after : this.#seen || this.#query.after;
    let seen = this.#seen;
    let joins = false;  // a search backwards has reached what earlier loads found
    for (let requests = 0; requests < REQUESTS_PER_SEARCH && isWanted(); ++requests) {
      this.page = await read('history', {...this.#query, after});
      const isShown = ({subject, name}) => this.#query.name || subject !== 'lock' || !isBookkeeping(name);
      found.push(...this.page.records.filter((record) => record.number > this.#seen && isShown(record)));
      after = this.page.next;
      seen = Math.max(seen, after, ...this.page.records.map(({number}) => number));
      joins = backwards && this.#seen !== 0 && after <= this.#seen;
      if (after === 0 || joins || found.length > this.#rows) break;
    }
    const all = !backwards ? [...this.records, ...found] : joins ? [...found, ...this.records] : found;
    this.records = all.slice(0, this.#rows);
    this.next = all.length > this.#rows ? this.records.at(-1).number : joins ? this.next : after;
    this.#seen = seen;
  }
}

export class HistoryReader {
  #filter;
  #older;
  #newer;
  #at;
  #pastIsRead = false;
  #lookups = new Map();  // by the number of a loss: {grant, after, searched}

  // `filter` has parameters of api/history. The records lie around the time `at`, below the number `before`, or above
  // the number `after`. Without any of these, they are the newest ones.
  constructor(filter, {at, before, after}, rows) {
    this.#filter = filter;
    this.#at = at;
    if (at || after) this.#newer = new Search({...filter, after, since_unix_ms: at}, at ? ROWS_AFTER_TIME : rows);
    const backwards = {...filter, newest_first: 1, after: before, until_unix_ms: at && at - 1};
    if (!after) this.#older = new Search(backwards, rows);
    this.isPresent = !at && !before && !after;
  }

  // Both are sorted newest first.
  get newer() { return [...this.#newer?.records ?? []].reverse(); }
  get older() { return this.#older?.records ?? []; }
  // The numbers from which the neighbouring pages go on. 0: this page has reached that end. Undefined: not searched.
  get nextNewer() { return this.#newer?.next; }
  get nextOlder() { return this.#older?.next; }
  // The last answer, with the history's settings and what it has dropped.
  get page() { return (this.#newer ?? this.#older).page; }

  // Ends early when isWanted() turns false. Throws a ReadError.
  async load(isWanted) {
    // Only a search that touches the present can find more.
    const newerIsRead = this.#pastIsRead && this.nextNewer !== 0;
    await Promise.all([!newerIsRead && this.#newer?.load(isWanted),
      (this.isPresent || !this.#pastIsRead) && this.#older?.load(isWanted)]);
    this.#pastIsRead = !(this.#at > Date.now());
    await this.#findSuccessors(isWanted);
  }

  // The next grant of the name that `loss` lost. Null: none is recorded. Undefined: the search goes on.
  successorOf(loss) {
    const {grant, searched} = this.#lookups.get(loss.number);
    return grant ?? (searched ? null : undefined);
  }

  async #findSuccessors(isWanted) {
    const records = [...this.newer, ...this.older].reverse();
    const losses = records.filter(hasSuccessor);
    const known = this.#lookups;
    this.#lookups = new Map(losses.map(({number}) => [number, known.get(number) ?? {after: number, asked: 0}]));
    const open = [];
    for (const loss of losses) {
      const lookup = this.#lookups.get(loss.number);
      // The page has all records of the name, unless the filter hides some.
      const complete = !this.#filter.only_losses && !this.#filter.contains;
      if (complete) lookup.grant ??= records.find((record) => succeeds(record, loss));
      if (complete && (this.isPresent || this.nextNewer === 0)) lookup.searched = true;
      else if (!lookup.grant) open.unshift([loss, lookup]);
    }
    let requests = LOOKUPS_PER_LOAD;
    let repeats = REPEATED_LOOKUPS_PER_LOAD;
    for (const [loss, lookup] of open.sort(([, a], [, b]) => a.asked - b.asked)) {
      if (lookup.searched && repeats-- <= 0) continue;
      while (requests-- > 0 && isWanted() && !await this.#lookFurther(loss, lookup));
    }
  }

  // Returns true if it has found the grant, or reached the present.
  async #lookFurther(loss, lookup) {
    const {records, next} = await read('history', {name: loss.name, after: lookup.after});
    lookup.grant = records.find((record) => succeeds(record, loss));
    lookup.after = next || records.at(-1)?.number || lookup.after;
    lookup.searched = next === 0;
    lookup.asked = performance.now();
    return lookup.grant !== undefined || lookup.searched;
  }
}
