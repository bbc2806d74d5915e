// SPDX-License-Identifier: Apache-2.0
//
// The state of hosts, nodes, etcd members and TLS certificates, in words. What this node cannot know is never green. Pure.
import type {Certificate, ClusterNode, EtcdMember, Host, NodeList, Overview, Store} from '../shapes.ts';
import {hostStandingOf} from './hosts.ts';
import type {Said} from './states.ts';
import {count, is, listed, num, span} from './words.ts';

const DAY_MS = 86_400_000;
// The same limits as those of the problem CertificateExpiresSoon.
const WARNING_MS = 14 * DAY_MS;
const CRITICAL_MS = 3 * DAY_MS;

export const isAboutNodes = (problem: string): boolean => /^(Node|Store|Certificate|Renewal)/.test(problem);

export const missingOf = ({problems}: Pick<Overview, 'problems'>): number =>
  new Set(problems.filter(({name}) => name === 'NodeMissing').map(({subject}) => subject)).size;

/** Beside the view's name in the menu. */
export function markOfNodes(now: Pick<Overview, 'problems' | 'hosts'>): Said | null {
  const down = now.hosts?.filter(({state}) => state === 'down').length;
  if (down) return {state: 'down', text: `${num(down)} down`};
  const own = now.problems.filter(({name, severity}) => isAboutNodes(name) && severity !== 'note');
  const state = own.some(({severity}) => severity === 'critical') ? 'down' : 'degraded';
  return own.length ? {state, text: missingOf(now) ? `${num(missingOf(now))} missing` : count(own.length, 'problem')} : null;
}

/** current: the list comes from etcd as it is now, and not from this node's last copy. */
export function nodeStandingOf({state, unseen_by: unseen, problems}: ClusterNode, missing: boolean, current: boolean): Said {
  if (!current) return {state: 'unknown', text: 'unknown'};
  if (missing) return {state: 'down', text: 'missing: down, or cut off from etcd'};
  if (state === 'stepped_back') return {state: 'down', text: 'reverted its configuration after a crash'};
  if (state === 'starting') return {state: 'run', text: 'starting'};
  if (unseen?.length) return {state: 'degraded', text: `not reachable from ${listed(unseen)}`};
  if (state === 'draining') return {state: 'drain', text: 'drained'};
  if (state !== 'serving') return {state: 'unknown', text: state};
  if (problems?.critical) return {state: 'down', text: `up, with ${count(problems.critical, 'critical problem')}`};
  return problems?.warning
    ? {state: 'degraded', text: `up, with ${count(problems.warning, 'warning')}`}
    : {state: 'up', text: 'up'};
}

export interface HostRow {
  name: string;
  region: string;
  standing: Said;
  host?: Host;
  node?: (ClusterNode & {missing: boolean}) | undefined;
}

/** One row for each host, by name. A node that no host names, such as one that was set up by hand, is a row too. */
export function rowsOf(hosts: Host[], {items, missing = []}: NodeList, store: Store | undefined): HostRow[] {
  const current = !store || store.link === 'fresh';
  const nodes = [...items.map((one) => ({...one, missing: false})), ...missing.map((one) => ({...one, missing: true}))];
  const rows = hosts.map((host): HostRow => {
    const node = host.state === 'removed' ? undefined : nodes.find(({name}) => name === host.node);
    const own = hostStandingOf(current || host.state === 'removed' ? host : {...host, state: 'unknown'});
    const standing = own.state === 'up' && node && !node.missing && current ? nodeStandingOf(node, false, true) : own;
    return {name: host.name, region: host.region, standing, host, node};
  });
  const others = nodes
    .filter((node) => !hosts.some((host) => host.node === node.name))
    .map((node) => ({name: node.name, region: node.region, standing: nodeStandingOf(node, node.missing, current), node}));
  return [...rows, ...others].sort((a, b) => a.name.localeCompare(b.name));
}

export function memberStandingOf({answers}: EtcdMember): Said {
  if (answers == null) return {state: 'unknown', text: 'unknown'};
  return answers ? {state: 'up', text: 'up'} : {state: 'down', text: 'unavailable'};
}

export function expiryOf({expires}: Pick<Certificate, 'expires'>, nowMs: number): Said {
  if (expires === null) return {state: 'unknown', text: 'unknown'};
  const leftMs = Date.parse(expires) - nowMs;
  if (leftMs <= 0) return {state: 'down', text: `expired ${span(-leftMs / 1000)} ago`};
  return {state: leftMs <= CRITICAL_MS ? 'down' : leftMs <= WARNING_MS ? 'degraded' : 'ok', text: `in ${span(leftMs / 1000)}`};
}

/** Those that need attention come first, then the unknown ones, then the rest by their expiry. */
export function byUrgency(certificates: Certificate[], nowMs: number): Certificate[] {
  const endOf = ({expires}: Certificate): number => (expires === null ? nowMs + WARNING_MS + 1 : Date.parse(expires));
  return [...certificates].sort((a, b) => endOf(a) - endOf(b));
}

/** The heading. store is undefined on a standalone node. */
export function headingOf(rows: HostRow[], store: Store | undefined, certificates: Certificate[], nowMs: number): string {
  const members = store?.endpoints ?? [];
  const away = members.filter(({answers}) => answers === false).length;
  const present = rows.filter(({host}) => host?.state !== 'removed' && host?.state !== 'invited');
  const down = present.filter(({host, node}) => (host ? host.state === 'down' : node?.missing)).length;
  const drained = present.filter(({standing}) => standing.state === 'drain').length;
  const unwell = present.filter(({standing}) => standing.state !== 'up').length - drained;
  const ending = certificates.filter(({expires}) => expires !== null && Date.parse(expires) - nowMs <= WARNING_MS);
  const expired = ending.filter(({expires}) => Date.parse(expires ?? '') <= nowMs).length;
  const all = count(present.length, 'host');
  const nodes = (): string => {
    if (store && store.link !== 'fresh') return 'The state of the hosts is unknown, because this node is not connected to etcd';
    if (down) return `${num(down)} of ${all} ${is(down)} down`;
    if (unwell) return `${num(unwell)} of ${all} ${unwell === 1 ? 'needs' : 'need'} attention`;
    if (drained) return `${num(drained)} of ${all} ${is(drained)} drained`;
    // Without a list of hosts, a node that has never run is unknown.
    if (store && !rows.some(({host}) => host)) return `${all} ${is(present.length)} registered`;
    return present.length === 1 ? 'The host is up' : `All ${all} are up`;
  };
  return [
    nodes(),
    away && `${num(away)} of ${count(members.length, 'etcd member')} ${is(away)} unavailable`,
    expired
      ? `${count(expired, 'certificate')} ${expired === 1 ? 'has' : 'have'} expired`
      : ending.length && `${count(ending.length, 'certificate')} ${ending.length === 1 ? 'expires' : 'expire'} soon`,
  ]
    .filter(Boolean)
    .join('; ');
}
