// What the members' reports mean for clients.

/** Older reports say nothing of the present. */
const reportSecondsMax = 15;

/** The kinds of problems, the gravest first, as in `kvctl status`. */
const kindsByWeight = [
  'former-cluster', 'history', 'state-void', 'damage', 'alarm-corrupt', 'disk-full', 'memory-full',
  'alarm-nospace', 'disk-stalled', 'memory-too-small', 'no-leader', 'memory', 'snapshot',
  'unreachable', 'little-space', 'little-memory', 'other', 'catching-up', 'not-started',
  'slow-disk', 'lag', 'connections', 'clock', 'learner',
];

/** The members' own texts of these kinds begin with figures, which differ between them. */
const titles = new Map(Object.entries({
  archive: 'the archive is failing or behind',
  clock: 'a clock is wrong',
  connections: 'few client connections are left',
  damage: 'files are damaged',
  dns: 'DNS gives no address for a member',
  'former-cluster': 'a member of an earlier cluster is running',
  history: 'a member with a different history is rejected',
  'little-memory': 'little memory is left',
  'little-space': 'little disk space is left',
  'memory-too-small': 'the keys do not fit into the memory limit',
  'no-leader': 'no leader is known',
  'quota-soon': 'the v3 store will soon reach its quota',
  'slow-disk': 'the disk is slow',
}));

/** A problem that the page itself has found. */
export const finding = (title, help) => ({ title, names: [], reports: [], helps: [help] });

const weight = ({ kind }) => kindsByWeight.indexOf(kindsByWeight.includes(kind) ? kind : 'other');
export const nameOf = (member) => member?.name || member?.member || '';

/** Judges the answer of `/v2/status/members`. A member that is down loses its `status`. */
export function judge({ member: id, members: listed }) {
  const own = listed.find(({ member }) => member === id)?.status;
  const missed = new Map(own?.problems.map(({ name, seconds }) => [name, seconds]));
  const members = listed.map((member) => {
    const isStarted = member.role !== 'not started';
    const missedFor = missed.get(`unreachable ${member.member}`);
    const isDown = isStarted && (missedFor !== undefined || member.seconds > reportSecondsMax);
    const seconds = missedFor ?? member.seconds;
    const status = isDown ? undefined : member.status;
    return { ...member, isStarted, isDown, seconds, status, isOwn: member.member === id };
  });
  members.sort((a, b) => nameOf(a).localeCompare(nameOf(b), undefined, { numeric: true }));
  const problems = problemsOf(members);
  const result = verdict(members, problems);
  const refusal = result.level !== 'bad' && refusalOfV3(members);
  // A cluster that serves only v2 is well with this refusal, so the verdict does not count it.
  if (refusal) problems.push(finding('v3 writes are refused', refusal));
  return { members, problems, ...result };
}

const refusalOfV3 = (members) => members.map(({ status }) => status?.v3?.refusal).find(Boolean);

/** Several members may see the same problem. */
function problemsOf(members) {
  const down = members.filter(({ isDown }) => isDown);
  const followUps = new Set(down.map(({ member }) => `lag ${member}`));
  const problems = new Map();
  for (const member of members) {
    for (const { name, problem: text, help, seconds } of member.status?.problems ?? []) {
      if (followUps.has(name)) continue;
      const [kind] = name.split(' ');
      const title = titles.get(kind) ?? text.replace(/ \(.*?\)/g, '').split(': ')[0];
      const id = titles.has(kind) ? kind : name;
      const known =
        problems.get(id) ?? { id, kind, title, seconds: 0, names: [], reports: [], helps: [] };
      known.seconds = Math.max(known.seconds, seconds);
      known.names = [...new Set([...known.names, nameOf(member)])];
      known.helps = [...new Set([...known.helps, help])];
      known.reports.push(`${nameOf(member)}: ${text}`);
      problems.set(id, known);
    }
  }
  const unreported = down.filter(({ member }) => !problems.has(`unreachable ${member}`));
  const silent = unreported.map((member) => ({
    ...finding(`no report from ${nameOf(member)}`, 'wait; if it persists, check its log'),
    kind: 'unreachable', seconds: member.seconds,
  }));
  return [...problems.values(), ...silent]
    .sort((a, b) => weight(a) - weight(b) || b.seconds - a.seconds);
}

function verdict(members, problems) {
  const voters = members.filter(({ isStarted, role }) => isStarted && role !== 'learner');
  const up = voters.filter(({ isDown }) => !isDown).length;
  const quorum = Math.floor(voters.length / 2) + 1;
  const count = `${up} of ${voters.length} members ${up === 1 ? 'answers' : 'answer'}`;
  const having = (...kinds) => problems.filter(({ kind }) => kinds.includes(kind));
  const bad = (text) => ({ text, level: 'bad' });
  if (up < quorum) return bad(`No quorum: writes fail. ${count}.`);
  if (!voters.some(({ role, isDown }) => role === 'leader' && !isDown)) {
    return bad('No leader: writes wait for an election.');
  }
  if (having('former-cluster').length) {
    return bad('Members of two clusters run: writes can fail or diverge.');
  }
  if (having('alarm-corrupt').length) return bad('The alarm CORRUPT is raised: v3 serves no keys.');
  if (having('memory-full', 'memory').length) return bad('Memory is full: new keys are refused.');
  if (having('alarm-nospace').length) return bad('The quota is used up: v3 refuses puts.');
  const refusing = having('disk-full', 'disk-stalled').flatMap(({ names }) => names).join(', ');
  if (refusing) return bad(`A disk is full or stalls: writes fail on ${refusing}.`);
  const works = refusalOfV3(members) ? 'v2 accepts writes and v3 does not' : 'Writes work';
  if (up < voters.length) {
    const warning = up === quorum ? ' One more failure stops them.' : '';
    const link = refusalOfV3(members) ? 'and' : 'but';
    return { text: `${works}, ${link} only ${count}.${warning}`, level: 'warning' };
  }
  if (problems.length === 0) return { text: 'All well', level: 'well' };
  const number = problems.length === 1 ? '1 problem' : `${problems.length} problems`;
  return { text: `${works}. ${number}.`, level: 'warning' };
}
