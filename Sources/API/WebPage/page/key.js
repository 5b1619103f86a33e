// One open key: its value, its history, and the forms that change it.

import { button, element } from './dom.js';
import { History } from './history.js';
import { ask, keyPath, read } from './http.js';
import { indented } from './json.js';
import { addressOf } from './keys.js';

/** Longer values would make the browser slow. */
const shownLengthMax = 100_000;
const compareFailed = 101;
/** Whether JSON is shown with its parts in lines of their own. Holds for all keys. */
let isIndented = false;

export class KeyView {
  /** @param mayWrite whether the page offers changes */
  constructor(node, mayWrite) {
    this.value = element('pre', { tabIndex: 0, ariaLabel: 'Value' });
    this.facts = element('span', { className: 'facts' });
    this.history = new History(node.key);
    this.place = element('div');
    this.editButton = button('Edit', () => this.edit());
    this.indentButton = button('', () => {
      isIndented = !isIndented;
      this.showValue();
    });
    this.historyButton = button('History', () => this.showHistory());
    this.element = element(
      'section', { className: 'key', ariaLabel: node.key },
      this.value,
      element(
        'p', { className: 'actions' },
        mayWrite && element(
          'span', { className: 'change' },
          this.editButton, button('Delete', () => this.askToDelete())),
        this.historyButton,
        this.indentButton,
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
    this.showValue();
    this.editButton.hidden = !isText(node.value);
    const { modifiedIndex: changed, createdIndex: created } = node;
    this.facts.textContent =
      `Index ${changed}${changed === created ? '' : `, created at ${created}`}`;
    if (event) this.history.add(event);
    else if (isNewer && !this.history.element.hidden) this.history.open(this.lastIndex + 1);
  }

  showValue() {
    const { value } = this.node;
    const isLong = value.length > shownLengthMax;
    const other = isLong ? null : indented(value);
    this.indentButton.hidden = other === null || other === value;
    this.indentButton.textContent = isIndented ? 'As stored' : 'Indent';
    this.value.replaceChildren((isIndented && other) || value.slice(0, shownLengthMax));
    this.value.classList.toggle('empty', value === '');
    if (!isLong) return;
    const all = button(`Show all ${value.length.toLocaleString()} characters`, () => {
      this.value.replaceChildren(value);
    });
    this.value.append('…\n', all);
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
    const form = writeForm({ value: base.value, ttl }, async ({ value, ...fields }) => {
      const lines = value.replaceAll('\n', lineEnd(base.value));
      const current = await changeUnlessOther(base, (prevIndex) =>
        put(base.key, { ...fields, value: lines, prevIndex }));
      if (!current) return;
      this.show(current);
      base = current;
      throw new Error(
        'Another client has changed the key meanwhile. Its value is above. '
        + 'Save again to replace that.');
    });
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
 * Compares and swaps. Returns nothing, or the node if it has another value by now and was left
 * alone.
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
    if (current.value !== node.value) return current;
    // Perhaps only the TTL was renewed.
    index = current.modifiedIndex;
  }
}

/** Form fields have plain line feeds. */
const lineEnd = (value) => (value.includes('\r\n') ? '\r\n' : '\n');

/** Whether a form can show the value and give it back as it was. */
const isText = (value) =>
  !value.includes('\uFFFD') && value.replace(/\r\n?|\n/g, lineEnd(value)) === value;

export async function put(key, { ttl, ...fields }) {
  await ask(keyPath(key), { method: 'PUT', form: ttl ? { ...fields, ttl } : fields });
}

/** @param save gets the fields, and throws what the form is to show */
export function writeForm({ value = '', ttl = '' }, save, ...before) {
  const rows = Math.min(20, value.split('\n').length + 1);
  const seconds = {
    name: 'ttl', value: ttl, type: 'number', min: 1, max: 1e9, placeholder: 'never',
  };
  return actionForm(
    'Save', save, ...before,
    element(
      'label', {}, 'Value',
      element('textarea', { name: 'value', value, rows, spellcheck: false })),
    element('label', {}, 'Expires after ', element('input', seconds), ' seconds'));
}

/** A form that closes when its action has succeeded. */
function actionForm(verb, act, ...content) {
  const problem = element('p', { className: 'error', role: 'alert' });
  const opener = document.activeElement;
  const close = () => {
    form.remove();
    opener.focus();
  };
  const form = element(
    'form', { className: 'write' },
    ...content,
    problem,
    element(
      'p', { className: 'actions' },
      element('button', { className: 'main' }, verb), button('Cancel', close)));
  form.onkeydown = (event) => {
    if (event.key === 'Escape') close();
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) form.requestSubmit();
  };
  form.onsubmit = async (event) => {
    event.preventDefault();
    problem.textContent = '';
    const fields = [...form.elements].filter(({ name }) => name);
    try {
      await act(Object.fromEntries(fields.map(({ name, value }) => [name, value])));
      close();
    } catch (error) {
      problem.textContent = error.message;
    }
  };
  return form;
}
