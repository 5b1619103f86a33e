// Starts the page: who looks at it, and at which keys.

import { pause } from './dom.js';
import { askJSON, Refusal, signIn, signOut } from './http.js';
import { showMembers } from './members.js';
import { closePane } from './pane.js';
import { showPlots } from './plots.js';
import { closeSurvey, search, sizes } from './survey.js';
import { offerTop } from './top.js';
import { v2 } from './v2.js';
import { v3 } from './v3.js';

const byID = (id) => document.getElementById(id);
const form = byID('sign-in');
/** The key space that is shown, and what its user may do there. */
let space;
let access;
/** The open place in that space. */
let place;
/** Counts the calls of `enter`, so that only the last one shows its result. */
let turn = 0;

const spaceInAddress = () =>
  location.hash.length > 1 && (location.hash.startsWith('#v3') ? v3 : v2);

/** Without an address the page shows v3, unless v2 is in use. */
async function chooseSpace() {
  if (spaceInAddress()) return spaceInAddress();
  return (await askJSON('access', { api: null })).auth || (await v2.hasKeys()) ? v2 : v3;
}

async function enter() {
  const own = ++turn;
  closeSurvey();
  const chosen = await chooseSpace();
  if (own === turn) showSpace(chosen);
  const found = await chosen.readAccess();
  if (own !== turn) return;
  access = found;
  byID('user').hidden = !access.auth;
  byID('user-name').textContent = access.user ?? '';
  byID('sign').textContent = access.user ? 'Sign out' : 'Sign in';
  const mustSignIn = access.auth && access.user === null && !access.mayRead;
  form.hidden = !mustSignIn;
  byID('sign').hidden = mustSignIn;
  openPlace();
}

function showSpace(chosen) {
  if (chosen === space) return;
  [space, access] = [chosen, undefined];
  closePlace();
  form.hidden = byID('user').hidden = true;
  for (const { name } of [v2, v3]) byID(name).ariaCurrent = name === space.name ? 'page' : null;
  byID('path').placeholder = space.placeholder;
  byID('api').textContent = space.name;
}

/** Tries until the member answers. */
async function start() {
  for (;;) {
    const own = turn + 1;
    try {
      await enter();
      return;
    } catch (error) {
      if (own !== turn) return;
      // The password has changed.
      if (error.status === 401 && space) signOut(space.name);
      note(error instanceof Refusal ? error.message : 'The member does not answer.');
    }
    await pause(2);
    if (own !== turn) return;
  }
}

function closePlace() {
  place?.close?.();
  place = undefined;
  closePane();
  for (const id of ['keys', 'new-place', 'way']) byID(id).replaceChildren();
  for (const id of ['new', 'sizes', 'leases', 'find']) byID(id).hidden = true;
  note('');
}

function openPlace() {
  closePlace();
  if (!access.mayRead) {
    note(access.user ? 'You may read no keys.' : 'Sign in to see keys.');
    return;
  }
  place = space.open(access, { note, failed, reopen: openPlace });
  byID('keys').replaceChildren(place.element);
  byID('way').replaceChildren(...(place.way ?? []));
  byID('path').value = place.typed ?? '';
  byID('new').hidden = !place.newForm || access.ui !== 'write' || !access.mayWrite;
  byID('sizes').hidden = byID('find').hidden = !place.scan;
  byID('leases').hidden = !place.showLeases;
}

/** The keys cannot be read, perhaps because rights have changed. */
async function failed(error) {
  if (!(error instanceof Refusal)) {
    note('The member does not answer. Keys may have changed.');
    return;
  }
  const forbidden = access.user ? `${access.user} may not read this.` : 'Sign in to read this.';
  note(error.status === 401 ? forbidden : error.message);
  const [asked, known] = [space, JSON.stringify(access)];
  try {
    if (JSON.stringify(await asked.readAccess()) === known) return;
  } catch (problem) {
    if (problem.status !== 401) return;
    signOut(asked.name);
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
  const { name } = space;
  problem.textContent = '';
  signIn(name, form.elements.name.value, form.elements.password.value);
  try {
    await enter();
    form.reset();
  } catch (error) {
    signOut(name);
    problem.textContent = error.status === 401 ? 'Wrong password, or no such user.' : error.message;
  }
};

byID('sign').onclick = () => {
  if (access.user === null) {
    form.hidden = !form.hidden;
    form.elements.name.focus();
    return;
  }
  signOut(space.name);
  start();
};

byID('go').onsubmit = (event) => {
  event.preventDefault();
  location.hash = space.addressOfTyped(byID('path').value);
};

byID('find').onsubmit = (event) => {
  event.preventDefault();
  search(byID('find').elements.query.value, place.prefix(), place.scan(true));
};

byID('sizes').onclick = () => sizes(place.prefix(), place.scan(false));
byID('leases').onclick = () => place.showLeases();

byID('new').onclick = () => {
  const newForm = place.newForm();
  byID('new-place').replaceChildren(newForm);
  newForm.elements.key.focus();
};

addEventListener('hashchange', async () => {
  if (access && spaceInAddress() === space) openPlace();
  else await start();
  byID('keys-title').focus();
});
showMembers();
showPlots();
offerTop(() => space?.name);
start();
