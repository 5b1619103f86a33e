// The leases of the v3 API, with their times and keys.

import { element } from './dom.js';
import { addressOf, call, leaseName } from './gateway.js';
import { openSurvey } from './survey.js';
import { counted, marked, toText } from './text.js';

const pageSize = 20;
const keysShownMax = 5;

export async function showLeases() {
  const body = element('tbody');
  const panel = openSurvey(['Leases'], element('table', { className: 'leases' }, body));
  try {
    panel.say('Reading …');
    const { leases = [] } = await call('lease/leases');
    for (let start = 0; panel.isOpen(); start += pageSize) {
      const page = await Promise.all(leases.slice(start, start + pageSize)
        .map(({ ID }) => call('lease/timetolive', { ID, keys: true })));
      body.append(...page.filter(({ TTL }) => TTL !== '-1').map(row));
      const isAll = start + pageSize >= leases.length;
      panel.say(`${isAll ? '' : `${start + pageSize} of `}${counted(leases.length, 'lease')}.`);
      if (isAll) return;
      await panel.waitForClick();
    }
  } catch (error) {
    panel.say(error.message);
  }
}

/** The time left is that of the read: a renewal would make a countdown wrong. */
function row({ ID, TTL = 0, grantedTTL, keys = [] }) {
  const links = keys.slice(0, keysShownMax).map((key) => atob(key)).map((key) =>
    element('a', { href: addressOf(key), className: 'name' }, marked(toText(key))));
  const rest = keys.length - links.length;
  return element(
    'tr', {},
    element(
      'td', {}, ...links,
      element('small', {}, keys.length === 0 ? 'no keys' : rest > 0 && `and ${rest} more`)),
    element('td', { className: 'name' }, leaseName(ID)),
    element('td', {}, `${TTL} of ${grantedTTL} s`));
}
