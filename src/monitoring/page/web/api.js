// Reads the member's JSON (docs/operate/metrics.md).

const TIMEOUT_MS = 4000;

// `status` is the HTTP status, or 0 if no answer came.
export class ReadError extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
    this.denied = status === 401 || status === 403;
  }
}

// The JSON writes a backslash as \\ and an unprintable byte as \xNN. A request has the bytes themselves.
function percentEncode(text) {
  return String(text).replace(/\\x([0-9a-f]{2})|\\\\?|[^\\]+/gi,
      (part, hex) => hex ? `%${hex}` : part[0] === '\\' ? '%5C' : encodeURIComponent(part));
}

// Leaves out parameters that are empty or 0. Throws a ReadError.
export async function read(path, parameters = {}) {
  const query = Object.entries(parameters).filter(([, value]) => value)
      .map(([name, value]) => `${name}=${percentEncode(value)}`).join('&');
  // fetch() refuses a URL with a password, which the page's own URL may have.
  const url = new URL(`api/${path}${query && '?'}${query}`, location.origin + location.pathname);
  let response, body;
  try {
    response = await fetch(url, {signal: AbortSignal.timeout(TIMEOUT_MS)});
    body = await response.text();
  } catch {
    throw new ReadError(0, 'The member does not answer.');
  }
  // The HTTP server's own refusals, and those of a proxy, are not JSON.
  const type = response.headers.get('Content-Type') ?? '';
  const json = type.startsWith('application/json') ? JSON.parse(body) : null;
  if (response.ok && json) return json;
  const text = type.startsWith('text/plain') && body.trim();
  throw new ReadError(response.status, json?.error ?? (text || `HTTP status ${response.status}`));
}
