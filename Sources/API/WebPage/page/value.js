// A value: as text, as JSON in colour, as an object of Kubernetes, or as hexadecimal bytes.

import { button, element } from './dom.js';
import { coloured, indented, isJSON } from './json.js';
import { kubernetes } from './kubernetes.js';
import { exactText, hexDump, marked, size, toText } from './text.js';

/** Longer values would make the browser slow, so their rest waits for a click. */
const shownBytesMax = 100_000;
/** Whether JSON has its parts in lines of their own, and bytes are digits. Holds for all keys. */
let isFormatted = true;

/** Returns the lines of an object of Kubernetes in colour. */
export function objectLines(lines) {
  const fragment = new DocumentFragment();
  for (const [depth, name, text] of lines) {
    const label = name && element('span', { className: 'field' }, marked(`${name}:`, 'line'));
    const line = element('span', { className: 'line' }, label, label && text && ' ');
    if (text) line.append(marked(text, 'block'));
    line.style.setProperty('--depth', depth);
    fragment.append(line);
  }
  return fragment;
}

export class ValueView {
  constructor() {
    this.element = element('pre', { tabIndex: 0, ariaLabel: 'Value' });
    this.formatButton = button('', () => {
      isFormatted = !isFormatted;
      this.draw(shownBytesMax);
    });
    this.copyButton = button('Copy', () => this.copy());
    this.secretButton = button('', () => {
      this.showsSecret = !this.showsSecret;
      this.draw(shownBytesMax);
    });
    this.buttons = [this.secretButton, this.formatButton, this.copyButton];
  }

  show(bytes) {
    if (bytes === this.bytes) return;
    this.bytes = bytes;
    this.object = kubernetes(bytes);
    this.text = bytes.includes('\0') ? null : exactText(bytes);
    this.copyButton.textContent = this.copyText = this.text === null ? 'Copy as base64' : 'Copy';
    this.draw(shownBytesMax);
  }

  draw(bytesMax) {
    const { bytes, text, object } = this;
    const isHidden = object?.isSecret && !this.showsSecret;
    this.secretButton.hidden = !object?.isSecret;
    this.secretButton.textContent = isHidden ? 'Show the data' : 'Hide the data';
    if (object && (isFormatted || isHidden)) {
      this.drawObject(isHidden, bytesMax);
      return;
    }
    const part = bytes.slice(0, bytesMax);
    const isBinary = text === null;
    const hasJSON = !isBinary && bytes.length <= shownBytesMax && isJSON(text);
    this.formatButton.hidden = !isBinary && !hasJSON;
    const labels = isBinary ? ['As text', 'As hex'] : ['As stored', 'Indent'];
    this.formatButton.textContent = object ? 'As object' : labels[isFormatted ? 0 : 1];
    const isDump = isBinary && (isFormatted || object);
    if (hasJSON) this.element.replaceChildren(coloured(isFormatted ? indented(text) : text));
    else this.element.replaceChildren(isDump ? hexDump(part) : marked(toText(part), 'block'));
    this.element.className = isDump ? 'dump' : bytes === '' ? 'empty' : '';
    if (part === bytes) return;
    const all = button(`Show all ${size(bytes.length)}`, () => this.draw(Infinity));
    this.element.append('…\n', all);
  }

  drawObject(isHidden, bytesMax) {
    this.formatButton.hidden = isHidden;
    this.formatButton.textContent = this.text === null ? 'As hex' : 'As stored';
    let room = bytesMax;
    const all = this.object.lines(!isHidden);
    const lines = all.filter(([, name, text = '']) => (room -= name.length + text.length + 20) > 0);
    this.element.className = '';
    this.element.replaceChildren(objectLines(lines));
    if (lines.length === all.length) return;
    this.element.append(button(`Show all ${size(this.bytes.length)}`, () => this.draw(Infinity)));
  }

  async copy() {
    const text = this.text ?? btoa(this.bytes);
    const isCopied = await navigator.clipboard?.writeText(text).then(() => true, () => false)
      || copyBySelection(text, this.element);
    this.copyButton.textContent = isCopied ? 'Copied' : 'Not allowed';
    setTimeout(() => { this.copyButton.textContent = this.copyText; }, 1500);
  }
}

/** Browsers have `navigator.clipboard` only with TLS or on localhost. */
function copyBySelection(text, shown) {
  const fill = (event) => {
    event.clipboardData.setData('text/plain', text);
    event.preventDefault();
  };
  getSelection().selectAllChildren(shown);
  document.addEventListener('copy', fill);
  const isCopied = document.execCommand('copy');
  document.removeEventListener('copy', fill);
  getSelection().removeAllRanges();
  return isCopied;
}
