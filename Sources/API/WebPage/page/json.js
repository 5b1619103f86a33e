// JSON as people read it.

/** Returns a JSON object or array with a line for each part, and null for other texts. */
export function indented(text) {
  if (!/^\s*[{[]/.test(text)) return null;
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  // The tokens stay as they are: as numbers, long ones would change.
  const tokens = text.match(/"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s"{}[\],:]+/g);
  let [result, depth] = ['', 0];
  const line = () => `\n${'  '.repeat(depth)}`;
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
