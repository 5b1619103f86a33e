// Requests to the member that this page comes from.

import { toBytes } from './text.js';

/** Each API has its own users. Their passwords are only here, so they end with the page. */
const users = { v2: null, v3: null };

export function signIn(api, name, password) {
  users[api] = { name, header: `Basic ${btoa(toBytes(`${name}:${password}`))}` };
}

export function signOut(api) {
  users[api] = null;
}

export const userName = (api) => users[api]?.name ?? null;

/** An answer that is no success. `code`, `cause` and `index` are those of the keys API. */
export class Refusal extends Error {
  constructor(status, text) {
    let answer;
    try {
      answer = JSON.parse(text);
    } catch {
      // Not all pages are JSON.
    }
    const { errorCode: code, cause, index, message = text.trim() } = answer ?? {};
    super([message, code && cause].filter(Boolean).join(': ') || `The status is ${status}.`);
    Object.assign(this, { status, code, cause, index });
  }
}

let line = new AbortController();

/** Ends all requests. A member that is gone would leave them waiting. */
export function hangUp() {
  line.abort();
  line = new AbortController();
}

/** `api` selects the user, and null stands for none. */
export async function ask(path, options = {}) {
  const { method = 'GET', form, json, api = 'v2', signal = line.signal } = options;
  const user = users[api];
  const response = await fetch(path, {
    method,
    signal: AbortSignal.any([signal, line.signal]),
    body: json ? JSON.stringify(json) : form && new URLSearchParams(form),
    headers: user ? { Authorization: user.header } : {},
    cache: 'no-store',
  });
  if (!response.ok) throw new Refusal(response.status, await response.text());
  return response;
}

export const askJSON = async (path, options) => (await ask(path, options)).json();

/** The path of a key. Directories need `/` at their end, as roles permit `/app/*`. */
export function keyPath(key) {
  return `../v2/keys${key.split('/').map(encodeURIComponent).join('/')}`;
}

const indexOf = (response) => Number(response.headers.get('X-Etcd-Index'));

/** A page of values may have gigabytes. Beyond this, only keys are listed. */
const listingBytesMax = 4 << 20;

/** Reads a key, or entries of a directory that follow `after`. */
export async function read(key, { limit = 1, after, keysOnly } = {}) {
  const query = new URLSearchParams({ limit });
  if (after) query.set('after', after);
  if (keysOnly) query.set('keysOnly', true);
  const stop = new AbortController();
  const response = await ask(`${keyPath(key)}?${query}`, { signal: stop.signal });
  const parts = [];
  let bytes = 0;
  for (const reader = response.body.getReader(); ;) {
    const { done, value } = await reader.read();
    if (done) break;
    parts.push(value);
    bytes += value.length;
    if (limit > 1 && !keysOnly && bytes > listingBytesMax) {
      stop.abort();
      return read(key, { limit, after, keysOnly: true });
    }
  }
  return { index: indexOf(response), ...JSON.parse(await new Blob(parts).text()) };
}

/** The number of entries of a directory. */
export const count = async (key) => (await askJSON(`${keyPath(key)}?count=true`)).count;

/**
 * Watches a key, or all keys below a directory. `batches` has the events from `first` on, in arrays
 * as they arrive: those of the past at once. `index` is the store's.
 */
export async function events(key, first, signal) {
  // A role may permit a key alone, and then only without `recursive`.
  const query = `wait=true&stream=true&waitIndex=${first}&recursive=${key.endsWith('/')}`;
  const response = await ask(`${keyPath(key)}?${query}`, { signal });
  return { index: indexOf(response), batches: batches(response) };
}

async function* batches(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  try {
    for (let rest = ''; ;) {
      const { done, value } = await reader.read();
      if (done) return;
      const lines = (rest + value).split('\n');
      rest = lines.pop();
      if (lines.length > 0) yield lines.filter(Boolean).map((line) => eventIn(line, response));
    }
  } finally {
    // Gives the connection back.
    reader.cancel().catch(() => {});
  }
}

function eventIn(line, response) {
  const event = JSON.parse(line);
  if (event.errorCode) throw new Refusal(response.status, line);
  return event;
}
