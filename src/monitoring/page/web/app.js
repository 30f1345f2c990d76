// Shows the view that the URL names, keeps it up to date, and says when its data may be old.
//
// A view has:
//   title          the heading
//   load()         resolves to the content, or throws a ReadError. It is called again for each update. It gets
//                  isWanted(), preview(content) to show what it has so far, and a promise of the member's status
//   filters        the fields of the form that it uses
//   tab            the tab that it belongs to, if that has another name
//   asksForPrefix  a prefix helps if the rules deny the view
//   advice         what to say about a denial otherwise
//   prefixBase     the beginning of the place's prefix, which the search field leaves out
//   section        the heading of the section to go to
import {ReadError, read} from './api.js';
import {el, patch, patchInView} from './dom.js';
import {group, groups} from './group_views.js';
import {historyView} from './history_view.js';
import {empty, failure, marked, muted, notice} from './parts.js';
import {currentPlace, urlOf} from './place.js';
import {session, sessions} from './session_views.js';
import {election, elections, lock, locks, operations, overview, values} from './state_views.js';
import {clock, dateAndClock, parseTime, zone} from './time.js';

const UPDATE_EVERY_MS = 1000;
const VIEWS = new Map(Object.entries({overview, history: historyView, locks, lock, elections, election, sessions,
  session, operations, groups, group, values}));
const TABS = ['overview', 'history', 'locks', 'elections', 'sessions', 'operations', 'groups', 'values'];
const ASK_FOR_PREFIX = 'Rules can limit you to some names. Enter a prefix that your rules cover, such as ' +
    'orders/, under “Name begins with”.';

const byId = (id) => document.getElementById(id);
const form = byId('filters');
const inputs = [...form.querySelectorAll('input')];

let shown;  // {place, view, loadedAt, error, busy}
let status;  // the last one that the member gave
let statusError;
let statusRead;  // the read that is under way
let paused = false;
let isLimited = false;  // the viewer's rules have denied a view
let lastPrefix;

// ---- The frame around the view

function alertOf() {
  const member = status?.answered_by ?? 'The member';
  const error = statusError ?? (shown.loadedAt && shown.error);
  if (error && !error.denied) {
    return notice('bad',
        error.status === 0 ? `${member} does not answer.` : `${member} gives no data: ${error.message}`,
        [shown.loadedAt && `What you see is from ${clock(shown.loadedAt)}, and may be old. `,
          'This page keeps trying. Every other member has the same page.']);
  }
  if (!status || error) return null;
  const {leader, not_ready: notReady, warnings} = status;
  if (!leader) return notice('bad', `${member} knows no leader, so what you see may be old.`, ...warnings);
  if (notReady) return notice('bad', 'The cluster grants nothing now.', ...warnings);
  return warnings.length > 0 && notice('warn', 'The cluster needs attention.', ...warnings);
}

function showFrame() {
  const role = status?.members.find(({name}) => name === status.answered_by)?.role;
  patch(byId('summary'), status && [el('strong', status.answered_by), ` ${role ?? ''}`,
    muted(role !== 'leader' && ` · leader ${status.leader || 'none'}`, ` · term ${status.term}`)]);
  const failed = statusError ?? shown.error;
  patch(byId('freshness'), paused ? marked('warn', 'Paused', shown.loadedAt && ` at ${clock(shown.loadedAt)}`) :
    failed ? marked(failed.denied ? 'plain' : 'bad', 'Not live') :
    status && (status.leader ? marked('good', 'Live') : marked('bad', 'No leader')));
  patch(byId('alert'), alertOf());
  document.title = [byId('title').textContent.slice(0, 80), status?.answered_by, 'Tenure'].filter(Boolean).join(' · ');
}

function showFilters() {
  const {view, error} = shown;
  const names = [...view.filters ?? [], error?.denied && view.asksForPrefix && 'prefix'];
  for (const input of inputs) input.parentElement.hidden = !names.includes(input.name);
  form.hidden = !view.filters;
}

// ---- Updates

function updateStatus() {
  statusRead ??= read('status').then((fresh) => {
    const replaced = status && status.cluster !== fresh.cluster;
    [status, statusError] = [fresh, null];
    // Another cluster has other records under the same numbers.
    if (replaced) shown.view = VIEWS.get(shown.place.view)(shown.place);
    return fresh;
  }, (error) => {
    statusError = error;
    throw error;
  }).finally(() => {
    statusRead = null;
    showFrame();
  });
  return statusRead;
}

async function update() {
  const mine = shown;
  // Each denial is a line in the member's audit log, so a denied read is not repeated.
  const freshStatus = statusError?.denied ? Promise.reject(statusError) : updateStatus();
  freshStatus.catch(() => {});  // showFrame() reports it
  if (mine.busy || mine.error?.denied) return;
  mine.busy = true;
  const preview = (part) => mine === shown && !mine.loadedAt && !mine.error && patch(byId('view'), part);
  let content;
  try {
    content = await mine.view.load(() => mine === shown, preview, freshStatus);
    [mine.loadedAt, mine.error] = [Date.now(), null];
  } catch (error) {
    if (mine === shown && !(error instanceof ReadError)) reportError(error);
    mine.error = error;
    if (error.denied && mine === shown) onDenial();
    // Old data is better than none, unless the viewer may no longer see it.
    const advice = mine.view.asksForPrefix ? ASK_FOR_PREFIX : mine.view.advice;
    if (!mine.loadedAt || error.denied) content = failure(error, advice);
  }
  mine.busy = false;
  if (mine !== shown) return;
  if (content) patchInView(byId('view'), content);
  showFilters();
  showFrame();
}

