// SPDX-License-Identifier: Apache-2.0
//
// Are users served, what is out, and why: the sentence that stands on every view. It says "served" and "well" only of what is
// known to be. Pure.
import type {Overview, Problem, Region, Time} from '../shapes';
import {tryOf} from './revisions';
import {drillOf, orderOf, type Said, type State} from './states';
import {count, is, listed, num, percent, sentence} from './words';

export interface Verdict extends Said {
  short: string; // for the tab
  since: Time;
  more: string;
}

const OF_NAMES = ['PoolDown', 'ZoneExpired', 'ZoneNotTransferred'];
const OF_VALIDATORS = ['AnswersUnsigned', 'DomainWouldBreak', 'SignaturesMissing']; // who validates gets SERVFAIL
const OF_WRITES = ['AgentSilent', 'ApprovalWaits', 'GroupUnprotected', 'MemberTrouble', 'PrimaryLost', 'WritesWait'];

const small = (title: string): string => title.replace(/^[A-Z](?=[a-z]* )/, (first) => first.toLowerCase());
const names = (regions: Region[]): string => listed(regions.map((region) => region.name));

const subjectsOf = ({problems}: Overview, name: string): string[] => [
  ...new Set(problems.filter((problem) => problem.name === name).map((problem) => problem.subject)),
];

/** The regions whose users are sent around servers that are well for all others. */
export const cutOf = (now: Overview): string[] => subjectsOf(now, 'OutOfReach');

/** Why this node does not obey the region's emergency drain; null if there is none, or it does. */
export function heldOf({name}: Region, {emergency = []}: Overview): string | null {
  const held = emergency.find(({region, state}) => region === name && state === 'held');
  return held ? (held.why ?? 'nothing else would be left') : null;
}

const PLANNED_PAUSE_S = 60;

/** The groups that have no writer only because a planned switchover is under way, and not yet for long. */
export function switchingOf({groups, operations}: Overview): string[] {
  const planned = operations.filter(
    ({kind, state, seconds}) => kind === 'switchover' && state === 'RUNNING' && seconds < PLANNED_PAUSE_S,
  );
  return groups
    .filter(({name, health}) => health === 'down' && planned.some(({subject}) => subject === `group/${name}`))
    .map(({name}) => name);
}

/** The groups that take no writes for any other reason. */
export function downOf(now: Overview): string[] {
  const planned = switchingOf(now);
  return now.groups.filter(({name, health}) => health === 'down' && !planned.includes(name)).map(({name}) => name);
}

/** What users feel. */
function harm(now: Overview): string[] {
  const down = now.status.groups?.down ?? 0;
  const {unserved: all = 0, unserved_writers: writers = 0, hurt = []} = now.names ?? {};
  const unserved = all - writers || (down ? 0 : all); // a group that is down says it of its writer's name
  const planned = switchingOf(now);
  const groups = downOf(now);
  const zones = now.problems.filter((problem) => problem.name === 'ZoneExpired' || problem.name === 'ZoneNotTransferred');
  const bogus = now.problems.find(({name, severity}) => severity === 'critical' && OF_VALIDATORS.includes(name));
  const said = [
    unserved > 0 ? `${listed(hurt, 2, unserved)} ${is(unserved)} not served` : '',
    down > planned.length ? `${listed(groups, 3, down - planned.length)} cannot be written` : '',
    unserved ? '' : (zones[0]?.title ?? ''),
  ].filter(Boolean);
  return bogus ? [...said, said.length ? small(bogus.title) : bogus.title] : said;
}

