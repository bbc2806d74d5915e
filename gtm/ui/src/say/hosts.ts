// SPDX-License-Identifier: Apache-2.0
//
// Hosts and primaries in words: their state, what stands in a region, and a host as the one cause of its problems. Pure.
import type {GroupGlance, Host, Overview, Problem} from '../shapes.ts';
import type {Said, State} from './states.ts';
import {command, listed} from './words.ts';

const STATES: Record<string, State> = {up: 'up', down: 'down', invited: 'waits', removed: 'aborted'};
const SEVERITIES = ['critical', 'warning', 'note'] as const;

export const rankOf = ({severity}: Problem): number => SEVERITIES.indexOf(severity);

export function hostStandingOf({state, drained, etcd}: Host): Said {
  if (state === 'up' && drained) return {state: 'drain', text: 'drained'};
  if (state === 'up' && etcd?.healthy === false) return {state: 'degraded', text: 'etcd is unavailable'};
  return {state: STATES[state] ?? 'unknown', text: state === 'down' && drained ? 'drained and down' : state};
}

/** A host that was removed is no part of its region any more. */
export const hostsIn = ({hosts = []}: Overview, region: string): Host[] =>
  hosts.filter((host) => host.region === region && host.state !== 'removed');

export const primariesIn = ({groups}: Overview, region: string): GroupGlance[] =>
  groups.filter((group) => group.region === region);

/** The commands that apply to a host as it is now, each with what it is for. */
export function commandsOf({name, node, state, joined, drained}: Host): [purpose: string, command: string][] {
  const all: [boolean, string, string][] = [
    [node !== null && state === 'up' && !drained, 'before you work on it', command('node', 'drain', node ?? '')],
    [node !== null && state !== 'removed' && drained, 'when the work is done', command('node', 'undrain', node ?? '')],
    [joined && state !== 'removed' && state !== 'invited', 'to replace it', command('host', 'replace', name, 'ADDRESS')],
    [joined && state !== 'removed', 'to remove it for good', command('host', 'remove', name)],
    [!joined && node !== null && state === 'down', 'if it is gone for good', command('node', 'forget', node ?? '')],
  ];
  return all.flatMap(([applies, purpose, text]) => (applies ? [[purpose, text]] : []));
}

export const roleOf = ({primary, log_voter: log}: Host['databases'][number]): string =>
  primary ? 'primary' : log ? 'log voter' : 'standby';

function dutiesOf({node, etcd, databases}: Host): string {
  const duties = [
    ...databases.map((one) => `${one.primary ? 'the' : 'a'} ${roleOf(one)} of ${one.group}`),
    ...(etcd ? ['a member of etcd'] : []),
    ...(node ? [`the node ${node}`] : []),
  ];
  return duties.length ? `It holds ${listed(duties, 4)}.` : '';
}

/** The item of a host that is down or drained, which is as severe as the worst of its consequences. */
export function hostProblemOf(row: Host, follows: Problem[]): Problem {
  const order = follows.find(({name}) => name === 'OverrideActive');
  const host = {...row, drained: row.drained || order !== undefined}; // only a running node says so itself
  const down = host.state === 'down';
  const commands = commandsOf(host).slice(0, down ? undefined : 1);
  const steps = commands.map(([purpose, text]) => `${purpose}: ${text}`);
  return {
    name: 'Host',
    title: `Host ${host.name} is ${hostStandingOf(host).text}`,
    severity: SEVERITIES[Math.min(down ? 1 : 2, ...follows.map(rankOf))] ?? 'warning',
    subject: `host/${host.name}`,
    since: follows.flatMap(({since, name}) => (down && name === order?.name ? [] : (since ?? []))).sort()[0] ?? null,
    detail: [down ? 'It is off or cut off, or gtm does not run on it.' : '', dutiesOf(host)].join(' ').trim(),
    hint: [...(down ? ['start it, or restore its network'] : []), ...steps].join('; '),
    nodes: [],
    because_of: null,
  };
}
