// A value: as text, as JSON in colour, or as hexadecimal bytes.

import { button, element } from './dom.js';
import { coloured, indented, isJSON } from './json.js';
import { exactText, hexDump, marked, size, toText } from './text.js';

/** Longer values would make the browser slow, so their rest waits for a click. */
const shownBytesMax = 100_000;
/** Whether JSON has its parts in lines of their own, and bytes are digits. Holds for all keys. */
let isFormatted = true;

export class ValueView {
  constructor() {
    this.element = element('pre', { tabIndex: 0, ariaLabel: 'Value' });
    this.formatButton = button('', () => {
      isFormatted = !isFormatted;
      this.draw(shownBytesMax);
    });
    this.copyButton = button('Copy', () => this.copy());
    this.buttons = [this.formatButton, this.copyButton];
  }

  show(bytes) {
    if (bytes === this.bytes) return;
    this.bytes = bytes;
    this.text = bytes.includes('\0') ? null : exactText(bytes);
    this.copyButton.textContent = this.copyText = this.text === null ? 'Copy as base64' : 'Copy';
    this.draw(shownBytesMax);
  }

  draw(bytesMax) {
    const { bytes, text } = this;
    const part = bytes.slice(0, bytesMax);
    const isBinary = text === null;
    const hasJSON = !isBinary && bytes.length <= shownBytesMax && isJSON(text);
    this.formatButton.hidden = !isBinary && !hasJSON;
    const labels = isBinary ? ['As text', 'As hex'] : ['As stored', 'Indent'];
    this.formatButton.textContent = labels[isFormatted ? 0 : 1];
    const isDump = isBinary && isFormatted;
    if (hasJSON) this.element.replaceChildren(coloured(isFormatted ? indented(text) : text));
    else this.element.replaceChildren(isDump ? hexDump(part) : marked(toText(part), 'block'));
    this.element.className = isDump ? 'dump' : bytes === '' ? 'empty' : '';
    if (part === bytes) return;
    const all = button(`Show all ${size(bytes.length)}`, () => this.draw(Infinity));
    this.element.append('…\n', all);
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
