// What is wrong, and how each member is.

import { duration, element, moment, pause, replaceChildren, visible } from './dom.js';
import { askJSON, hangUp } from './http.js';
import { counted, size } from './text.js';
import { finding, judge, nameOf } from './verdict.js';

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
  showProblems(problems);
  const leader = members.find(({ role, isDown }) => role === 'leader' && !isDown);
  replaceChildren(table, members.map((member) => row(member, leader)));
  replaceChildren(stores, members.filter(({ status }) => status).map(storeRow));
  document.body.classList.remove('lost');
}

function showSilence() {
  document.body.classList.add('lost');
  showSummary('No answer: the page shows an old state.', 'bad');
  document.title = 'No answer – kvd';
  showProblems([finding(
    'This member does not answer',
    'see that it runs and can be reached from here. The page goes on by itself')]);
}

/** Screen readers say this text when it changes. */
function showSummary(text, className) {
  if (health.textContent === text) return;
  health.textContent = text;
  health.className = className;
}

/** A problem keeps its element, so that it stays open and keeps the focus. */
function showProblems(problems) {
  const old = [...problemList.children];
  const items = problems.map((problem) => {
    const problemID = problem.id ?? problem.title;
    const item = old.find((one) => one.problemID === problemID) ?? element(
      'li', { problemID }, element('details', {}, element('summary'), element('div')));
    describe(problem, ...item.firstChild.children);
    return item;
  });
  const isSame = items.length === old.length && items.every((item, place) => item === old[place]);
  if (!isSame) problemList.replaceChildren(...items);
}

function describe({ title, seconds, names, reports, helps }, summary, details) {
  const facts = names.length > 0 && ` On ${list.format(names)} for ${duration(seconds)}.`;
  replaceChildren(summary, [
    element('strong', {}, `${title.charAt(0).toUpperCase()}${title.slice(1)}.`),
    element('span', { className: 'facts' }, facts),
  ]);
  const lines = [...reports, ...helps.map((help) => `How to fix it: ${help}`)];
  replaceChildren(details, lines.map((line) => element('p', {}, line.replace(/[^.?]$/, '$&.'))));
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
