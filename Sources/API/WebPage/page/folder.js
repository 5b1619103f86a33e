// An open directory, and its entries.

import { button, countDown, element } from './dom.js';
import { count, read } from './http.js';
import { KeyView } from './key.js';
import { addressOf, below, nameIn, parent } from './keys.js';
import { closePane, closePaneOfRemovedRow, openPane } from './pane.js';
import { marked } from './text.js';

const pageSize = 100;
/** No more entries of a directory are read again at a time. */
const againMax = 2000;
/** Directories of every fourth level offer to be shown alone, as each level is indented. */
const depthStep = 4;
const previewLengthMax = 200;

export class Folder {
  constructor(tree, key, depth) {
    Object.assign(this, { tree, key, depth });
    this.rows = new Map();
    /** Entries up to this key are left out. */
    this.start = undefined;
    /** Entries behind this key are not loaded. */
    this.last = undefined;
    /** How many entries may be shown. Changes may add a page to them. */
    this.room = pageSize;
    /** The number of entries, as far as it is known. */
    this.total = 0;
    this.reading = Promise.resolve();
    this.list = element('ul');
    this.nothing = element('p', { className: 'facts', hidden: true });
    this.top = element('p', { hidden: true }, this.makeSearch());
    this.count = element('span', { className: 'facts' });
    this.more = button('Show more', () => this.load().catch((error) => tree.note(error.message)));
    this.end = element('p', { className: 'actions', hidden: true }, this.more, this.count);
    const isDeep = depth > 0 && depth % depthStep === 0;
    this.element = element(
      'div', { className: 'folder' },
      isDeep && element('a', { href: addressOf(key) }, `Show ${key} alone`),
      this.top, this.list, this.nothing, this.end);
    tree.folders.set(key, this);
  }

  /** A way to keys that are many pages away. */
  makeSearch() {
    let timer;
    return element('input', {
      type: 'search', ariaLabel: 'Go to name', placeholder: 'Go to name …', autocapitalize: 'off',
      spellcheck: false,
      oninput: ({ target }) => {
        clearTimeout(timer);
        timer = setTimeout(() => this.startAt(target.value), 200);
      },
    });
  }

  startAt(name) {
    const [wanted] = name.replace(/^\/+/, '').split('/');
    this.start = wanted ? `${below(this.key)}${justBefore(wanted)}` : undefined;
    this.room = pageSize;
    this.again().catch((error) => this.tree.note(error.message));
  }

  /** Shows one key as if it were alone. */
  showOnly(node) {
    this.only = node.key;
    this.put(node).toggle();
  }

  /** Reads the next page. */
  load() {
    return this.inTurn(() => this.readPage(pageSize, this.last ?? this.start));
  }

  /** Reads all that is shown once more. Returns the index of the store. */
  again() {
    return this.inTurn(async () => {
      if (this.only) {
        const { index, node } = await read(this.only);
        this.put(node);
        return index;
      }
      try {
        return await this.readPage(Math.min(this.room, againMax), this.start, true);
      } catch (error) {
        // If it was deleted, the directory above removes it.
        if (error.status !== 404 || this.depth === 0) throw error;
        return Infinity;
      }
    });
  }

  inTurn(work) {
    const result = this.reading.then(work);
    this.reading = result.catch(() => {});
    return result;
  }

  /** @param isWhole whether entries go that are not in the page */
  async readPage(limit, after, isWhole = false) {
    // Events that come before the page may be newer than it.
    const early = [];
    this.early = early;
    let page;
    try {
      page = await read(below(this.key), { limit, after });
    } finally {
      this.early = null;
      if (!page) early.forEach((act) => act());
    }
    const nodes = page.node.nodes ?? [];
    const keys = new Set(nodes.map(({ key }) => key));
    /** Keys behind this one come with the next page. */
    this.last = page.next && nodes.at(-1)?.key;
    if (isWhole) {
      const gone = { action: 'gone', node: { modifiedIndex: page.index } };
      for (const [key, row] of this.rows) {
        if (!this.covers(key)) row.remove();
        else if (!keys.has(key)) row.end(gone);
      }
    }
    nodes.forEach((node) => this.put(node));
    this.room = Math.max(pageSize, this.rows.size);
    early.forEach((act) => act());
    this.showCount();
    if (this.last) {
      this.total = await count(below(this.key));
      this.showCount();
    }
    return page.index;
  }

  showCount() {
    this.nothing.hidden = this.rows.size > 0;
    this.nothing.textContent = this.start ? 'No name follows.' : 'There are no keys here.';
    this.end.hidden = !this.last;
    this.top.hidden = !this.last && !this.start && this.rows.size <= pageSize;
    const shown = this.rows.size.toLocaleString();
    this.count.textContent = this.total ? `${shown} of ${this.total.toLocaleString()}` : '';
  }

  /** Watches say nothing of TTLs that are renewed. */
  async renewTTLs() {
    if (![...this.rows.values()].some(({ node }) => node.ttl !== undefined)) return;
    const { node } = this.only
      ? await read(this.only)
      : await read(below(this.key), { limit: againMax, after: this.start, keysOnly: true });
    for (const fresh of node.nodes ?? [node]) this.rows.get(fresh.key)?.renewTTL(fresh);
  }

