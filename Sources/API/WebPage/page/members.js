// What is wrong, and how each member is.

import { duration, element, moment, pause, replaceChildren, visible } from './dom.js';
import { askJSON, hangUp } from './http.js';

const health = document.getElementById('health');
const problemList = document.getElementById('problems');
const table = document.getElementById('members');

/** Older reports say nothing of the present. */
const reportSecondsMax = 15;
/** Seconds for an answer. */
const patience = 3;
const list = new Intl.ListFormat('en');

export async function showMembers() {
  for (let failures = 0; ;) {
    await visible();
    let answer;
    try {
      const signal = AbortSignal.timeout(patience * 1000);
      answer = await askJSON('../v2/status/members', { signal });
      failures = 0;
    } catch {
      hangUp();
      failures += 1;
    }
    if (answer) show(answer);
    // A single one may come from a computer that slept.
    else if (failures > 1) showSilence();
    await pause(failures === 1 ? 0.5 : 2);
  }
}

function show({ member: id, members }) {
  const own = members.find(({ member }) => member === id);
  document.getElementById('own-name').textContent = name(own);
  members.sort((a, b) => name(a).localeCompare(name(b), undefined, { numeric: true }));
  showHealth(members, name(own));
  const leader = members.find(({ role }) => role === 'leader');
  replaceChildren(table, members.map((member) => row(member, leader, member === own)));
  document.body.classList.remove('lost');
}

function showSilence() {
  document.body.classList.add('lost');
  showProblems([{
    text: 'This member does not answer',
    help: 'see that it runs and can be reached from here. The page goes on by itself',
  }]);
}

const name = (member) => member?.name || member?.member || '';
const report = (member) => (member.seconds <= reportSecondsMax ? member.status : null);

function showHealth(members, ownName) {
  const problems = new Map();
  for (const member of members) {
    for (const { problem: text, help, seconds } of report(member)?.problems ?? []) {
      // Several members may see the same.
      const known = problems.get(text) ?? { text, help, seconds: 0, names: [] };
      known.seconds = Math.max(known.seconds, seconds);
      known.names.push(name(member));
      problems.set(text, known);
    }
  }
  const silent = members.filter(({ seconds }) => seconds > reportSecondsMax);
  if (problems.size === 0 && silent.length > 0) {
    const seconds = Math.min(...silent.map((member) => member.seconds));
    const text = `nothing is heard of ${silent.map(name).join(', ')}`;
    problems.set(text, { text, seconds, help: 'wait; if it lasts, see the log there' });
  }
  if (problems.size > 0) {
    return showProblems([...problems.values()].sort((a, b) => b.seconds - a.seconds), ownName);
  }
  const since = members.map((member) => Date.parse(report(member)?.wellSince)).filter(Boolean);
  const last = since.length > 0 ? ` since ${moment(new Date(Math.max(...since)))}` : '';
  showSummary(`All well${last}`, 'well');
  problemList.replaceChildren();
  document.title = `${ownName} – kvd`;
}

function showProblems(problems, ownName) {
  const number = problems.length === 1 ? '1 problem' : `${problems.length} problems`;
  showSummary(number, 'bad');
  replaceChildren(problemList, problems.map(sentence));
  document.title = [number, ownName, 'kvd'].filter(Boolean).join(' – ');
}

/** Screen readers say this text when it changes. */
function showSummary(text, className) {
  if (health.textContent === text) return;
  health.textContent = text;
  health.className = className;
}

function sentence({ text, help, seconds, names = [] }) {
  const facts = `On ${list.format(names)} for ${duration(seconds)}.`;
  return element(
    'li', {},
    element('strong', {}, `${text[0].toUpperCase()}${text.slice(1)}.`), ' ',
    names.length > 0 && element('span', { className: 'facts' }, facts),
    element('p', {}, `What helps: ${help}${help.endsWith('?') ? '' : '.'}`));
}

function row(member, leader, isOwn) {
  const status = report(member);
  const lag = member === leader ? 0 : leader && report(leader)?.behind?.[member.member];
  const cells = [
    element('span', { className: 'role' }, member.role),
    lag?.toLocaleString() ?? '–',
    status?.syncMilliseconds === undefined ? '–' : `${status.syncMilliseconds} ms`,
    status?.version ?? '–',
  ];
  const links = member.clientURLs.map((url) => address(url, isOwn));
  return element(
    'tr', { className: member.role },
    element(
      'th', { scope: 'row' }, name(member), ...links,
      member.seconds > reportSecondsMax
        && element('small', { className: 'error' }, `silent for ${duration(member.seconds)}`)),
    ...cells.map((cell) => element('td', {}, cell)));
}

/** Leads to the same page of another member. */
function address(url, isOwn) {
  const text = url.replace(/^http:\/\//, '');
  if (isOwn || !/^https?:/.test(url)) return element('small', {}, text);
  return element('small', {}, element('a', { href: `${url.replace(/\/$/, '')}/ui/` }, text));
}
