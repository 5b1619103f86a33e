// What is wrong, and how each member is.

import { duration, element, moment, pause, replaceChildren, visible } from './dom.js';
import { askJSON, hangUp } from './http.js';
import { counted, size } from './text.js';
import { judge, nameOf } from './verdict.js';

const health = document.getElementById('health');
const problemList = document.getElementById('problems');
const table = document.getElementById('members');
const stores = document.getElementById('stores');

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

function show(answer) {
  const { members, problems, text, level } = judge(answer);
  const ownName = nameOf(members.find(({ isOwn }) => isOwn));
  document.getElementById('own-name').textContent = ownName;
  const since = members.map(({ status }) => Date.parse(status?.wellSince)).filter(Boolean);
  const isDated = level === 'well' && since.length > 0;
  showSummary(isDated ? `${text} since ${moment(new Date(Math.max(...since)))}` : text, level);
  document.title = [level !== 'well' && text, ownName, 'kvd'].filter(Boolean).join(' – ');
  replaceChildren(problemList, problems.map(sentence));
  const leader = members.find(({ role, isDown }) => role === 'leader' && !isDown);
  replaceChildren(table, members.map((member) => row(member, leader)));
  replaceChildren(stores, members.filter(({ status }) => status).map(storeRow));
  document.body.classList.remove('lost');
}

function showSilence() {
  document.body.classList.add('lost');
  showSummary('No answer: the page shows an old state.', 'bad');
  document.title = 'No answer – kvd';
  replaceChildren(problemList, [sentence({
    text: 'This member does not answer',
    help: 'see that it runs and can be reached from here. The page goes on by itself',
  })]);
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

function row(member, leader) {
  const { status, isDown, isOwn } = member;
  const lag = member === leader ? 0 : leader?.status?.behind?.[member.member];
  const cells = [
    element('span', { className: 'role' }, isDown ? 'down' : member.role),
    lag?.toLocaleString() ?? '–',
    status?.syncMilliseconds === undefined ? '–' : `${status.syncMilliseconds} ms`,
    status?.version ?? '–',
  ];
  const links = member.clientURLs.map((url) => address(url, isOwn || isDown));
  return element(
    'tr', { className: isDown ? 'down' : member.role.replace(' ', '-') },
    element(
      'th', { scope: 'row' }, element('span', { className: 'member' }, nameOf(member)), ...links,
      isDown && element('small', { className: 'error' }, `silent for ${duration(member.seconds)}`)),
    ...cells.map((cell) => element('td', {}, cell)));
}

/** A kvd before 0.4 reports none of these figures. */
function storeRow(member) {
  const { v3, memory } = member.status;
  const cell = (text, note) => element('td', {}, text ?? '–', note && element('small', {}, note));
  return element(
    'tr', {}, element('th', { scope: 'row' }, nameOf(member)),
    cell(v3?.revision.toLocaleString(), v3 && counted(v3.keys, 'key')),
    cell(v3 && size(v3.sizeBytes), v3?.quotaBytes && `quota ${size(v3.quotaBytes)}`),
    cell(
      memory && size(memory.usedBytes), memory?.limitBytes && `limit ${size(memory.limitBytes)}`));
}

/** Leads to the same page of another member. */
function address(url, isPlain) {
  const text = url.replace(/^http:\/\//, '');
  if (isPlain || !/^https?:/.test(url)) return element('small', {}, text);
  return element('small', {}, element('a', { href: `${url.replace(/\/$/, '')}/ui/` }, text));
}