/** What is out, by itself or by an order, and who has moved for it. */
function outages(now: Overview): string[] {
  const out = now.regions.filter((region) => region.health === 'down');
  const ordered = now.regions.filter(
    (region) => region.health !== 'down' && ['drain', 'down'].includes(region.admin.state) && !heldOf(region, now),
  );
  const drained = ordered.filter(({admin}) => !admin.emergency);
  const urgent = ordered.filter(({admin}) => admin.emergency);
  const cut = cutOf(now);
  const {down, total} = now.status.endpoints;
  const planned = switchingOf(now);
  const moved = now.flows.reduce((sum, flow) => sum + flow.share, 0);
  return [
    out.length
      ? `${names(out)} ${is(out.length)} out`
      : down
        ? `${num(down)} of ${count(total, 'endpoint')} ${is(down)} down`
        : '',
    drained.length ? `${names(drained)} ${is(drained.length)} drained` : '',
    urgent.length ? `${names(urgent)} ${is(urgent.length)} drained by an emergency order` : '',
    cut.length ? `${listed(cut)} ${cut.length === 1 ? 'does' : 'do'} not reach some servers` : '',
    ...now.regions.flatMap(({name, admin}) =>
      drillOf(admin.state) ? [`${name} is ${drillOf(admin.state) ?? ''} in a drill`] : [],
    ),
    planned.length ? `writes to ${listed(planned)} pause for a planned switchover` : '',
    moved > 0 ? `${percent(moved)} of users moved` : '',
  ].filter(Boolean);
}

function serving(now: Overview): string {
  const {serving: some, total, overridden, unknown} = now.status.endpoints;
  if (total === 0) return `${count(now.status.zones, 'zone')} ${is(now.status.zones)} answered.`;
  const more = [overridden ? `${num(overridden)} under an order` : '', unknown ? `${num(unknown)} not checked` : ''].filter(
    Boolean,
  );
  return `${[`${num(some)} of ${count(total, 'endpoint')} ${some === 1 ? 'serves' : 'serve'}`, ...more].join(', ')}.`;
}

function nothingYet(now: Overview): Verdict | null {
  const {state, zones, node} = now.status;
  if (state === 'serving' && zones > 0 && now.names) return null;
  const text =
    state === 'stopping'
      ? `${node} is stopping`
      : zones && state === 'serving'
        ? `${node} cannot say yet who is served`
        : 'Nothing is served yet';
  return {state: 'unknown', text, short: text, since: null, more: sentence(now.problems[0]?.detail ?? '')};
}

/** The worst problem that the rest of the sentence does not say already. */
function alarm(now: Overview, hurt: boolean, alone: boolean): string[] {
  const down = now.groups.filter((group) => group.health === 'down').map((group) => `group/${group.name}`);
  const isSaid = ({name, subject}: Problem): boolean =>
    name === 'RegionDown' ||
    (['StoreAway', 'StoreRefused'].includes(name) && alone) ||
    OF_VALIDATORS.includes(name) ||
    (hurt && OF_NAMES.includes(name)) ||
    (OF_WRITES.includes(name) && down.some((group) => `${subject}/`.startsWith(`${group}/`)));
  const worst = now.problems.find((problem) => problem.severity === 'critical' && !problem.because_of && !isSaid(problem));
  return worst ? [small(worst.title)] : [];
}

/** What is said only when there is nothing worse, the worst first. */
function doubts({status: {problems, endpoints, groups}, problems: listedOnes}: Overview): Said[] {
  const back = listedOnes.find(({name}) => name === 'RevisionTakenBack');
  const all: [number | undefined, State, string, string][] = [
    [groups?.degraded, 'degraded', 'group', 'degraded'],
    [endpoints.degraded, 'degraded', 'endpoint', 'degraded'],
    [problems.warning, 'degraded', 'warning', ''],
    [endpoints.unknown, 'unknown', 'endpoint', 'not checked'],
  ];
  const counted = all.flatMap(([n, state, noun, how]) =>
    n ? [{state, text: how ? `${count(n, noun)} ${is(n)} ${how}` : count(n, noun)}] : [],
  );
  return back && counted[0]?.text === '1 warning' ? [{state: 'degraded', text: small(back.title)}] : counted;
}

