// The key space of the v3 API, as `app.js` sees it. A slash only groups keys.

import { element } from './dom.js';
import { actionForm, keyField, ttlField, valueField } from './forms.js';
import {
  addressOf, bytesInAddress, call, clipped, groupOf, range, rights, spanOf, spanOfKey,
  unlessChanged,
} from './gateway.js';
import { askJSON, userName } from './http.js';
import { showLeases } from './leases.js';
import { Listing } from './listing.js';
import { nextLimit } from './survey.js';
import { marked, toBytes, toText } from './text.js';

export const v3 = {
  name: 'v3',
  placeholder: 'key or prefix',

  async readAccess() {
    const [{ ui }, access] = await Promise.all([askJSON('access', { api: null }), rights()]);
    const [mayRead, mayWrite] = [access.read.length > 0, access.write.length > 0];
    return { ...access, ui, user: access.auth ? userName('v3') : null, mayRead, mayWrite };
  },

  addressOfTyped: (text) => addressOf(toBytes(text)),

  /** The address names a prefix, as in `#v3:/registry/`. A key of that name is opened. */
  open(access, { note, failed }) {
    const prefix = bytesInAddress();
    const mayWrite = (key) =>
      access.ui === 'write' && clipped(spanOfKey(key), access.write).length > 0;
    const listing = new Listing(prefix, access.read, { mayWrite, note, failed });
    listing.run();
    const { directory } = listing;
    return {
      element: listing.element,
      typed: toText(prefix),
      way: way(prefix),
      close: () => listing.close(),
      prefix: () => toText(directory),
      scan: (keysOnly) => scan(directory, access.read, keysOnly, listing.pastRevision),
      newForm: () => actionForm(
        'Save', create, keyField(toText(prefix)), valueField(), ttlField()),
      showLeases,
    };
  },
};

function way(prefix) {
  if (!prefix) return [];
  const parts = prefix.match(/^\/?[^/]*\/?|[^/]*\/|[^/]+/g);
  const links = parts.map((part, place) => (place === parts.length - 1
    ? element('strong', {}, marked(toText(part)))
    : element('a', { href: addressOf(parts.slice(0, place + 1).join('')) }, marked(toText(part)))));
  return [element('a', { href: addressOf('') }, 'All keys'), ...links].flatMap((one) => [one, ' ']);
}

/** A key that expires gets a lease of its own. */
async function create({ key, value, ttl }) {
  const lease = ttl ? (await call('lease/grant', { TTL: ttl })).ID : undefined;
  const put = { key: btoa(toBytes(key)), value: btoa(toBytes(value)), lease };
  if (!(await unlessChanged(toBytes(key), 0, { request_put: put }))) {
    if (lease) await call('lease/revoke', { ID: lease });
    throw new Error('This key exists already.');
  }
  location.hash = addressOf(toBytes(key));
}

/** See `survey.js`. It asks for the newest keys, as a revision may be compacted meanwhile. */
async function* scan(prefix, readable, keysOnly, revision) {
  let limit = 8;
  for (let [first, end] of clipped(spanOf(prefix), readable)) {
    while (first) {
      const { kvs, more } = await range([first, end], { limit, revision, keys_only: keysOnly });
      const page = kvs.map(({ key, value }) => ({
        name: toText(key.slice(prefix.length)),
        bytes: key.length + value.length,
        address: (isGroup) => addressOf(isGroup ? groupOf(key, prefix) : key),
      }));
      yield page;
      first = more && `${kvs.at(-1).key}\0`;
      limit = nextLimit(limit, page.reduce((sum, { bytes }) => sum + bytes, 0));
    }
  }
}
