// SPDX-License-Identifier: Apache-2.0
//
// Events as lines for people: the newest first, many alike as one, and without those that change nothing for users. Pure.
import type {Happening} from '../shapes.ts';
import {drillOf, type Said, type State} from './states.ts';
import {address, addressOf, nameOf, num} from './words.ts';
import {ROLLS} from './zones.ts';

const TOGETHER_MS = 10_000;

export interface Line extends Said {
  id: number;
  ms: number;
  why: string;
  subject: string;
  href: string | null;
}

const HEALTH: Record<string, State> = {up: 'up', degraded: 'degraded', down: 'down', unknown: 'unknown'};
const OPERATION: Record<string, [State, string]> = {
  RUNNING: ['moved', 'is running'],
  PARKED: ['waits', 'is waiting for an operator'],
  DONE: ['ok', 'is done'],
  ABORTED: ['aborted', 'was aborted'],
};

const ROLLOUT: Record<string, [State, string]> = {
  node: ['moved', 'is being tested on a canary node'],
  region: ['moved', 'is being tested in a canary region'],
  passed: ['config', 'has finished its rollout steps'], // not green: it may have proved nothing
  taken_back: ['degraded', 'was reverted'],
};

function order({subject, from, to}: Happening, ended: boolean): Said {
  const name = nameOf(subject);
  if (ended) return {state: 'config', text: `the override on ${name} has expired`};
  if (subject === 'store' && to === 'recovered') return {state: 'ok', text: 'etcd was recovered'};
  if (subject.startsWith('region/') && to === 'held') return {state: 'held', text: `the emergency drain of ${name} is suspended`};
  if (from === 'held' && to === 'drain') return {state: 'drain', text: `the emergency drain of ${name} is active`};
  const drill = drillOf(to ?? '');
  if (drill) return {state: 'drain', text: `${name} is ${drill} in a drill`};
  if (to === 'drain') return {state: 'drain', text: `${name} is drained`};
  if (to === 'auto')
    return {state: 'config', text: subject === 'automation' ? 'automation was resumed' : `the override on ${name} was cleared`};
  return {state: subject.startsWith('shift/') ? 'moved' : 'config', text: `${name}: ${to ?? 'changed'}`};
}

function spillover({subject, from, to}: Happening): Said {
  const name = nameOf(subject);
  if (to === 'shifted') return {state: 'degraded', text: `${name} is impaired, and its users are moved away`};
  if (to === 'split') return {state: 'moved', text: `the users of pool ${name} are rebalanced`};
  if (to === 'shed') return {state: 'moved', text: `${name} is full`};
  if (from === 'split') return {state: 'moved', text: `pool ${name} is no longer rebalanced`};
  return {state: 'moved', text: `${name} ${from === 'shifted' ? 'has its users back' : 'has headroom again'}`};
}

function keys({subject, from, to}: Happening): Said {
  const zone = subject.slice('zone/'.length);
  const roll = ROLLS[to ?? ''];
  if (!to) return {state: 'degraded', text: `a copy of the keys of ${zone} was repaired`};
  if (roll) return {state: 'moved', text: `${zone} ${roll}`};
  if (to === 'signing') return {state: 'config', text: `${zone} now has DNSSEC keys`};
  if (to === 'withdrawing') return {state: 'moved', text: `${zone} is being unsigned`};
  if (to === 'unsigned') return {state: 'config', text: `${zone} no longer has DNSSEC keys`};
  if (from === 'signing') return {state: 'ok', text: `the DS record of ${zone} is ready for its parent zone`};
  if (from === 'withdrawing') return {state: 'config', text: `${zone} stays signed`};
  return ROLLS[from ?? '']
    ? {state: 'ok', text: `the key rollover of ${zone} has finished`}
    : {state: 'config', text: `the keys of ${zone} are loaded`};
}