export function verdictOf(now: Overview): Verdict {
  const {node, cluster, problems, endpoints, groups} = now.status;
  const hurt = harm(now);
  const out = outages(now);
  const lost = now.regions.find((region) => region.health === 'down');
  const alone = cluster?.mode === 'isolated';
  const refuses = now.problems.some(({name, nodes}) => name === 'StoreRefused' && (!nodes.length || nodes.includes(node)));
  const alarms = alarm(now, hurt.length > 0, alone);
  const unsure = now.groups.filter((group) => group.health === 'unknown').map((group) => group.name);
  const parts = [
    ...hurt,
    ...(lost ? [...out, ...alarms] : [...alarms, ...out]),
    ...(alone
      ? [refuses ? `${node} refuses what etcd holds` : `${node} is cut off from etcd`]
      : unsure.length
        ? [`whether ${listed(unsure, 3, groups?.unknown)} can be written is unknown`]
        : []),
  ];
  const [doubt] = doubts(now);
  const states: (State | false | undefined)[] = [
    (hurt.length > 0 || lost !== undefined || problems.critical > 0) && 'down',
    (endpoints.down > 0 || alone) && 'degraded',
    doubt?.state,
    unsure.length > 0 && 'unknown',
    out.length > 0 && 'moved',
    now.rollout && 'run',
  ];
  const state = states.find(Boolean) || 'ok';
  if (!parts.length && (doubt ?? problems.critical)) parts.push(doubt?.text ?? count(problems.critical, 'critical problem'));
  if (now.rollout && !alone) parts.push(tryOf(now.rollout)); // without etcd it is old news
  const head = hurt.length ? [] : [alone ? 'Users are served, as far as one node sees' : 'Users are served'];
  const counted = now.regions.length > 1 && now.regions.some((region) => region.users !== null);
  return (
    nothingYet(now) ?? {
      state,
      text: parts.length
        ? [...head, ...parts].join('; ')
        : `All is well; ${counted ? 'every region serves its own users' : 'users are served'}`,
      short: parts[0] ?? 'All is well',
      since: lost?.since ?? (problems.critical ? now.problems[0]?.since : null) ?? null,
      more: lost?.why ? sentence(lost.why) : serving(now),
    }
  );
}

export interface Cause {
  problem: Problem;
  follows: Problem[];
}

/** One cause, one line. What follows from a problem that is not listed stands by itself. */
export function causesOf(problems: Problem[]): Cause[] {
  const roots = problems.filter((problem) => !problem.because_of);
  const rootOf = ({because_of: cause}: Problem): Problem | undefined =>
    roots.find((root) => root.name === cause?.name && root.subject === cause.subject);
  return problems
    .filter((problem) => !rootOf(problem))
    .map((problem) => ({problem, follows: problems.filter((other) => rootOf(other) === problem)}));
}

const WHY_MOVED: Record<string, string> = {full: 'full: sends some on', recovering: 'recovers: users come back in steps'};

/** Why a region's row is not as on other days; "" if it is. */
export function whyOf(region: Region, now: Overview): string {
  const away = now.flows.find((flow) => flow.from === region.name);
  const helps = now.flows.filter((flow) => flow.to === region.name).map((flow) => flow.from);
  const held = heldOf(region, now);
  const cut = cutOf(now).filter((name) => name !== region.name);
  if (held) return `its emergency drain is held: ${held}`;
  if (region.admin.state !== 'auto') return orderOf(region.admin);
  if (region.health !== 'up' && region.why) return region.why.replace(/ \(needs \d+\).*/s, ''); // the heading has it in full
  if (region.moved > 0) return `${percent(region.moved)} of its users are shifted away`;
  if (away?.why === 'down' && cut.length && !now.status.endpoints.down) return `sends some on: out of reach from ${listed(cut)}`;
  if (away) return WHY_MOVED[away.why] ?? `sends some on: ${away.why}`;
  return helps.length ? `helps ${listed([...new Set(helps)])}` : '';
}
