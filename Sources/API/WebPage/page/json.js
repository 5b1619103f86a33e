// JSON as people read it.

import { element } from './dom.js';
import { marked } from './text.js';

/** Whether the text is a JSON object or array. */
export function isJSON(text) {
  try {
    return /^\s*[{[]/.test(text) && Boolean(JSON.parse(text));
  } catch {
    return false;
  }
}

/** Gives names, strings and other values of JSON each their colour. */
export function coloured(text) {
  const fragment = new DocumentFragment();
  const parts = text.split(/("(?:[^"\\]|\\.)*"|[^\s"{}[\],:]+)/);
  parts.forEach((part, place) => {
    const kind = part[0] !== '"' ? 'literal' : parts[place + 1]?.includes(':') ? 'field' : 'string';
    const content = marked(part, 'block');
    fragment.append(place % 2 === 1 ? element('span', { className: kind }, content) : content);
  });
  return fragment;
}

/** Deeper levels are not indented further, or a small text could become a huge one. */
const depthMax = 32;

/** Returns JSON with a line for each part. */
export function indented(text) {
  // The tokens stay as they are: as numbers, long ones would change.
  const tokens = text.match(/"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s"{}[\],:]+/g);
  let [result, depth] = ['', 0];
  const line = () => `\n${'  '.repeat(Math.min(depth, depthMax))}`;
  tokens.forEach((token, place) => {
    const isEmpty = '}]'.includes(tokens[place + 1]);
    if ('{['.includes(token)) {
      depth += isEmpty ? 0 : 1;
      result += isEmpty ? token : token + line();
    } else if ('}]'.includes(token)) {
      const wasEmpty = '{['.includes(tokens[place - 1]);
      depth -= wasEmpty ? 0 : 1;
      result += wasEmpty ? token : line() + token;
    } else {
      result += token === ',' ? token + line() : token === ':' ? ': ' : token;
    }
  });
  return result;
}
