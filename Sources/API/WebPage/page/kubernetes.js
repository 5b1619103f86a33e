// Values of Kubernetes as text, without its schemas. `KubernetesValue.swift` describes the format.

import { exactText, size, toText } from './text.js';

const depthMax = 32;
/** kubectl copies the whole object into this annotation. */
const copyName = 'kubectl.kubernetes.io/last-applied-configuration';

/** A field has a name, and may have a shape: the fields of a message, or a word. */
const owner = {
  1: ['kind'], 3: ['name'], 4: ['uid'], 5: ['apiVersion'], 6: ['controller', 'flag'],
  7: ['blockOwnerDeletion', 'flag'],
};
const manager = {
  1: ['manager'], 2: ['operation'], 3: ['apiVersion'], 4: ['time', 'time'], 6: ['fieldsType'],
  7: ['fieldsV1'], 8: ['subresource'],
};
const metadata = {
  1: ['name'], 2: ['generateName'], 3: ['namespace'], 4: ['selfLink'], 5: ['uid'],
  6: ['resourceVersion'], 7: ['generation'], 8: ['creationTimestamp', 'time'],
  9: ['deletionTimestamp', 'time'], 10: ['deletionGracePeriodSeconds'], 11: ['labels', 'pair'],
  12: ['annotations', 'pair'], 13: ['ownerReferences', owner], 14: ['finalizers'],
  17: ['managedFields', manager],
};

/** Returns pairs of a number and a BigInt or bytes, or null if the bytes are no message. */
function fields(bytes) {
  let place = 0;
  function varint() {
    for (let [value, shift] = [0n, 0n]; place < bytes.length && shift < 70n; shift += 7n) {
      const byte = bytes.charCodeAt(place++);
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    return null;
  }
  const found = [];
  while (place < bytes.length) {
    const [tag, value] = [Number(varint()), varint()];
    if (tag < 8 || tag >= 2 ** 32 || value === null) return null;
    if (tag % 8 === 0) found.push([tag / 8, BigInt.asIntN(64, value)]);
    else if (tag % 8 !== 2 || value > bytes.length - place) return null;
    else found.push([(tag - 2) / 8, bytes.slice(place, place += Number(value))]);
  }
  return found;
}

const part = (list, wanted) =>
  list?.find(([number, value]) => number === wanted && typeof value === 'string')?.[1];
const inner = (list, number) => fields(part(list, number) ?? '');
const hidden = (bytes) => `(hidden, ${size(bytes.length)})`;

/** Returns null for other values. `lines` gives triples of a depth, a name and a text. */
export function kubernetes(bytes) {
  const cipher = /^k8s:enc:([^:]{1,80}):([^:]{1,80}):([^:]{1,80}):/.exec(bytes);
  if (cipher) {
    const [provider, version, key] = cipher.slice(1).map(toText);
    const summary = `encrypted by Kubernetes with ${provider} ${version}, key ${key}`;
    return { summary, lines: () => [[0, '', `${summary}, ${size(bytes.length)}`]] };
  }
  if (bytes.startsWith('{"kind":"Secret","apiVersion":"v1"')) {
    const lines = (shows) => [[0, 'Secret', shows ? toText(bytes) : hidden(bytes)]];
    return { summary: 'Secret (v1) as JSON', isSecret: true, lines };
  }
  const envelope = bytes.startsWith('k8s\0') ? fields(bytes.slice(4)) : null;
  const [version, kind] = [1, 2].map((number) => part(inner(envelope, 1), number));
  if (version === undefined || kind === undefined) return null;
  const object = inner(envelope, 2) ?? [];
  const isSecret = kind === 'Secret' && version === 'v1';
  const data = isSecret && { 2: ['data', 'pair'], 4: ['stringData', 'pair'] };
  const lines = (shows) => [
    [0, 'kind', toText(kind)], [0, 'apiVersion', toText(version)],
    ...linesOf(object, { 1: ['metadata', metadata], ...data }, 0, isSecret && !shows),
  ];
  return { summary: toText(`${kind} (${version})`), isSecret, lines };
}

function* linesOf(list, names, depth, hides) {
  let previous;
  for (const [number, value] of list) {
    const [name = `${number}`, shape] = names[number] ?? [];
    if (typeof value === 'bigint') {
      yield [depth, name, `${shape === 'flag' ? value !== 0n : value}`];
    } else if (shape === 'pair') {
      if (number !== previous) yield [depth, name];
      const [key, content] = [1, 2].map((one) => part(fields(value), one) ?? '');
      const isHidden = hides && (depth === 0 || key === copyName);
      yield [depth + 1, toText(key), isHidden ? hidden(content) : toText(content)];
    } else if (value !== '' || !names[number]) {
      yield* linesOfBytes(value, name, shape, depth, hides);
    }
    previous = number;
  }
}

function* linesOfBytes(bytes, name, shape, depth, hides) {
  // Short texts can be parsed as messages, which nearly all begin with a control byte.
  const isText = !/^[\n\t]|[\0-\x08\x0b-\x1f]/.test(bytes) && exactText(bytes) !== null;
  const list = isText || depth >= depthMax ? null : fields(bytes);
  const seconds = shape === 'time' && list?.[0][1];
  if (!list) {
    yield [depth, name, toText(bytes) || '""'];
  } else if (typeof seconds === 'bigint' && seconds >= 0n && seconds < 2n ** 37n) {
    yield [depth, name, new Date(Number(seconds) * 1000).toISOString().replace('.000', '')];
  } else {
    yield [depth, name];
    yield* linesOf(list, typeof shape === 'object' ? shape : {}, depth + 1, hides);
  }
}
