// One open key: its value, its history, and the forms that change it.

import { button, element } from './dom.js';
import { actionForm, isText, lineEnd, ttlField, valueField } from './forms.js';
import { History } from './history.js';
import { ask, keyPath, read } from './http.js';
import { addressOf } from './keys.js';
import { marked, toBytes } from './text.js';
import { ValueView } from './value.js';

const compareFailed = 101;

export class KeyView {
  /** @param mayWrite whether the page offers changes */
  constructor(node, mayWrite) {
    this.value = new ValueView();
    this.facts = element('span', { className: 'facts' });
    this.history = new History(node.key);
    this.place = element('div');
    this.editButton = button('Edit', () => this.edit());
    this.historyButton = button('History', () => this.showHistory());
    this.element = element(
      'section', { className: 'key', ariaLabel: node.key },
      element('h2', {}, marked(node.key)),
      this.value.element,
      element(
        'p', { className: 'actions' },
        mayWrite && element(
          'span', { className: 'change' },
          this.editButton, button('Delete', () => this.askToDelete())),
        this.historyButton,
        ...this.value.buttons,
        element('a', { href: addressOf(node.key) }, 'Link'),
        this.facts),
      this.place,
      this.history.element);
    this.show(node);
  }

  /** @param event what changed the key; nothing if it was read */
  show(node, event) {
    const isNewer = node.modifiedIndex > this.lastIndex;
    this.node = node;
    this.lastIndex = node.modifiedIndex;
    this.value.show(toBytes(node.value));
    this.editButton.hidden = !isText(node.value);
    const { modifiedIndex: changed, createdIndex: created } = node;
    this.facts.textContent =
      `Index ${changed}${changed === created ? '' : `, created at ${created}`}`;
    if (event) this.history.add(event);
    else if (isNewer && !this.history.element.hidden) this.history.open(this.lastIndex + 1);
  }

  ended(event) {
    this.lastIndex = event.node.modifiedIndex;
    const verb = { expire: 'Expired', gone: 'Gone' }[event.action] ?? 'Deleted';
    this.facts.textContent = `${verb} at index ${this.lastIndex}. This was the last value.`;
    this.history.add(event);
  }

  showHistory() {
    this.historyButton.hidden = true;
    this.history.open(this.lastIndex + 1);
    this.history.element.focus();
  }

  edit() {
    let base = this.node;
    const seconds = Math.round((Date.parse(base.expiration) - Date.now()) / 1000);
    const ttl = base.ttl && Math.max(1, seconds);
    const form = actionForm('Save', async ({ value, ...fields }) => {
      const lines = value.replaceAll('\n', lineEnd(base.value));
      const current = await changeUnlessOther(base, (prevIndex) =>
        put(base.key, { ...fields, value: lines, prevIndex }));
      if (!current) return;
      this.show(current);
      base = current;
      throw new Error(
        'Another client has changed the key meanwhile. Its value is above. '
        + 'Save again to replace that.');
    }, valueField(base.value), ttlField(ttl));
    this.place.replaceChildren(form);
    form.elements.value.focus();
  }

  askToDelete() {
    const { node } = this;
    const form = actionForm('Delete', async () => {
      const current = await changeUnlessOther(node, (prevIndex) =>
        ask(`${keyPath(node.key)}?prevIndex=${prevIndex}`, { method: 'DELETE' }));
      if (!current) return;
      this.show(current);
      throw new Error('Another client has changed the key meanwhile, so it was not deleted.');
    }, `Delete ${node.key} for good?`);
    this.place.replaceChildren(form);
    form.querySelector('button').focus();
  }
}

/**
 * Compares and swaps. Returns nothing, or the node if another client has changed more than its
 * time to live.
 */
async function changeUnlessOther(node, change) {
  for (let index = node.modifiedIndex; ;) {
    try {
      await change(index);
      return undefined;
    } catch (error) {
      if (error.code !== compareFailed) throw error;
    }
    const current = (await read(node.key)).node;
    // A renewal without prevExist creates the key again.
    const isSame = current.value === node.value
      && (Boolean(node.expiration) || current.createdIndex === node.createdIndex)
      && Boolean(current.expiration) === Boolean(node.expiration);
    if (!isSame) return current;
    // Perhaps only the TTL was renewed.
    index = current.modifiedIndex;
  }
}

export async function put(key, { ttl, ...fields }) {
  await ask(keyPath(key), { method: 'PUT', form: ttl ? { ...fields, ttl } : fields });
}
