// The parts that several views are made of.
import {el} from './dom.js';
import {currentPlace, urlOf} from './place.js';

export const PAGE_ROWS = 50;
export const GROUP_PREFIX = 'groups/';
// The characters that a cut text keeps.
const KEPT_AT_ENDS = 40;
const KEPT_AT_DIFFERENCE = 12;

export const count = (number) => number.toLocaleString('en');
export function size(bytes) {
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), 4);
  return `${count(Number((bytes / 1024 ** power).toFixed(1)))}\u00a0${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`;
}
export const link = (place, ...content) => el('a', {href: urlOf(place)}, content);
export const muted = (...content) => el('span.muted', content);
export const below = (...content) => el('div.below', content);
export const note = (...content) => el('p.note', content);
export const empty = (...content) => el('p.empty', content);
export const section = (heading, ...content) =>
    el('section', {'data-key': heading}, el('h2', {tabindex: -1}, heading), content);
export const sessionLink = ({session}) => link({view: 'session', id: session}, whole(String(session)));

// The JSON writes a backslash as \\ and an unprintable byte as \xNN (api.js). Each becomes one character here.
const charactersOf = (text) => text.match(/\\x[0-9a-f]{2}|\\\\|[^]/gu) ?? [];
const shown = (characters) => characters.join('').split(/(\\x[0-9a-f]{2}|\\\\)/)
    .map((part, i) => i % 2 === 0 ? part : part === '\\\\' ? '\\' : el('span.byte', part));

// Shows a text that a user chose. <bdi> keeps right-to-left letters from moving the text around them.
export const whole = (text) => el('bdi', shown([text]));

// The characters of each element that short() has cut.
const uncut = new WeakMap();

// The beginning and the end of `characters`, and between them the part from `from` to `to`.
function cut(characters, from = 0, to = 0) {
  const parts = [];
  let end = 0;
  for (const [first, last] of [[0, KEPT_AT_ENDS], [from, to], [characters.length - KEPT_AT_ENDS, characters.length]]) {
    parts.push(first > end && muted('…'), shown(characters.slice(Math.max(first, end), Math.max(last, end))));
    end = Math.max(last, end);
  }
  return el('bdi', parts);
}

// Like whole(), without the middle of a long text.
export function short(text) {
  const characters = charactersOf(text);
  if (characters.length <= 2 * KEPT_AT_ENDS) return whole(text);
  const element = cut(characters);
  uncut.set(element, characters);
  return element;
}

// How many characters all `texts` have in common at their beginning.
function commonLength([first, ...others]) {
  const differs = first.findIndex((character, i) => others.some((other) => other[i] !== character));
  return differs < 0 ? first.length : differs;
}

// Where different texts in `parent` were cut to the same, shows also the part in which they differ. Returns `parent`.
export function withDifferences(parent) {
  const elements = [...parent.querySelectorAll('bdi')].filter((each) => uncut.has(each));
  for (const alike of Map.groupBy(elements, (each) => each.textContent).values()) {
    const texts = alike.map((each) => uncut.get(each));
    const before = commonLength(texts);
    if (texts.every((text) => text.length === before)) continue;
    const after = commonLength(texts.map((text) => text.slice(before).reverse()));
    alike.forEach((each, i) => each.replaceWith(
        cut(texts[i], before - KEPT_AT_DIFFERENCE, texts[i].length - after + KEPT_AT_DIFFERENCE)));
  }
  return parent;
}

// The name of the work group that `lock` belongs to, if any.
export const groupOf = (lock) => lock.startsWith(GROUP_PREFIX) && lock.slice(GROUP_PREFIX.length).match(/^([^:]+):/)?.[1];

// Whether a work group keeps its members or its size in `lock`.
export const isBookkeeping = (lock) => groupOf(lock) && /:(members|memos|size)$/.test(lock);

// A link to the work group that `lock` belongs to. Null if there is none, or if the page shows that group.
export function groupLink(lock) {
  const name = groupOf(lock);
  const {view, prefix} = currentPlace();
  return name && view !== 'group' ? link({view: 'group', name, prefix}, 'group ', short(name)) : null;
}

// `tone` is 'good', 'warn', 'bad' or 'plain'. The mark's shape differs too, for colour-blind viewers.
export const marked = (tone, ...content) => el(`span.marked.${tone}`, content);

// A member's message has commands in backticks.
const withCode = (text) => typeof text !== 'string' ? text :
  text.split(/`([^`]+)`/).map((part, i) => i % 2 ? el('code', part) : part);

export function notice(tone, headline, ...paragraphs) {
  return el(`div.notice.${tone}`, el('strong', withCode(headline)),
      paragraphs.filter(Boolean).map((each) => el('p', withCode(each))));
}

// Explains a ReadError. `advice` says what a viewer can do about a denial.
export function failure(error, advice) {
  if (!error.denied) return notice('warn', 'This cannot be shown now.', error.message);
  return notice('plain', 'Your rules do not allow this.', advice, muted(error.message));
}

// `pairs` has a label and a value for each fact. Facts without a value are left out.
export function facts(pairs) {
  return el('dl.facts',
      pairs.map(([label, value]) => value && el('div', {'data-key': label}, el('dt', label), el('dd', value))));
}

// A column is [heading, class, function from a row to the cell's content]. A phone shows the heading in each cell.
export const head = (columns) =>
    el('thead', el('tr', columns.map(([heading, kind]) => el(`th.${kind}`, {scope: 'col'}, heading))));
export const cells = (columns, row) =>
    columns.map(([heading, kind, content]) => el(`td.${kind}`, {'data-label': heading}, content(row)));

export function table(columns, rows, keyOf, classOf) {
  const tr = (row) => el('tr', {'data-key': String(keyOf(row)), 'class': classOf?.(row)}, cells(columns, row));
  return withDifferences(el('table', head(columns), el('tbody', rows.map(tr))));
}

// `steps` has a label and a place for each link. A step without a place is shown as unavailable.
export function pager(steps) {
  if (!steps.some(([, place]) => place)) return null;
  return el('nav.pager', {'aria-label': 'Pages'},
      steps.map(([label, place]) => el('a', {'data-key': label, 'href': place && urlOf(place)}, label)));
}
