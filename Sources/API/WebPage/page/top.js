// The panel that shows who calls the cluster, and on which keys.

import { element, pause, replaceChildren, visible } from './dom.js';
import { askJSON } from './http.js';
import { marked, size } from './text.js';

const panel = document.getElementById('top');
const toggle = document.getElementById('top-button');
const rowsMax = 8;
/** Counts the openings, so that only the last one goes on. */
let turn = 0;

const number = (count) => count.toLocaleString();
const columns = {
  calls: ['Calls/s', number], writtenBytes: ['Written/s', size], totalBytes: ['Last hour', size],
  watches: ['Watches', number], slowCalls: ['Slow/s', number],
};
const sections = [
  ['clients', 'Client', columns],
  ['prefixes', 'Prefix', columns],
  ['keys', 'Busiest key', { ...columns, watches: undefined, slowCalls: undefined }],
  ['largest', 'Largest key', { totalBytes: ['Size', size] }],
];

/** A long name breaks after its slashes. */
const broken = (name) => name.split(/(?<=\/)/).flatMap((part) => [marked(part), element('wbr')]);

function table(rows, title, figures) {
  const shown = Object.entries(figures).filter(([, column]) => column);
  const head = [title, ...shown.map(([, [name]]) => name)];
  const line = (row) => element(
    'tr', {},
    element(
      'td', {}, element('span', { className: 'name' }, ...broken(row.name || '(none)')),
      row.api && element('small', {}, `v${row.api}${row.writer ? `, by ${row.writer}` : ''}`)),
    ...shown.map(([field, [, text]]) => element('td', {}, text(row[field]))));
  return element(
    'table', {},
    element('thead', {}, element(
      'tr', {}, ...head.map((name) => element('th', { scope: 'col' }, name)))),
    element('tbody', {}, ...rows.slice(0, rowsMax).map(line)));
}

function show(report) {
  const missing = report.missing.length > 0 ? ` No figures of ${report.missing.join(', ')}.` : '';
  const facts = report.ready ? `Calls on keys at ${report.members.join(', ')}.` : 'Measuring …';
  const tables = sections.map(([name, title, figures]) => table(report[name], title, figures));
  replaceChildren(panel, [element('p', { className: 'facts' }, facts + missing), ...tables]);
}

/** @param api returns the API whose user is signed in */
export function offerTop(api) {
  toggle.onclick = async () => {
    const own = ++turn;
    panel.hidden = !panel.hidden;
    toggle.ariaExpanded = !panel.hidden;
    while (own === turn && !panel.hidden) {
      try {
        show(await askJSON('../v2/admin/top', { api: api() }));
      } catch (error) {
        const text = error.status === 401 ? 'Sign in as root to see this.' : error.message;
        replaceChildren(panel, [element('p', { className: 'error' }, text)]);
      }
      await pause(1);
      await visible();
    }
  };
}