function said(event: Happening): Said | null {
  const {type, subject, from, to} = event;
  const name = nameOf(subject);
  const health = HEALTH[to ?? ''];
  switch (type) {
    case 'HealthChanged':
    case 'RegionChanged':
      return {state: health ?? 'unknown', text: `${name} is ${to ?? 'unknown'}`};
    case 'GroupChanged':
      if (health) return {state: health, text: `database ${name} is ${to ?? ''}`};
      return to
        ? {state: 'writer', text: `the primary of database ${name} is now ${to}`}
        : {state: 'down', text: `database ${name} has no primary`};
    case 'OperationChanged':
      return {state: OPERATION[to ?? '']?.[0] ?? 'config', text: `an operation ${OPERATION[to ?? '']?.[1] ?? 'has changed'}`};
    case 'LeaderChanged':
      return to ? {state: 'config', text: `node ${to} is now the leader`} : null;
    case 'AdminChanged':
    case 'OverrideExpired':
      return order(event, type === 'OverrideExpired');
    case 'Spillover':
      return spillover(event);
    case 'Panic':
      return {
        state: 'degraded',
        text: `${name} ${to === 'on' || to === 'held' ? 'is in panic mode, and ignores failed health checks' : 'has left panic mode'}`,
      };
    case 'RevisionServed':
      return {state: 'config', text: `revision ${name} is active`};
    case 'RolloutChanged':
      return {
        state: ROLLOUT[to ?? '']?.[0] ?? 'config',
        text: `revision ${name} ${ROLLOUT[to ?? '']?.[1] ?? 'is being rolled out'}`,
      };
    case 'ReachChanged':
      return to === 'local'
        ? {state: 'degraded', text: `${name} is unreachable from one region`}
        : {state: 'config', text: `${name} follows the agreed health status again`};
    case 'KeysChanged':
      return keys(event);
    case 'SigningChanged': // from step to step, KeysChanged says more
      if (to === 'unsigned') return {state: 'config', text: `this node serves ${name} unsigned`};
      return from === 'unsigned' ? {state: 'config', text: `this node serves ${name} signed`} : null;
    case 'ConfigReloaded':
      return {state: 'config', text: subject === 'config' ? 'the configuration was loaded' : `${subject} was loaded`};
    case 'ConfigReloadFailed':
    case 'GeoFailed':
      return {state: 'degraded', text: `${subject === 'config' ? 'the configuration' : subject} could not be loaded`};
    case 'ModeChanged':
      if (to === 'isolated') return {state: 'degraded', text: 'this node is cut off from etcd'};
      return from === 'isolated' ? {state: 'up', text: 'this node is connected to etcd again'} : null;
    case 'Started':
      return {state: 'config', text: 'this node was started'};
    case 'Recovery':
    case 'GeoLoaded':
      return null;
    default: // A tab that stays open during an upgrade may get types that it does not know.
      return {state: 'config', text: `${event.type}: ${subject}`};
  }
}

/** What many endpoints can be at once; null: the event stands alone. */
function kindOf({type, to}: Happening): string | null {
  if (type === 'ReachChanged') return to === 'local' ? 'unreachable from one region' : 'following the agreed health status again';
  return type === 'HealthChanged' ? to : null;
}

/** events: oldest first. */
export function linesOf(events: Happening[], sinceMs: number): Line[] {
  const lines: Line[] = [];
  const open = new Map<string, {line: Line; subjects: Set<string>}>();
  const revisions = events.some((event) => event.type === 'RevisionServed'); // they say more of the same
  const unwell = new Set<string>();
  for (const event of events) {
    const ms = Date.parse(event.time);
    const text = said(event);
    const kind = kindOf(event);
    // After a start everything goes from unknown to up, which is news only for what was not up before.
    if (event.to === 'up' && !unwell.delete(event.subject) && event.from === 'unknown') continue;
    if (event.to !== 'up' && HEALTH[event.to ?? '']) unwell.add(event.subject);
    if (!text || ms < sinceMs || (revisions && event.type === 'ConfigReloaded' && event.subject === 'config')) continue;
    const last = lines.at(-1);
    if (event.type === 'ConfigReloadFailed' && last?.text === text.text && last.why === event.cause) continue; // it is tried again and again
    const alike = kind === null ? undefined : open.get(kind);
    if (alike && ms - alike.line.ms < TOGETHER_MS && !alike.subjects.has(event.subject)) {
      alike.subjects.add(event.subject);
      Object.assign(alike.line, {text: `${num(alike.subjects.size)} endpoints are ${kind ?? ''}`, href: address('health')});
      continue;
    }
    const line = {...text, id: event.id, ms, why: event.cause, subject: event.subject, href: addressOf(event.subject)};
    lines.push(line);
    if (kind !== null) open.set(kind, {line, subjects: new Set([event.subject])});
  }
  return lines.reverse();
}
