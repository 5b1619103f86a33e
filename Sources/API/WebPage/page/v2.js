// The key space of the v2 API, as `app.js` sees it.

import { element } from './dom.js';
import { actionForm, keyField, ttlField, valueField } from './forms.js';
import { ask, askJSON, keyPath, read } from './http.js';
import { put } from './key.js';
import { addressOf, below, parent } from './keys.js';
import { nextLimit } from './survey.js';
import { marked } from './text.js';
import { Tree } from './tree.js';

/** Patterns are those of roles: a key, or the beginning of keys and a star. */
const permits = (patterns, key) =>
  patterns.some((pattern) =>
    pattern.endsWith('*') ? key.startsWith(pattern.slice(0, -1)) : key === pattern);

/** `/app/*` permits all below `/app`, and `/app*` other keys, too, which cannot be listed. */
const beginning = (pattern) => pattern.replace(/\/?\*$/, '') || '/';

const encoder = new TextEncoder();
const link = (key, text) => element('a', { href: addressOf(key) }, marked(text));

export const v2 = {
  name: 'v2',
  placeholder: '/dir/key',

  async readAccess() {
    const access = await askJSON('access');
    return { ...access, mayRead: access.read.length > 0, mayWrite: access.write.length > 0 };
  },

  hasKeys: async () => Boolean((await read('/', { keysOnly: true })).node.nodes),

  addressOfTyped: (text) => addressOf(`/${text}`.replace(/^\/+/, '/')),

  /** The address names the directory or key that is open, as in `#/config`. */
  open(access, { note, failed, reopen }) {
    const starts = permits(access.read, '/') ? ['/'] : [...new Set(access.read.map(beginning))];
    const asked = keyInAddress() === '/' && !permits(access.read, '/') ? '' : keyInAddress();
    const key = asked || (starts.length === 1 ? starts[0] : '');
    if (!key) return listOfStarts(starts);
    // Keys that are no UTF-8 arrive with U+FFFD in them, and cannot be named here.
    const mayWrite = (name) =>
      access.ui === 'write' && permits(access.write, name) && !name.includes('\uFFFD');
    const tree = new Tree(key.replace(/(.)\/+$/, '$1'), { mayWrite, note, failed });
    tree.run();
    const directory = () => (tree.path ?? below(tree.key)).replace(/[^/]*$/, '');
    return {
      element: tree.element,
      typed: key === '/' ? '' : key,
      way: way(key),
      close: () => tree.close(),
      prefix: directory,
      scan: (keysOnly) => scan(directory(), keysOnly),
      newForm: () => newForm(tree, tree.isMissing ? tree.key : directory(), reopen),
    };
  },
};

function keyInAddress() {
  const text = location.hash.slice(1);
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function listOfStarts(starts) {
  const items = starts.map((key) => element('li', {}, link(key, key)));
  return {
    element: element(
      'div', {},
      element('p', {}, 'You may read these:'), element('ul', { className: 'starts' }, ...items)),
  };
}

/** The directories above the open one. */
function way(key) {
  const parts = key.split('/').filter(Boolean);
  const links = parts.map((part, place) => {
    const isLast = place === parts.length - 1;
    return isLast
      ? element('strong', {}, marked(part)) : link(`/${parts.slice(0, place + 1).join('/')}`, part);
  });
  if (parts.length > 0) links.unshift(element('a', { href: addressOf('/') }, 'All keys'));
  return links.flatMap((item, place) => (place ? [' / ', item] : [item]));
}

function newForm(tree, start, reopen) {
  const save = async ({ key, ...fields }) => {
    await put(key, { ...fields, prevExist: false });
    // Where its directory is open, it has appeared.
    if (tree.folders.has(parent(key))) return;
    if (key === keyInAddress()) reopen();
    else location.hash = addressOf(key);
  };
  return actionForm('Save', save, keyField(start, '/.+'), valueField(), ttlField());
}

/** See `survey.js`. It asks for no version, as a survey may pause for longer than one is kept. */
async function* scan(directory, keysOnly) {
  const files = (node) => (node.dir ? (node.nodes ?? []).flatMap(files) : [node]);
  for (let [limit, after] = [8, '']; after !== undefined;) {
    const query = `recursive=true&keysOnly=${keysOnly}&limit=${limit}&${after}`;
    const text = await (await ask(`${keyPath(directory)}?${query}`)).text();
    const { node, next } = JSON.parse(text);
    yield files(node).map(({ key, value = '' }) => ({
      name: key.slice(directory.length),
      bytes: encoder.encode(key + value).length,
      address: (isGroup) =>
        addressOf(isGroup ? key.slice(0, key.indexOf('/', directory.length)) : key),
    }));
    after = next?.replace(/&version=\d+$/, '');
    limit = nextLimit(limit, text.length);
  }
}
