// The v3 API as JSON. Keys and values are bytes as in `text.js`; a span is [first, end].

import { askJSON, userName } from './http.js';

/** The end of a span that has none: it follows all bytes. */
const noEnd = '\u0100';
const everything = ['\0', noEnd];

export const call = (path, json = {}) =>
  askJSON(`../v3/${path}`, { method: 'POST', json, api: 'v3' });

/** The span of the keys that begin with `prefix`. */
export function spanOf(prefix) {
  const stem = prefix.replace(/\xff+$/, '');
  const last = stem && String.fromCharCode(stem.charCodeAt(stem.length - 1) + 1);
  return [prefix || '\0', stem ? stem.slice(0, -1) + last : noEnd];
}

export const spanOfKey = (key) => [key, `${key}\0`];

/** The parts of `span` that lie in the sorted `spans`. */
export const clipped = ([first, end], spans) => spans
  .map(([a, b]) => [a > first ? a : first, b < end ? b : end])
  .filter(([a, b]) => a < b);

/** Reads are serializable, so the page shows keys without a quorum, too. */
export const rangeRequest = ([first, end], options) => ({
  key: btoa(first), range_end: btoa(end === noEnd ? '\0' : end), serializable: true, ...options,
});

export const decoded = (kv) => ({
  key: atob(kv.key), value: atob(kv.value ?? ''), lease: kv.lease, version: Number(kv.version),
  created: Number(kv.create_revision), changed: Number(kv.mod_revision),
});

export async function range(span, options) {
  const { header, kvs = [], more, count = 0 } = await call('kv/range', rangeRequest(span, options));
  return { revision: Number(header.revision), kvs: kvs.map(decoded), more, count: Number(count) };
}

/** Returns undefined if there is no such key. */
export const get = async (key, revision) => (await range(spanOfKey(key), { revision })).kvs[0];

/** Runs `operation` unless the key was changed after `changed`, which is 0 for a new key. */
export async function unlessChanged(key, changed, operation) {
  const compare = [{ key: btoa(key), target: 'MOD', mod_revision: changed }];
  return (await call('kv/txn', { compare, success: [operation] })).succeeded === true;
}

/** As etcdctl writes it. */
export const leaseName = (id) => BigInt(id).toString(16).padStart(16, '0');

const escaped = (byte) => `%${byte.charCodeAt(0).toString(16).padStart(2, '0')}`;
export const addressOf = (bytes) => `#v3:${bytes.replace(/[^\w/.~:@=,+-]/g, escaped)}`;

/** Browsers escape all letters of an address but those of ASCII. */
export const bytesInAddress = () => location.hash.replace(/^#(v3:?)?/, '')
  .replace(/%([\da-f]{2})/gi, (_, digits) => String.fromCharCode(parseInt(digits, 16)));

/** Returns whether auth is on, and the spans that the page's user may read and write. */
export async function rights() {
  const all = { read: [everything], write: [everything] };
  const name = userName('v3');
  try {
    // Unlike the status of auth, this read needs no quorum.
    await range(everything, { count_only: true });
    if (name === null) return { auth: false, ...all };
  } catch (error) {
    if (error.status === 404) error.message = 'This member has no JSON gateway for v3.';
    if (error.message.endsWith('user name is empty')) return { auth: true, read: [], write: [] };
    if (error.status !== 403 || !error.message.endsWith('permission denied')) throw error;
    // The user of a certificate has a name that the page does not know.
    if (name === null) return { auth: true, ...all };
  }
  const { roles = [] } = await call('auth/user/get', { name });
  if (roles.includes('root')) return { auth: true, ...all };
  const answers = await Promise.all(roles.map((role) => call('auth/role/get', { role })));
  const permissions = answers.flatMap(({ perm = [] }) => perm);
  const without = (type) =>
    joined(permissions.filter(({ permType = 'READ' }) => permType !== type));
  return { auth: true, read: without('WRITE'), write: without('READ') };
}

/** Returns sorted spans that do not overlap. */
function joined(permissions) {
  const spans = permissions.map(({ key, range_end: end }) =>
    (end ? [atob(key), atob(end) === '\0' ? noEnd : atob(end)] : spanOfKey(atob(key))));
  const result = [];
  for (const span of spans.sort(([a], [b]) => (a < b ? -1 : 1))) {
    const last = result.at(-1);
    if (!last || last[1] < span[0]) result.push(span);
    else if (last[1] < span[1]) last[1] = span[1];
  }
  return result;
}

/** Returns the key up to its next slash after `prefix`, or null. A leading slash does not count. */
export function groupOf(key, prefix) {
  const slash = key.indexOf('/', Math.max(1, prefix.length));
  return slash < 0 ? null : key.slice(0, slash + 1);
}
