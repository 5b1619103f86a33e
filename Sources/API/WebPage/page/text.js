// Names and values as text in which every character can be seen.

import { element } from './dom.js';

// Bytes are strings with one character for each, so they compare as the member's keys do.

const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const toArray = (bytes) => Uint8Array.from(bytes, (byte) => byte.charCodeAt(0));

export function toBytes(text) {
  const array = new TextEncoder().encode(text);
  let bytes = '';
  // A call takes a limited number of arguments.
  for (let start = 0; start < array.length; start += 8192) {
    bytes += String.fromCharCode(...array.subarray(start, start + 8192));
  }
  return bytes;
}

/** Returns null if the bytes are not UTF-8. */
export function exactText(bytes) {
  if (!/[\x80-\xff]/.test(bytes)) return bytes;
  try {
    return strict.decode(toArray(bytes));
  } catch {
    return null;
  }
}

/** A byte that is not UTF-8 becomes a lone surrogate, which `marked` shows as the byte. */
export function toText(bytes) {
  const stray = (part) => String.fromCharCode(...Array.from(toArray(part), (n) => 0xdc00 + n));
  const letters =
    /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g;
  return exactText(bytes) ?? bytes.replace(letters, (part) => exactText(part) ?? stray(part));
}

const hex = (number, digits) => number.toString(16).padStart(digits, '0');
const signs = { ' ': '␣', '\n': '\\n', '\r': '\\r', '\t': '\\t' };

function sign(letter) {
  const code = letter.codePointAt(0);
  const isByte = code < 0x80 || (code >= 0xdc80 && code <= 0xdcff);
  return signs[letter] ?? (isByte ? `\\x${hex(code & 0xff, 2)}` : `\\u{${hex(code, 1)}}`);
}

/** The characters that get a sign: all blanks and controls, but for those that lay a text out. */
const unseen = {
  name: /([\p{C}\p{Z}]+)/u,
  line: /((?:(?! )[\p{C}\p{Z}])+)/u,
  block: /((?:(?![ \n\t])[\p{C}\p{Z}])+)/u,
};

/** `kind` is a key of `unseen`. */
export function marked(text, kind = 'name') {
  const fragment = new DocumentFragment();
  text.split(unseen[kind]).forEach((part, place) => {
    const isUnseen = place % 2 === 1;
    fragment.append(
      isUnseen ? element('span', { className: 'mark' }, Array.from(part, sign).join('')) : part);
  });
  return fragment;
}

/** Sixteen bytes in a line, after their offset and before their letters. */
export function hexDump(bytes) {
  return (bytes.match(/[^]{1,16}/g) ?? []).map((line, place) => {
    const digits = Array.from(line, (byte) => hex(byte.charCodeAt(0), 2)).join(' ');
    return `${hex(place * 16, 6)}  ${digits.padEnd(47)}  ${line.replace(/[^ -~]/g, '·')}`;
  }).join('\n');
}

/** Such as `1.5 MB`. */
export function size(bytes) {
  const step = Math.min(3, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  const number = (bytes / 1000 ** step).toLocaleString(undefined, { maximumFractionDigits: 1 });
  return `${number} ${['B', 'kB', 'MB', 'GB'][step]}`;
}

/** Such as `1,200 keys`. */
export const counted = (number, noun) =>
  `${number.toLocaleString()} ${noun}${number === 1 ? '' : 's'}`;