function updateIfWatched() {
  if (!paused && !document.hidden) update();
}

// ---- Navigation

// A search stays in its own tab, unless the viewer's rules need its prefix. The overview finds that out by itself.
const placeOfTab = (view) =>
    ({view, prefix: isLimited || view === 'overview' ? lastPrefix : null});

function onDenial() {
  if (isLimited) return;
  isLimited = true;
  if (lastPrefix && !shown.place.prefix && shown.view.filters)
    location.replace(urlOf({...shown.place, prefix: lastPrefix}));
}

// What a viewer types is literal, while a place has the escapes of the JSON.
const escaped = (typed) => typed.replaceAll('\\', '\\\\');
const asTyped = (text) => text.replaceAll('\\\\', '\\');

// The search field takes a prefix with or without the view's `prefixBase`.
function textOfPrefix(prefix = '', base = '') {
  if (!prefix.startsWith(base)) return '';
  return prefix.startsWith(base, base.length) ? prefix : prefix.slice(base.length);
}
const prefixOfText = (text, base = '') => !text || text.startsWith(base) ? text : base + text;

async function show() {
  const place = currentPlace();
  if (!VIEWS.has(place.view)) place.view = 'overview';
  const view = VIEWS.get(place.view)(place);
  const mine = shown = {place, view};
  if (statusError?.denied) statusError = null;
  lastPrefix = place.prefix ?? lastPrefix;
  patch(byId('tabs'), TABS.map((tab) => el('a',
      {'href': urlOf(placeOfTab(tab)), 'aria-current': tab === (view.tab ?? place.view) && 'page'},
      tab[0].toUpperCase() + tab.slice(1))));
  patch(byId('title'), view.title);
  const at = Date.parse(place.at);
  form.elements.q.value = asTyped(place.q ?? '');
  form.elements.prefix.value = asTyped(textOfPrefix(place.prefix, view.prefixBase));
  form.elements.at.value = at ? dateAndClock(at) : '';
  form.elements.at.setCustomValidity('');
  form.elements.losses.checked = Boolean(place.losses);
  form.elements.from.value = place.from ?? '';
  form.elements.unowned.checked = Boolean(place.unowned);
  const typing = form.contains(document.activeElement) && view.filters;
  showFilters();
  patch(byId('view'), empty('Reading…'));
  byId('view').ariaBusy = true;
  scrollTo(0, 0);
  if (!typing) byId('title').focus({preventScroll: true});
  await update();
  if (mine !== shown) return;
  byId('view').ariaBusy = false;
  const asked = document.querySelector('.asked');
  if (asked && asked.getBoundingClientRect().bottom > innerHeight * 0.8) asked.scrollIntoView({block: 'center'});
  const heading = [...byId('view').querySelectorAll('h2')].find((h2) => h2.textContent === view.section);
  if (heading && heading.getBoundingClientRect().bottom > innerHeight * 0.6) heading.scrollIntoView();
  if (heading && !typing) heading.focus({preventScroll: true});
}

function go(place) {
  if (urlOf(place) === location.hash) show();
  else location.hash = urlOf(place);
}

form.addEventListener('submit', (event) => {
  event.preventDefault();
  const {q, prefix, at, losses, from, unowned} = form.elements;
  const unixMs = parseTime(at.value.trim());
  if (at.value.trim() && !(unixMs > 0)) {
    at.setCustomValidity('Write a time such as 03:12, 2026-03-01 03:12:40, or 2h for two hours ago.');
    at.reportValidity();
    return;
  }
  const {view, name} = shown.place;
  if (!prefix.parentElement.hidden) lastPrefix = undefined;  // an emptied field ends the search
  go({view, name, prefix: prefixOfText(escaped(prefix.value), shown.view.prefixBase), q: escaped(q.value),
    losses: losses.checked && 1, from: from.value, unowned: unowned.checked && 1,
    at: unixMs && new Date(unixMs).toISOString()});
});
form.elements.at.addEventListener('input', () => form.elements.at.setCustomValidity(''));
for (const name of ['losses', 'unowned']) form.elements[name].addEventListener('change', () => form.requestSubmit());

byId('pause').addEventListener('click', () => {
  paused = !paused;
  byId('pause').textContent = paused ? 'Resume' : 'Pause';
  showFrame();
  updateIfWatched();
});

addEventListener('keydown', (event) => {
  const typing = event.target.matches?.('input[type=search]');
  if (typing && event.key === 'Escape') {
    event.preventDefault();
    byId('title').focus();
  }
  if (typing || event.ctrlKey || event.metaKey || event.altKey) return;
  const tab = /^\d$/.test(event.key) && TABS[event.key - 1];
  const field = event.key === '/' && inputs.find((input) => input.offsetParent);
  if (tab) go(placeOfTab(tab));
  if (field) {
    event.preventDefault();
    field.focus();
    field.select();
  }
});

addEventListener('hashchange', show);
document.addEventListener('visibilitychange', updateIfWatched);
setInterval(updateIfWatched, UPDATE_EVERY_MS);
byId('zone').textContent = `Times are in your time zone, ${zone(Date.now())}. ` +
    'Durations do not count time without a leader.';
show();
