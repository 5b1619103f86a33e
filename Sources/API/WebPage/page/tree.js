// A directory or a key, what is open below it, and how it changes.

import { element, pause, visible } from './dom.js';
import { Folder } from './folder.js';
import { History } from './history.js';
import { events, read } from './http.js';
import { below, parent } from './keys.js';

/** Seconds. After a longer interruption all is read again, not only what has changed. */
const absenceMax = 30;
/** Seconds between looks at TTLs, as watches say nothing of those that are renewed. */
const renewalPause = 5;
const historyCleared = 401;
/** If there are more changes in a second, all that is shown is read again instead. */
const changesMax = 300;

export class Tree {
  /**
   * @param mayWrite says whether the page offers changes of a key
   * @param note shows a text
   * @param failed gets what interrupts the changes
   */
  constructor(key, { mayWrite, note, failed }) {
    Object.assign(this, { key, mayWrite, note, failed });
    /** The open directories by their keys. */
    this.folders = new Map();
    this.element = element('div');
    this.stop = new AbortController();
  }

  close() {
    this.stop.abort();
  }

  /** Shows the tree, and its changes until it is closed. */
  async run() {
    const { signal } = this.stop;
    this.renewTTLs();
    let wait = 1;
    while (!signal.aborted) {
      await visible();
      // Browsers have six connections to a member, for all of its pages.
      const hiding = new AbortController();
      const hide = () => document.hidden && hiding.abort();
      document.addEventListener('visibilitychange', hide);
      try {
        if (Date.now() - this.seenAt > absenceMax * 1000) this.index = undefined;
        if (this.index === undefined) await this.read();
        this.note('');
        wait = 1;
        await this.follow(AbortSignal.any([signal, hiding.signal]));
      } catch (error) {
        if (signal.aborted) return;
        if (!hiding.signal.aborted) this.interrupted(error);
      } finally {
        document.removeEventListener('visibilitychange', hide);
      }
      if (hiding.signal.aborted) continue;
      await pause(wait);
      wait = Math.min(wait * 2, 10);
    }
  }

  interrupted(error) {
    if (error.code === historyCleared) this.index = undefined;
    else this.failed(error);
    if (error.status === 404) this.showMissing(error.index);
  }

  /** Shows all that is open as it is. */
  async read() {
    if (this.folders.size > 0) {
      const folders = [...this.folders.values()];
      this.index = Math.min(...(await Promise.all(folders.map((folder) => folder.again()))));
      return;
    }
    const { index, node } = await readEither(this.key);
    this.isMissing = false;
    this.path = node.dir ? below(this.key) : this.key;
    const root = new Folder(this, node.dir ? this.key : parent(this.key), 0);
    this.element.replaceChildren(root.element);
    if (node.dir) await root.load();
    else root.showOnly(node);
    this.index = index;
  }

  /** Shows the changes since the tree was read. */
  async follow(signal) {
    const { index, batches } = await events(this.path, this.index + 1, signal);
    // That of another store.
    if (index < this.index) {
      this.index = undefined;
      return;
    }
    let [number, second] = [0, Date.now()];
    try {
      for await (const batch of batches) {
        if (Date.now() - second > 1000) [number, second] = [0, Date.now()];
        number += batch.length;
        if (number > changesMax) this.index = undefined;
        else batch.forEach((event) => this.apply(event));
        if (this.index === undefined) return;
      }
    } finally {
      this.seenAt = Date.now();
    }
  }

  apply(event) {
    const { node } = event;
    if (this.index !== undefined) this.index = node.modifiedIndex;
    if (isEnd(event)) {
      this.folders.get(parent(node.key))?.takeEnd(event);
      // All of it is gone, so it is read again.
      if (this.path.startsWith(below(node.key))) this.index = undefined;
      return;
    }
    this.folders.get(parent(node.key))?.take(node, event);
    // The directories above may be new, too.
    for (let key = parent(node.key); key !== '/'; key = parent(key)) {
      const folder = this.folders.get(parent(key));
      if (folder && !folder.rows.has(key)) {
        folder.take({ key, dir: true, modifiedIndex: node.modifiedIndex });
      }
    }
  }

  /** @param index the store's, if it said that there is no such key */
  showMissing(index) {
    this.index = undefined;
    this.folders.clear();
    if (this.isMissing || !index) return;
    this.isMissing = true;
    const history = new History(this.key);
    this.element.replaceChildren(history.element);
    history.open(index + 1);
  }

  async renewTTLs() {
    while (!this.stop.signal.aborted) {
      await pause(renewalPause);
      await visible();
      // `run` says what fails.
      await Promise.allSettled([...this.folders.values()].map((folder) => folder.renewTTLs()));
    }
  }

  forget(key) {
    for (const other of this.folders.keys()) {
      if (other === key || other.startsWith(below(key))) this.folders.delete(other);
    }
  }
}

const isEnd = ({ action }) => ['delete', 'expire', 'compareAndDelete'].includes(action);

/** A role may permit the key or what is below it, and these differ by a slash. */
async function readEither(key) {
  if (key === '/') return read(key);
  try {
    return await read(key);
  } catch (error) {
    if (error.status !== 401) throw error;
    return read(below(key));
  }
}
