// One open v3 key: its value, revisions, lease and history, and the forms that change it.

import { button, countDown, element } from './dom.js';
import { actionForm, isText, lineEnd, valueField } from './forms.js';
import { addressOf, call, get, leaseName, unlessChanged } from './gateway.js';
import { kubernetes } from './kubernetes.js';
import { exactText, marked, size, toBytes, toText } from './text.js';
import { objectLines, ValueView } from './value.js';

const historyPageSize = 10;
const historyBytesMax = 1000;
const historyLinesMax = 300;
/** A lease is renewed without a new revision, so its time is read again after this. */
const leaseMilliseconds = 2000;

export class RevisionView {
  /** @param changed is called after a write */
  constructor(key, mayWrite, changed) {
    Object.assign(this, { key, changed });
    this.value = new ValueView();
    this.facts = element('dl');
    this.left = element('span');
    this.note = element('p', { className: 'error', role: 'status' });
    this.place = element('div');
    this.editButton = button('Edit', () => this.edit());
    this.changes = element(
      'span', { className: 'change', hidden: true },
      ...(mayWrite ? [this.editButton, button('Delete', () => this.askToDelete())] : []));
    this.historyButton = button('History', () => this.showHistory());
    this.versions = element('ol');
    this.historyNote = element('span', { className: 'facts' });
    this.earlier = button('Earlier', () => this.loadHistory());
    this.history = element(
      'div', { className: 'history', hidden: true, tabIndex: -1, ariaLabel: 'History' },
      this.versions, element('p', { className: 'actions' }, this.earlier, this.historyNote));
    this.element = element(
      'section', { className: 'key', ariaLabel: toText(key) },
      element('h2', {}, marked(toText(key))), this.value.element, this.note,
      element(
        'p', { className: 'actions' },
        this.changes, this.historyButton, ...this.value.buttons,
        element('a', { href: addressOf(key) }, 'Link')),
      this.place, this.facts, this.history);
  }

  /** @param past the revision that the listing shows, unless that is the newest */
  async show({ changed }, past) {
    this.changes.hidden = past !== undefined || !this.kv;
    if (changed === this.wanted) return;
    this.wanted = changed;
    try {
      const kv = await get(this.key, past);
      if (kv && changed === this.wanted) this.take(kv, past);
    } catch (error) {
      this.wanted = undefined;
      this.note.textContent = error.message;
    }
  }

  /** The listing lacks the key. Returns false if other keys have only pushed it out. */
  async showEnd(past) {
    const kv = await get(this.key, past).catch(() => this.kv);
    if (kv) {
      this.show(kv, past);
      return false;
    }
    this.wanted = undefined;
    this.changes.hidden = true;
    const state = past ? `does not exist at revision ${past}` : 'was deleted';
    this.note.textContent = `This key ${state}. The value is of revision ${this.kv?.changed}.`;
    return true;
  }

  take(kv, past) {
    this.kv = kv;
    this.note.textContent = '';
    this.changes.hidden = past !== undefined;
    this.value.show(kv.value);
    this.editButton.hidden = this.value.text === null || !isText(this.value.text)
      || Boolean(this.value.object);
    const facts = [
      ['Changed', `at revision ${kv.changed}`], ['Created', `at revision ${kv.created}`],
      ['Version', kv.version], ['Size', size(kv.value.length)],
      kv.lease && ['Lease', `${leaseName(kv.lease)}, `, this.left],
    ];
    this.facts.replaceChildren(...facts.filter(Boolean).flatMap(([name, ...content]) =>
      [element('dt', {}, name), element('dd', {}, ...content)]));
    this.showLease();
    if (!this.history.hidden) this.showHistory();
  }

  async showLease() {
    clearTimeout(this.leaseTimer);
    const { lease } = this.kv;
    if (!lease || !this.element.isConnected) return;
    const answer = document.hidden
      ? undefined : await call('lease/timetolive', { ID: lease }).catch(() => undefined);
    if (answer && lease === this.kv.lease) {
      const [left, seconds] = [element('span'), Number(answer.TTL ?? 0)];
      countDown(left, Math.max(0, seconds));
      const granted = ` left of ${answer.grantedTTL} s`;
      this.left.replaceChildren(...(seconds < 0 ? ['has ended'] : [left, granted]));
    }
    clearTimeout(this.leaseTimer);
    this.leaseTimer = setTimeout(() => this.showLease(), leaseMilliseconds);
  }

  showHistory() {
    this.historyButton.hidden = true;
    this.history.hidden = false;
    // `take` fills it if the value has not arrived yet.
    if (!this.kv) return;
    this.oldest = this.kv;
    this.versions.replaceChildren(version(this.kv));
    this.loadHistory();
  }

  /** Each version is what the key was one revision before the next. */
  async loadHistory() {
    this.earlier.hidden = true;
    this.historyNote.textContent = '';
    try {
      for (let count = 0; count < historyPageSize && this.oldest.version > 1; count += 1) {
        const later = this.oldest;
        const kv = await get(this.key, later.changed - 1);
        if (later !== this.oldest || !kv) return;
        this.versions.append(version(kv));
        this.oldest = kv;
      }
      this.earlier.hidden = this.oldest.version === 1;
    } catch (error) {
      const isCompacted = error.message.endsWith('compacted');
      this.earlier.hidden = isCompacted;
      this.historyNote.textContent =
        isCompacted ? 'Earlier versions are compacted.' : error.message;
    }
  }

  edit() {
    let base = this.kv;
    const text = exactText(base.value);
    const form = actionForm('Save', async ({ value }) => {
      const bytes = toBytes(value.replaceAll('\n', lineEnd(text)));
      const put = { key: btoa(this.key), value: btoa(bytes), lease: base.lease };
      if (await this.write(base, { request_put: put })) return;
      base = await get(this.key);
      if (base) this.take(base);
      base ??= { changed: 0 };
      throw new Error(
        'Another client has changed the key meanwhile. Its value is above. '
        + 'Save again to replace that.');
    }, valueField(text));
    this.place.replaceChildren(form);
    form.elements.value.focus();
  }

  askToDelete() {
    const base = this.kv;
    const form = actionForm('Delete', async () => {
      if (await this.write(base, { request_delete_range: { key: btoa(this.key) } })) return;
      throw new Error('Another client has changed the key meanwhile, so it was not deleted.');
    }, 'Delete ', marked(toText(this.key)), ' for good?');
    this.place.replaceChildren(form);
    form.querySelector('button').focus();
  }

  async write(base, operation) {
    const isDone = await unlessChanged(this.key, base.changed, operation);
    this.changed();
    return isDone;
  }
}

function version({ changed, value, version: number }) {
  const lines = kubernetes(value)?.lines(false).map(([depth, name, text]) =>
    [depth, name, text?.slice(0, historyBytesMax)]);
  const text = lines
    ? objectLines(lines.slice(0, historyLinesMax))
    : marked(toText(value.slice(0, historyBytesMax)), 'block');
  const isCut = lines ? lines.length > historyLinesMax : value.length > historyBytesMax;
  return element(
    'li', {},
    element('span', { className: 'facts' }, `${changed} ${number === 1 ? 'created' : 'changed'}`),
    element('pre', { className: value ? '' : 'empty' }, text, isCut && '…'));
}
