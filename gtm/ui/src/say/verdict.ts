// SPDX-License-Identifier: Apache-2.0
//
// Are users served, what is out, and why. gtmd makes the sentence that stands on every view (gtm/model/headline.c), so that
// gtmctl status says the same. Pure.
import type {GroupGlance, Overview, Problem, Region, Time} from '../shapes.ts';
import {hostProblemOf, rankOf} from './hosts.ts';
import {diversionText, orderOf, type Said} from './states.ts';
import {count, is, listed, num, percent, sentence, THIN, withNodes} from './words.ts';

export interface Verdict extends Said {
  short: string; // for the tab
  also: string; // what else is wrong
  since: Time;
  more: string;
}

const subjectsOf = ({problems}: Overview, name: string): string[] => [
  ...new Set(problems.filter((problem) => problem.name === name).map((problem) => problem.subject)),
];

/** The regions whose users are sent around servers that are well for all others. */
export const cutOf = (now: Overview): string[] => subjectsOf(now, 'OutOfReach');

/** Why this node does not obey the region's emergency drain; null if there is none, or it does. */
export function heldOf({name}: Region, {emergency = []}: Overview): string | null {
  const held = emergency.find(({region, state}) => region === name && state === 'held');
  return held ? (held.why ?? 'no other region would be left') : null;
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

export function primaryStandingOf({name, health}: GroupGlance, now: Overview): Said {
  const has = (...names: string[]): boolean =>
    now.problems.some((one) => names.includes(one.name) && one.subject.split('/', 2).join('/') === `group/${name}`);
  if (switchingOf(now).includes(name)) return {state: 'moved', text: 'switching over'};
  if (health === 'down' || has('PrimaryCannotCommit', 'PrimaryRecovering')) return {state: 'down', text: 'no writes'};
  if (has('PrimarySlow', 'PrimaryBusy')) return {state: 'degraded', text: 'slow primary'};
  return health === 'unknown' ? {state: 'unknown', text: 'unknown'} : {state: 'writer', text: 'primary'};
}

const ALONE = 'This node sees only its own checks, so look at another node too.';

function serving(now: Overview): string {
  const {serving: some, total, overridden, unknown} = now.status.endpoints;
  if (total === 0) return `${count(now.status.zones, 'zone')} ${is(now.status.zones)} served.`;
  const more = [overridden ? `${num(overridden)} under an override` : '', unknown ? `${num(unknown)} not checked` : ''].filter(
    Boolean,
  );
  return `${[`${num(some)} of ${count(total, 'endpoint')} ${is(some)} serving`, ...more].join(', ')}.`;
}

export function verdictOf(now: Overview): Verdict {
  const {node, state, zones, problems} = now.status;
  // The node leaves the headline out when it runs out of memory.
  const headline = now.headline ?? {state: 'unknown', text: `${node} sends no summary, so reload this page`, short: 'no summary'};
  const thin = (text: string): string => text.replace(/(\d) %/g, `$1${THIN}%`);
  const said = {...headline, text: thin(headline.text), also: thin(now.headline?.more ?? '')};
  if (state !== 'serving' || !zones || !now.names) return {...said, since: null, more: sentence(now.problems[0]?.detail ?? '')};
  const lost = now.regions.find(({name, health}) => health === 'down' && headline.text.includes(name));
  const impaired = now.regions.find((region) => region.diversion?.impairment)?.diversion;
  return {
    ...said,
    since: lost?.since ?? (problems.critical ? now.problems[0]?.since : null) ?? null,
    more:
      now.status.cluster?.mode === 'isolated'
        ? ALONE
        : lost?.why
          ? sentence(lost.why)
          : impaired
            ? diversionText(impaired)
            : serving(now),
  };
}

export interface Cause {
  problem: Problem;
  follows: Problem[];
}

/** Notes that say how to improve a setup that works. None is about an incident, or about a risk to data. */
const SUGGESTIONS = ['CostInefficient', 'GeoDatabaseStale', 'ParentNotChecked', 'ParentSilent'];
export const isSuggestion = ({name, severity}: Problem): boolean => severity === 'note' && SUGGESTIONS.includes(name);

/** gtmd lists a problem of this node apart from the same one of other nodes. */
export function merged(problems: Problem[]): Problem[] {
  const same = (a: Problem, b: Problem): boolean =>
    a.name === b.name &&
    a.subject === b.subject &&
    a.severity === b.severity &&
    a.nodes.length > 0 &&
    b.nodes.length > 0 &&
    !a.nodes.some((node) => b.nodes.includes(node));
  const groups: [Problem, ...Problem[]][] = [];
  for (const problem of problems) {
    const group = groups.find((all) => all.every((one) => same(one, problem)));
    if (group) group.push(problem);
    else groups.push([problem]);
  }
  return groups.map((all) => ({
    ...all[0],
    nodes: all.flatMap(({nodes}) => nodes),
    detail: all.every(({detail}) => detail.endsWith(all[0].detail))
      ? all[0].detail
      : all.map(({detail, nodes}) => withNodes(detail, nodes)).join('; '),
  }));
}

/** A cause takes the severity of its worst consequence, so that folding hides no critical problem. */
function withWorst(problem: Problem, follows: Problem[]): Cause {
  const {severity} = follows.reduce((worst, one) => (rankOf(one) < rankOf(worst) ? one : worst), problem);
  return {problem: {...problem, severity}, follows};
}

/** One cause, one item, the worst first. What follows from a problem that is not listed stands by itself. */
export function causesOf({problems, hosts = []}: Pick<Overview, 'problems' | 'hosts'>): Cause[] {
  // The hosts of a lost region are part of that loss.
  const lost = (region: string): Problem | undefined =>
    problems.find(({name, subject}) => name === 'RegionDown' && subject === `region/${region}`);
  const roots = problems.filter((problem) => !problem.because_of && !problem.host);
  const out = hosts.filter(({state, drained}) => state === 'down' || (state === 'up' && drained));
  const rootOf = ({because_of: cause, host}: Problem): Problem | string | undefined => {
    const removal = host && roots.find(({name, subject}) => name === 'HostRemovalUnfinished' && subject === `host/${host}`);
    if (removal) return removal;
    const on = out.find(({name}) => name === host);
    return on ? (lost(on.region) ?? on.name) : roots.find((root) => root.name === cause?.name && root.subject === cause.subject);
  };
  const under = (root: Problem | string): Problem[] => problems.filter((problem) => rootOf(problem) === root);
  return [
    ...out
      .filter(({region}) => !lost(region))
      .map((host) => ({problem: hostProblemOf(host, under(host.name)), follows: under(host.name)})),
    ...problems.filter((problem) => !rootOf(problem)).map((problem) => withWorst(problem, under(problem))),
  ].sort((a, b) => rankOf(a.problem) - rankOf(b.problem));
}

const WHY_MOVED: Record<string, string> = {
  full: 'full, so some traffic spills over',
  recovering: 'recovering, so traffic returns in steps',
};

/** Why a region's row is not as on other days; "" if it is. */
export function whyOf(region: Region, now: Overview): string {
  const away = now.flows.find((flow) => flow.from === region.name);
  const helps = now.flows.filter((flow) => flow.to === region.name).map((flow) => flow.from);
  const held = heldOf(region, now);
  const cut = cutOf(now).filter((name) => name !== region.name);
  if (held) return `its emergency drain is suspended: ${held}`;
  if (region.admin.state !== 'auto') return orderOf(region.admin);
  if (region.diversion) return `in pool ${region.diversion.pool}, ${region.diversion.reason}`;
  if (region.health !== 'up' && region.why) return region.why.split(' (')[0] ?? ''; // the heading has the details
  if (region.moved > 0) return `${percent(region.moved)} of its users are shifted away`;
  if (away?.why === 'down' && cut.length && !now.status.endpoints.down)
    return `unreachable from ${listed(cut)}, so some traffic goes elsewhere`;
  if (away) return WHY_MOVED[away.why] ?? `some traffic goes elsewhere: ${away.why}`;
  return helps.length ? `takes traffic from ${listed([...new Set(helps)])}` : '';
}
