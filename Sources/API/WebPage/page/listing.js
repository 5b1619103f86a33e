// The v3 keys that begin with a prefix, with one row for all that share a name up to a slash.
//
// It asks for the revision once a second, and reads the rows again if that has changed. So a busy
// store costs no more than a quiet one, which a watch could not promise.

import { button, element, pause, visible } from './dom.js';
import {
  addressOf, call, clipped, decoded, groupOf, range, rangeRequest, spanOf, spanOfKey,
} from './gateway.js';
import { kubernetes } from './kubernetes.js';
import { closePane, openPane } from './pane.js';
import { RevisionView } from './revision.js';
import { counted, marked, size, toText } from './text.js';

const pageSize = 100;
const rowsMax = 2000;
/** Reads in one transaction. */
const batchSize = 10;
/** Values may have megabytes. Beyond this much in one round, rows get their previews later. */
const previewBytesMax = 2e6;
const previewLengthMax = 200;

/** A binary value has no use in one line. */
function preview(value) {
  const object = kubernetes(value);
  if (object) return object.summary;
  const start = value.slice(0, 4 * previewLengthMax);
  if (start.includes('\0')) return `(${size(value.length)} of binary data)`;
  return toText(start).slice(0, previewLengthMax);
}

export class Listing {
  /** @param readable the spans that the user may read */
  constructor(prefix, readable, { mayWrite, note, failed }) {
    Object.assign(this, { prefix, readable, mayWrite, note, failed });
    this.directory = prefix.replace(/[^/]*$/, '');
    this.rows = new Map();
    this.room = pageSize;
    this.list = element('ul');
    this.facts = element('span', { className: 'facts' });
    this.more = button('Show more', () => this.change(() => { this.room += pageSize; }));
    this.more.hidden = true;
    const past = element('input', {
      type: 'number', min: 1, placeholder: 'now', id: 'revision',
      onchange: () => this.change(() => { this.pastRevision = Number(past.value) || undefined; }),
    });
    this.element = element(
      'div', { className: 'folder' },
      this.list,
      element(
        'p', { className: 'actions' },
        this.more, this.facts, element('label', { className: 'facts past' }, 'Revision ', past)));
  }

  close() {
    this.isClosed = true;
  }

  change(setting) {
    setting();
    this.isStale = true;
    this.wake?.();
  }

  async run() {
    while (!this.isClosed) {
      await visible();
      const start = Date.now();
      try {
        await this.refresh();
        if (!this.isClosed) this.note('');
      } catch (error) {
        this.shown = undefined;
        if (!this.isClosed) this.failed(error);
      }
      // The page leaves a slow member most of its time.
      const rest = pause(Math.max(1, 4 * (Date.now() - start) / 1000));
      if (!this.isStale) await Promise.race([rest, new Promise((end) => { this.wake = end; })]);
    }
  }

  async refresh() {
    if (this.isStale) this.shown = undefined;
    this.isStale = false;
    const spans = clipped(spanOf(this.prefix), this.readable);
    const options = { count_only: true, revision: this.pastRevision };
    const counts = await Promise.all(spans.map((span) => range(span, options)));
    const revision = this.pastRevision ?? counts[0]?.revision;
    if (revision !== undefined && revision === this.shown) return;
    const { entries, hasMore } = await this.readEntries(spans, revision);
    const isWhole = await this.readDetails(entries, revision);
    if (this.isClosed) return;
    this.show(entries);
    this.shown = isWhole ? revision : undefined;
    this.more.hidden = !hasMore || this.room >= rowsMax;
    const keys = counted(counts.reduce((sum, { count }) => sum + count, 0), 'key');
    this.facts.textContent = spans.length === 0
      ? 'You may read no keys here.'
      : `${keys} at revision ${revision}${hasMore ? '. Open a longer prefix to find one.' : ''}`;
  }

  /** Skips the keys of each group. An entry is a key without its value, or { key, isGroup }. */
  async readEntries(spans, revision) {
    const entries = [];
    let next = '\0';
    for (const [first, end] of spans) {
      for (next = next > first ? next : first; next < end && entries.length <= this.room;) {
        const { kvs, more } = await range([next, end], { limit: 101, keys_only: true, revision });
        for (const kv of kvs) {
          if (kv.key < next) continue;
          const group = groupOf(kv.key, this.prefix);
          entries.push(group ? { key: group, isGroup: true } : kv);
          [, next] = group ? spanOf(group) : spanOfKey(kv.key);
        }
        if (!more) break;
      }
    }
    return { entries: entries.slice(0, this.room), hasMore: entries.length > this.room };
  }

