// The two tools that read all keys below the open place: the search, and the sizes.
//
// Both get a `scan`: an async iterator of arrays of { name, bytes, address }. `name` is the text
// after the place, and `bytes` the size of key and value.

import { button, element, replaceChildren } from './dom.js';
import { counted, marked, size } from './text.js';

const place = document.getElementById('survey');
/** A survey pauses after this much, so that a click does not read a whole large store. */
const step = { keys: 200_000, bytes: 100e6, matches: 200 };
const groupsShownMax = 30;
let current = null;

/** Pages grow or shrink towards a megabyte. */
export const nextLimit = (limit, bytes) =>
  Math.max(1, Math.min(5000, limit * 8, Math.floor(limit * 1e6 / (bytes + 1))));

export function closeSurvey() {
  current = null;
  place.replaceChildren();
}

/** Shows a panel with a title, and returns the means to fill it. */
export function openSurvey(title, list) {
  const state = element('span', { className: 'facts', role: 'status' });
  const more = element('button', { type: 'button', hidden: true }, 'Go on');
  place.replaceChildren(element(
    'section', { className: 'survey' },
    element(
      'div', { className: 'title' }, element('h3', {}, ...title), button('Close', closeSurvey)),
    list, element('p', { className: 'actions' }, state, more)));
  current = list;
  return {
    isOpen: () => current === list,
    say: (text) => { state.textContent = text; },
    async waitForClick() {
      more.hidden = false;
      await new Promise((end) => { more.onclick = end; });
      more.hidden = true;
    },
  };
}

/** @param take gets each page, and returns the number of lines that it has added */
async function run(panel, scan, take, summary) {
  let [keys, spent] = [0, { keys: 0, bytes: 0, matches: 0 }];
  try {
    panel.say('Reading …');
    for await (const page of scan) {
      for (let start = 0; start < page.length; start += step.matches) {
        if (Object.keys(step).some((kind) => spent[kind] >= step[kind])) {
          panel.say(`${summary(keys)} so far.`);
          await panel.waitForClick();
          spent = { keys: 0, bytes: 0, matches: 0 };
        }
        if (!panel.isOpen()) return;
        const part = page.slice(start, start + step.matches);
        keys += part.length;
        spent.keys += part.length;
        spent.bytes += part.reduce((sum, { bytes }) => sum + bytes, 0);
        spent.matches += take(part);
      }
      panel.say(`${summary(keys)} …`);
    }
    panel.say(`${summary(keys)}.`);
  } catch (error) {
    panel.say(error.message);
  }
}

/** A pattern has `*` or `?` and fits the whole key. Another text may stand anywhere in it. */
export function matcher(query) {
  const wanted = query.toLowerCase();
  if (!/[*?]/.test(wanted)) return (key) => key.toLowerCase().includes(wanted);
  const pattern = [...wanted];
  return (key) => {
    const text = [...key.toLowerCase()];
    // Only the last star is tried again, so no pattern takes exponential time.
    let [p, t, star, resume] = [0, 0, -1, 0];
    while (t < text.length) {
      if (pattern[p] === '*') [star, resume] = [p++, t];
      else if (pattern[p] === '?' || pattern[p] === text[t]) [p, t] = [p + 1, t + 1];
      else if (star < 0) return false;
      else [p, t] = [star + 1, ++resume];
    }
    return pattern.slice(p).every((letter) => letter === '*');
  };
}

const within = (prefix) => (prefix && prefix !== '/' ? [' below ', marked(prefix)] : []);
const link = (address, text) => element('a', { href: address, className: 'name' }, marked(text));

export function search(query, prefix, scan) {
  const list = element('ul', { className: 'found' });
  const fits = matcher(query);
  const take = (page) => {
    const found = page.filter(({ name }) => fits(prefix + name));
    list.append(
      ...found.map(({ name, address }) => element('li', {}, link(address(), prefix + name))));
    return found.length;
  };
  const panel = openSurvey([`Keys like “${query}”`, ...within(prefix)], list);
  run(panel, scan, take, (keys) => `Found ${list.childElementCount} in ${counted(keys, 'key')}`);
}

/** Sums keys and values for each name up to its first slash. */
export function sizes(prefix, scan) {
  const body = element('tbody');
  let [groups, total] = [[], 0];
  const take = (page) => {
    for (const { name, bytes, address } of page) {
      const slash = name.indexOf('/', prefix ? 0 : 1);
      const group = slash < 0 ? name : name.slice(0, slash + 1);
      // The keys of a group follow each other.
      if (groups.at(-1)?.name !== group) {
        groups.push({ name: group, keys: 0, bytes: 0, address: address(slash >= 0) });
      }
      groups.at(-1).keys += 1;
      groups.at(-1).bytes += bytes;
      total += bytes;
    }
    const bySize = (a, b) => b.bytes - a.bytes;
    groups = [...groups.slice(0, -1).sort(bySize).slice(0, groupsShownMax), groups.at(-1)];
    replaceChildren(body, groups.toSorted(bySize).slice(0, groupsShownMax).map((group) => element(
      'tr', {},
      element('td', {}, link(group.address, group.name || prefix)),
      element('td', {}, element('meter', { value: group.bytes / total })),
      element('td', {}, size(group.bytes)), element('td', {}, counted(group.keys, 'key')))));
    return 0;
  };
  const panel = openSurvey(['Largest', ...within(prefix)], element('table', {}, body));
  run(panel, scan, take, (keys) => `${size(total)} in ${counted(keys, 'key')}`);
}
