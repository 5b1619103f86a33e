// Starts the page: who looks at it, and at which keys.

import { element, pause } from './dom.js';
import { askJSON, Refusal, signIn, signOut } from './http.js';
import { put, writeForm } from './key.js';
import { addressOf, parent } from './keys.js';
import { showMembers } from './members.js';
import { Tree } from './tree.js';

const byID = (id) => document.getElementById(id);
const form = byID('sign-in');
let access;
let tree;

/** Patterns are those of roles: a key, or the beginning of keys and a star. */
const permits = (patterns, key) =>
  patterns.some((pattern) =>
    pattern.endsWith('*') ? key.startsWith(pattern.slice(0, -1)) : key === pattern);

/** Keys that are no UTF-8 arrive with U+FFFD in them, and cannot be named here. */
const mayWrite = (key) =>
  access.ui === 'write' && permits(access.write, key) && !key.includes('\uFFFD');

async function enter() {
  access = await askJSON('access');
  byID('user').hidden = !access.auth;
  byID('user-name').textContent = access.user ?? '';
  byID('sign').textContent = access.user ? 'Sign out' : 'Sign in';
  const mustSignIn = access.auth && access.user === null && access.read.length === 0;
  form.hidden = !mustSignIn;
  byID('sign').hidden = mustSignIn;
  byID('new').hidden = access.ui !== 'write' || access.write.length === 0;
  openKey();
}

/** Tries until the member answers. */
async function start() {
  for (;;) {
    try {
      await enter();
      return;
    } catch (error) {
      note(error instanceof Refusal ? error.message : 'The member does not answer.');
    }
    await pause(2);
  }
}

/** The address names the directory or key that is open, as in `#/config`. */
function openKey() {
  tree?.close();
  byID('keys').replaceChildren();
  byID('new-place').replaceChildren();
  note('');
  const starts = permits(access.read, '/') ? ['/'] : [...new Set(access.read.map(beginning))];
  const key = keyInAddress() || (starts.length === 1 ? starts[0] : '');
  byID('path').value = key === '/' ? '' : key;
  showWay(key);
  if (!key) {
    showStarts(starts);
    return;
  }
  tree = new Tree(key.replace(/(.)\/+$/, '$1'), { mayWrite, note, failed });
  byID('keys').replaceChildren(tree.element);
  tree.run();
}

function keyInAddress() {
  const text = location.hash.slice(1);
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** `/app/*` permits all below `/app`, and `/app*` other keys, too, which cannot be listed. */
const beginning = (pattern) => pattern.replace(/\/?\*$/, '') || '/';

function showStarts(starts) {
  if (starts.length === 0) {
    note(access.user ? 'You may read no keys.' : 'Sign in to see keys.');
    return;
  }
  const items = starts.map((key) => element('li', {}, link(key, key)));
  byID('keys').replaceChildren(
    element('p', {}, 'You may read these:'), element('ul', { className: 'starts' }, ...items));
}

/** The directories above the open one. */
function showWay(key) {
  const parts = key.split('/').filter(Boolean);
  const links = parts.map((part, place) => {
    const isLast = place === parts.length - 1;
    return isLast
      ? element('strong', {}, part) : link(`/${parts.slice(0, place + 1).join('/')}`, part);
  });
  if (parts.length > 0) links.unshift(link(permits(access.read, '/') ? '/' : '', 'All keys'));
  byID('way').replaceChildren(...links.flatMap((item, place) => (place ? [' / ', item] : [item])));
}

const link = (key, text) => element('a', { href: addressOf(key) }, text);

/** The keys cannot be read, perhaps because rights have changed. */
async function failed(error) {
  if (!(error instanceof Refusal)) {
    note('The member does not answer. Keys may have changed.');
    return;
  }
  const forbidden = access.user ? `${access.user} may not read this.` : 'Sign in to read this.';
  note(error.status === 401 ? forbidden : error.message);
  const known = JSON.stringify(access);
  try {
    if (JSON.stringify(await askJSON('access')) === known) return;
  } catch (problem) {
    if (problem.status !== 401) return;
    signOut();
  }
  start();
}

function note(text) {
  byID('keys-note').textContent = text;
  byID('keys-note').hidden = !text;
}

form.onsubmit = async (event) => {
  event.preventDefault();
  const [problem] = form.getElementsByClassName('error');
  problem.textContent = '';
  signIn(form.elements.name.value, form.elements.password.value);
  try {
    await enter();
    form.reset();
  } catch (error) {
    signOut();
    problem.textContent = error.status === 401 ? 'Wrong password, or no such user.' : error.message;
  }
};

byID('sign').onclick = () => {
  if (access.user === null) {
    form.hidden = !form.hidden;
    form.elements.name.focus();
    return;
  }
  signOut();
  start();
};

byID('go').onsubmit = (event) => {
  event.preventDefault();
  location.hash = addressOf(`/${byID('path').value}`.replace(/^\/+/, '/'));
};

byID('new').onclick = () => {
  // The directory that is open, or the key that does not exist.
  const value = tree?.isMissing ? tree.key : (tree?.path ?? '/').replace(/[^/]*$/, '');
  const field = element('input', {
    name: 'key', value, required: true, pattern: '/.+', autocapitalize: 'off', spellcheck: false,
  });
  const save = async ({ key, ...fields }) => {
    await put(key, { ...fields, prevExist: false });
    // Where its directory is open, it has appeared.
    if (tree?.folders.has(parent(key))) return;
    if (key === keyInAddress()) openKey();
    else location.hash = addressOf(key);
  };
  byID('new-place').replaceChildren(writeForm({}, save, element('label', {}, 'Key', field)));
  field.focus();
};

addEventListener('hashchange', () => {
  if (!access) return;
  openKey();
  byID('keys-title').focus();
});
showMembers();
start();