  /** Adds the counts of groups and the previews of keys. Returns false if some have to wait. */
  async readDetails(entries, revision) {
    const reads = entries.flatMap((entry) => {
      if (entry.isGroup) {
        entry.count = 0;
        return clipped(spanOf(entry.key), this.readable).map((span) => ({ entry, span }));
      }
      const known = this.rows.get(entry.key)?.entry;
      entry.preview = known?.changed === entry.changed ? known.preview : undefined;
      return entry.preview === undefined ? [{ entry, span: spanOfKey(entry.key) }] : [];
    }).sort((a, b) => Boolean(b.entry.isGroup) - Boolean(a.entry.isGroup));
    for (let bytes = 0; reads.length > 0;) {
      if (bytes > previewBytesMax) return false;
      const batch = reads.splice(0, batchSize);
      const success = batch.map(({ entry, span }) =>
        ({ request_range: rangeRequest(span, { revision, count_only: entry.isGroup }) }));
      const { responses } = await call('kv/txn', { success });
      batch.forEach(({ entry }, place) => {
        const { kvs = [], count = 0 } = responses[place].response_range;
        const value = kvs.map(decoded)[0]?.value ?? '';
        bytes += value.length;
        if (entry.isGroup) entry.count += Number(count);
        else entry.preview = preview(value);
      });
    }
    return true;
  }

  show(entries) {
    const isFirst = !this.hasShown;
    this.hasShown = true;
    const keys = new Set(entries.map(({ key }) => key));
    for (const [key, row] of this.rows) if (!keys.has(key)) row.end();
    let place = this.list.firstElementChild;
    for (const entry of entries) {
      while (place && place.dataset.key < entry.key) place = place.nextElementSibling;
      if (!this.rows.has(entry.key)) {
        this.rows.set(entry.key, new Row(this, entry));
        this.list.insertBefore(this.rows.get(entry.key).element, place);
      }
      this.rows.get(entry.key).update(entry);
    }
    if (isFirst) this.rows.get(this.prefix)?.toggle();
  }
}

/** A group leads to its keys, and a key opens. */
class Row {
  constructor(listing, { key, isGroup }) {
    this.listing = listing;
    const name = toText(key.slice(listing.directory.length) || key);
    this.preview = element('span', { className: 'preview' });
    this.left = element('span', { className: 'left' });
    this.button = isGroup
      ? element('a', { href: addressOf(key), className: 'row' })
      : Object.assign(button('', () => this.toggle(), 'row'), { ariaExpanded: false });
    this.button.append(
      element('span', { className: 'name' }, marked(name)), this.preview, this.left);
    this.element = element('li', {}, this.button);
    this.element.dataset.key = key;
  }

  update(entry) {
    const old = this.entry;
    this.entry = entry;
    this.element.classList.remove('ended');
    this.left.textContent =
      entry.isGroup ? counted(entry.count, 'key') : entry.lease ? 'lease' : '';
    if (entry.preview !== old?.preview) {
      this.preview.replaceChildren(marked(entry.preview ?? '', 'line'));
    }
    if (old && (old.changed !== entry.changed || old.count !== entry.count)) {
      this.button.animate({ backgroundColor: ['var(--changed)', 'transparent'] }, 2000);
    }
    this.view?.show(entry, this.listing.pastRevision);
  }

  /** The key has left the list. It stays in sight while it is open. */
  end() {
    if (!this.view) {
      this.element.remove();
      this.listing.rows.delete(this.entry.key);
      return;
    }
    this.view.showEnd(this.listing.pastRevision).then((isGone) => {
      this.element.classList.toggle('ended', isGone);
    });
  }

  toggle() {
    this.button.ariaExpanded = !this.view;
    if (this.view) {
      closePane(this.view.element);
      this.view = null;
      if (this.element.classList.contains('ended')) this.end();
      return;
    }
    const { listing, entry } = this;
    this.view = new RevisionView(entry.key, listing.mayWrite(entry.key), () => listing.wake?.());
    this.view.show(entry, listing.pastRevision);
    openPane(this.view.element, this.element, () => this.toggle());
  }
}
