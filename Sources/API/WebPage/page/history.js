// What happened to a key, also before it was deleted.

import { button, element, pause } from './dom.js';
import { events } from './http.js';
import { marked } from './text.js';

const pageSize = 10;
const shownLengthMax = 1000;
/** Seconds. Events of the past follow the headers of an answer at once. */
const silence = 0.5;
const historyCleared = 401;

/** The events of one key, the newest first, as far as the member remembers them. */
export class History {
  constructor(key) {
    this.key = key;
    this.list = element('ol');
    this.note = element('p', { className: 'facts' });
    this.more = button('Earlier', () => this.load());
    this.element = element(
      'div', { className: 'history', hidden: true, tabIndex: -1, ariaLabel: 'History' },
      this.list, element('p', { className: 'actions' }, this.more, this.note));
  }

  /** Shows the events before an index. */
  open(end) {
    this.end = end;
    this.list.replaceChildren();
    this.element.hidden = false;
    return this.load();
  }

  /** An event that happens now. */
  add(event) {
    if (!this.element.hidden) this.list.prepend(item(event));
  }

  async load() {
    this.more.hidden = true;
    this.note.textContent = 'Searching …';
    try {
      const { found, isAll } = await eventsBefore(this.key, this.end);
      this.list.append(...found.map(item));
      this.end = found.at(-1)?.node.modifiedIndex ?? this.end;
      this.more.hidden = isAll;
      const which = this.list.hasChildNodes() ? 'earlier changes' : 'changes of this key';
      this.note.textContent = isAll ? `The member remembers no ${which}.` : '';
    } catch (error) {
      this.more.hidden = false;
      this.note.textContent = error.message;
    }
  }
}

const verbs = {
  set: 'set', create: 'created', update: 'changed', compareAndSwap: 'changed',
  delete: 'deleted', compareAndDelete: 'deleted', expire: 'expired',
};

function item({ action, node }) {
  const { value, modifiedIndex } = node;
  const text = value?.length > shownLengthMax ? `${value.slice(0, shownLengthMax)}…` : value;
  return element(
    'li', {},
    element('span', { className: 'facts' }, `${modifiedIndex} ${verbs[action] ?? action}`),
    value !== undefined
      && element('pre', { className: value ? '' : 'empty' }, marked(text, 'block')));
}

/** The last events before an index: a page of them, or all if there are fewer. */
async function eventsBefore(key, end) {
  for (let span = 100; ; span *= 10) {
    let first = Math.max(1, end - span);
    let isAll = first === 1;
    let found;
    try {
      found = await eventsBetween(key, first, end);
    } catch (error) {
      if (error.code !== historyCleared) throw error;
      // "the requested history has been cleared [OLDEST/REQUESTED]"
      const oldest = Number(/\[(\d+)\//.exec(error.cause)?.[1]);
      // More may be cleared until the next request arrives.
      first = oldest + Math.ceil((end - oldest) / 100);
      found = first < end ? await eventsBetween(key, first, end) : [];
      isAll = true;
    }
    if (isAll || found.length >= pageSize) {
      isAll &&= found.length <= pageSize;
      return { found: found.slice(-pageSize).reverse(), isAll };
    }
  }
}

/** The events from `first` on that come before `end`. */
async function eventsBetween(key, first, end) {
  const found = [];
  const stop = new AbortController();
  try {
    const { batches } = await events(key, first, stop.signal);
    // Mostly there is an event at `end`, or one just before it. Otherwise silence is the end.
    while ((found.at(-1)?.node.modifiedIndex ?? 0) < end - 1) {
      const next = await Promise.race([batches.next(), pause(silence)]);
      if (!next || next.done) break;
      const inside = next.value.filter(({ node }) => node.modifiedIndex < end);
      found.push(...inside);
      if (inside.length < next.value.length) break;
    }
    return found;
  } finally {
    stop.abort();
  }
}
