// Writes and reads times in the viewer's time zone.

const UNITS = [['d', 86400000], ['h', 3600000], ['min', 60000], ['s', 1000]];

const pad = (number, digits = 2) => String(number).padStart(digits, '0');

// Gives the two largest units, such as "4 min 12 s".
export function duration(ms) {
  const index = UNITS.findIndex(([, size]) => ms >= size);
  if (index < 0) return `${Math.max(0, Math.floor(ms))}\u00a0ms`;
  const [[unit, size], [smaller, smallerSize] = []] = UNITS.slice(index);
  const rest = smaller && Math.floor(ms % size / smallerSize);
  return `${Math.floor(ms / size)}\u00a0${unit}` + (rest ? ` ${rest}\u00a0${smaller}` : '');
}

// Gives only the largest unit, so that the text seldom changes.
export function ago(unixMs) {
  const ms = Date.now() - unixMs;
  return ms < 60000 ? 'just now' : `${duration(ms).split(' ')[0]} ago`;
}

export function clock(unixMs) {
  const date = new Date(unixMs);
  return [date.getHours(), date.getMinutes(), date.getSeconds()].map((each) => pad(each)).join(':');
}

export const fraction = (unixMs) => `.${pad(unixMs % 1000, 3)}`;

export function dateAndClock(unixMs) {
  const date = new Date(unixMs);
  return `${date.getFullYear()}-${pad(date.getMonth() + 1)}-${pad(date.getDate())} ${clock(unixMs)}`;
}

const DAY = new Intl.DateTimeFormat('en-GB', {weekday: 'short', day: 'numeric', month: 'short', year: 'numeric'});
export const day = (unixMs) => DAY.format(unixMs);

// Names the zone with its offset at that time, such as "Europe/Berlin (UTC+01:00)".
export function zone(unixMs) {
  const minutes = -new Date(unixMs).getTimezoneOffset();
  const size = Math.abs(minutes);
  const offset = `${minutes < 0 ? '−' : '+'}${pad(Math.floor(size / 60))}:${pad(size % 60)}`;
  const name = DAY.resolvedOptions().timeZone;
  return name === 'UTC' ? name : `${name} (UTC${offset})`;
}

// Reads "2h" (ago), "03:12" (the last such time), "2026-03-01 03:12:40" and "2026-03-01T02:12:40Z". Returns Unix
// milliseconds, or NaN.
export function parseTime(text) {
  const [, count, unit] = text.match(/^(\d{1,4}(?:\.\d+)?) *(s|m|min|h|d)(?: +ago)?$/i) ?? [];
  if (unit) return Math.round(Date.now() - count * UNITS.find(([name]) => name[0] === unit[0].toLowerCase())[1]);
  const parts = text.match(/^(\d{4}-\d\d-\d\d)?[ T]*(?:(\d\d?):(\d\d)(:\d\d(?:\.\d+)?)? *(Z|UTC|[+-]\d\d:\d\d)?)?$/i);
  if (!parts?.[1] && !parts?.[2]) return NaN;
  const [, date, hours = 0, minutes = '00', seconds = ':00', offset = ''] = parts;
  const on = (isoDate) => Date.parse(`${isoDate}T${pad(hours)}:${minutes}${seconds}${offset.replace(/utc|z/i, 'Z')}`);
  if (date) return on(date);
  // In another zone, it may be tomorrow already.
  const today = new Date();
  const days = [1, 0, -1, -2].map((shift) => new Date(today.getFullYear(), today.getMonth(), today.getDate() + shift));
  return days.map((each) => on(dateAndClock(each).split(' ')[0])).find((unixMs) => unixMs <= today) ?? NaN;
}