  /** Whether a key belongs to what is shown. */
  covers(key) {
    return this.only ? key === this.only : !(key <= this.start) && !(key > this.last);
  }

  /** A node that has changed. */
  take(node, event) {
    if (this.early) {
      this.early.push(() => this.take(node, event));
      return;
    }
    if (event && !event.prevNode) this.total += 1;
    if (this.covers(node.key)) this.put(node, event);
    if (this.rows.size > this.room + pageSize) this.cut();
    this.showCount();
  }

  /** A node that was deleted. */
  takeEnd(event) {
    if (this.early) {
      this.early.push(() => this.takeEnd(event));
      return;
    }
    this.total -= 1;
    this.rows.get(event.node.key)?.end(event);
    this.showCount();
  }

  /** Keeps a directory small that grows while it is open. */
  cut() {
    this.total = this.last ? this.total : this.rows.size;
    for (const item of [...this.list.children].slice(this.room)) {
      this.rows.get(item.dataset.key).remove();
    }
    this.last = this.list.lastElementChild.dataset.key;
  }

  put(node, event) {
    const known = this.rows.get(node.key);
    if (known) {
      known.update(node, event);
      return known;
    }
    const row = new Row(this, node);
    this.rows.set(node.key, row);
    this.list.insertBefore(row.element, this.firstBehind(node.key));
    if (event) row.flash();
    return row;
  }

  firstBehind(key) {
    const items = this.list.children;
    let [low, high] = [0, items.length];
    // Mostly it is the last.
    if (high > 0 && items[high - 1].dataset.key < key) return null;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (items[middle].dataset.key < key) low = middle + 1;
      else high = middle;
    }
    return items[low] ?? null;
  }
}

/** The last possible name in front of those that begin with `text`. */
function justBefore(text) {
  const letters = [...text];
  const last = letters.pop().codePointAt(0);
  return `${letters.join('')}${String.fromCodePoint(last - 1)}\u{10FFFF}`;
}

/** An entry of an open directory. */
class Row {
  constructor(folder, node) {
    this.folder = folder;
    this.name = element('span', { className: 'name' });
    this.preview = element('span', { className: 'preview' });
    this.left = element('span', { className: 'left' });
    this.button = button('', () => this.toggle(), 'row');
    this.button.append(this.name, this.preview, this.left);
    this.button.ariaExpanded = false;
    this.element = element('li', {}, this.button);
    this.element.dataset.key = node.key;
    this.update(node);
  }

  get isOpen() {
    return this.button.ariaExpanded === 'true';
  }

  update(node, event) {
    // Events may come after a newer state was read.
    if (this.node && node.modifiedIndex < this.node.modifiedIndex) return;
    const isChanged = event && node.value !== this.node?.value;
    const wasDirectory = this.node?.dir;
    if (this.node && wasDirectory !== node.dir) this.close();
    this.node = node;
    this.element.classList.remove('ended');
    this.view?.element.classList.remove('ended');
    this.name.replaceChildren(marked(nameIn(node.key)), node.dir ? '/' : '');
    this.preview.replaceChildren(marked((node.value ?? '').slice(0, previewLengthMax), 'line'));
    countDown(this.left, node.ttl);
    if (node.value !== undefined) this.view?.show(node, event);
    if (isChanged) this.flash();
  }

  /** Leaves the index alone, as the value may have changed as well. */
  renewTTL({ modifiedIndex, ttl, expiration }) {
    if (modifiedIndex < this.node.modifiedIndex) return;
    Object.assign(this.node, { ttl, expiration });
    countDown(this.left, ttl);
  }

  flash() {
    this.flashing?.cancel();
    const colors = ['var(--changed)', 'transparent'];
    this.flashing = this.button.animate({ backgroundColor: colors }, 2000);
  }

  /** The key was deleted. It stays in sight while it is open. */
  end(event) {
    const isEnded = this.element.classList.contains('ended');
    if (isEnded || event.node.modifiedIndex < this.node.modifiedIndex) return;
    if (!this.view) {
      this.remove();
      return;
    }
    countDown(this.left);
    this.element.classList.add('ended');
    this.view.element.classList.add('ended');
    this.view.ended(event);
  }

  remove() {
    this.close();
    this.element.remove();
    this.folder.rows.delete(this.node.key);
  }

  close() {
    this.button.ariaExpanded = false;
    if (this.view) closePane(this.view.element);
    this.button.nextElementSibling?.remove();
    this.view = null;
    this.folder.tree.forget(this.node.key);
    closePaneOfRemovedRow();
  }

  async toggle() {
    if (this.isOpen) {
      if (this.element.classList.contains('ended')) this.remove();
      else this.close();
      return;
    }
    this.button.ariaExpanded = true;
    const { tree, depth } = this.folder;
    try {
      if (this.node.dir) {
        const folder = new Folder(tree, this.node.key, depth + 1);
        this.element.append(folder.element);
        await folder.load();
        return;
      }
      // Lists of long values come without them.
      if (this.node.value === undefined) this.update((await read(this.node.key)).node);
      if (!this.isOpen || this.view) return;
      this.view = new KeyView(this.node, tree.mayWrite(this.node.key));
      openPane(this.view.element, this.element, () => this.toggle());
    } catch (error) {
      this.close();
      tree.note(error.message);
    }
  }
}
