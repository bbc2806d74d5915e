// SPDX-License-Identifier: Apache-2.0
//
// Events as lines for people: the newest first, many alike as one, and without those that change nothing for users. Pure.
import type {Happening} from '../shapes';
import {drillOf, type Said, type State} from './states';
import {address, addressOf, nameOf, num} from './words';
import {ROLLS} from './zones';

const TOGETHER_MS = 10_000;

export interface Line extends Said {
  id: number;
  ms: number;
  why: string;
  href: string | null;
}

const HEALTH: Record<string, State> = {up: 'up', degraded: 'degraded', down: 'down', unknown: 'unknown'};
const OPERATION: Record<string, [State, string]> = {
  RUNNING: ['moved', 'runs'],
  PARKED: ['waits', 'waits for a person'],
  DONE: ['ok', 'is done'],
  ABORTED: ['aborted', 'was aborted'],
};

const ROLLOUT: Record<string, [State, string]> = {
  node: ['moved', 'is tried on a node'],
  region: ['moved', 'is tried in a region'],
  passed: ['config', 'has passed its steps'], // not green: it may have proved nothing
  taken_back: ['degraded', 'was taken back'],
};

function order({subject, from, to}: Happening, ended: boolean): Said {
  const name = nameOf(subject);
  if (ended) return {state: 'config', text: `the order on ${name} has ended`};
  if (subject === 'store' && to === 'recovered') return {state: 'ok', text: 'the store is recovered'};
  if (subject.startsWith('region/') && to === 'held') return {state: 'held', text: `the emergency drain of ${name} is held`};
  if (from === 'held' && to === 'drain') return {state: 'drain', text: `the emergency drain of ${name} is in force`};
  const drill = drillOf(to ?? '');
  if (drill) return {state: 'drain', text: `${name} is ${drill} in a drill`};
  if (to === 'drain') return {state: 'drain', text: `${name} is drained`};
  if (to === 'auto')
    return {state: 'config', text: subject === 'automation' ? 'automation goes on' : `the order on ${name} is withdrawn`};
  return {state: subject.startsWith('shift/') ? 'moved' : 'config', text: `${name}: ${to ?? 'changed'}`};
}

function keys({subject, from, to}: Happening): Said {
  const zone = subject.slice('zone/'.length);
  const roll = ROLLS[to ?? ''];
  if (!to) return {state: 'degraded', text: `a copy of the keys of ${zone} was mended`};
  if (roll) return {state: 'moved', text: `${zone} ${roll}`};
  if (to === 'signing') return {state: 'config', text: `${zone} has got keys`};
  if (to === 'withdrawing') return {state: 'moved', text: `${zone} is on its way back to unsigned`};
  if (to === 'unsigned') return {state: 'config', text: `${zone} has no keys any more`};
  if (from === 'signing') return {state: 'ok', text: `the DS of ${zone} is ready for its parent`};
  if (from === 'withdrawing') return {state: 'config', text: `${zone} stays signed`};
  return ROLLS[from ?? '']
    ? {state: 'ok', text: `the roll of the keys of ${zone} has ended`}
    : {state: 'config', text: `the keys of ${zone} are loaded`};
}

function said(event: Happening): Said | null {
  const {type, subject, from, to} = event;
  const name = nameOf(subject);
  const health = HEALTH[to ?? ''];
  switch (type) {
    case 'HealthChanged':
    case 'RegionChanged':
      return from === 'unknown' && to === 'up' ? null : {state: health ?? 'unknown', text: `${name} is ${to ?? 'unknown'}`};
    case 'GroupChanged':
      if (health) return from === 'unknown' && to === 'up' ? null : {state: health, text: `${name} is ${to ?? ''}`};
      return to ? {state: 'writer', text: `${name} is written on ${to}`} : {state: 'down', text: `${name} has no writer`};
    case 'OperationChanged':
      return {state: OPERATION[to ?? '']?.[0] ?? 'config', text: `an operation ${OPERATION[to ?? '']?.[1] ?? 'has changed'}`};
    case 'LeaderChanged':
      return to ? {state: 'config', text: `${to} leads`} : null;
    case 'AdminChanged':
    case 'OverrideExpired':
      return order(event, type === 'OverrideExpired');
    case 'Spillover':
      return {state: 'moved', text: `${name} ${to === 'shed' ? 'is full' : 'has room again'}`};
    case 'Panic':
      return {
        state: 'degraded',
        text: `${name}: failures are ${to === 'on' || to === 'held' ? 'not believed' : 'believed again'}`,
      };
    case 'RevisionServed':
      return {state: 'config', text: `revision ${name} is in force`};
    case 'RolloutChanged':
      return {state: ROLLOUT[to ?? '']?.[0] ?? 'config', text: `revision ${name} ${ROLLOUT[to ?? '']?.[1] ?? 'is on its way'}`};
    case 'ReachChanged':
      return to === 'local'
        ? {state: 'degraded', text: `${name} is out of reach from a region`}
        : {state: 'config', text: `the local verdict on ${name} has ended`};
    case 'KeysChanged':
      return keys(event);
    case 'SigningChanged': // from step to step, KeysChanged says more
      if (to === 'unsigned') return {state: 'config', text: `this node answers ${name} unsigned`};
      return from === 'unsigned' ? {state: 'config', text: `this node answers ${name} signed`} : null;
    case 'ConfigReloaded':
      return {state: 'config', text: subject === 'config' ? 'the intent is loaded' : `${subject} is loaded`};
    case 'ConfigReloadFailed':
    case 'GeoFailed':
      return {state: 'degraded', text: `${subject} could not be loaded`};
    case 'ModeChanged':
      if (to === 'isolated') return {state: 'degraded', text: 'this node is cut off from etcd'};
      return from === 'isolated' ? {state: 'up', text: 'this node hears etcd'} : null;
    case 'Started':
      return {state: 'config', text: 'this node was started'};
    case 'Recovery':
    case 'GeoLoaded':
      return null;
    default:
      return {state: 'config', text: `${type}: ${subject}`};
  }
}

/** What many endpoints can be at once; null: the event stands alone. */
function kindOf({type, to}: Happening): string | null {
  if (type === 'ReachChanged') return to === 'local' ? 'out of reach from a region' : 'without a local verdict again';
  return type === 'HealthChanged' ? to : null;
}

/** events: oldest first. */
export function linesOf(events: Happening[], sinceMs: number): Line[] {
  const lines: Line[] = [];
  const open = new Map<string, {line: Line; subjects: Set<string>}>();
  const revisions = events.some((event) => event.type === 'RevisionServed'); // they say more of the same
  for (const event of events) {
    const ms = Date.parse(event.time);
    const text = said(event);
    const kind = kindOf(event);
    if (!text || ms < sinceMs || (revisions && event.type === 'ConfigReloaded' && event.subject === 'config')) continue;
    const last = lines.at(-1);
    if (event.type === 'ConfigReloadFailed' && last?.text === text.text && last.why === event.cause) continue; // it is tried again and again
    const alike = kind === null ? undefined : open.get(kind);
    if (alike && ms - alike.line.ms < TOGETHER_MS && !alike.subjects.has(event.subject)) {
      alike.subjects.add(event.subject);
      Object.assign(alike.line, {text: `${num(alike.subjects.size)} endpoints are ${kind ?? ''}`, href: address('health')});
      continue;
    }
    const line = {...text, id: event.id, ms, why: event.cause, href: addressOf(event.subject)};
    lines.push(line);
    if (kind !== null) open.set(kind, {line, subjects: new Set([event.subject])});
  }
  return lines.reverse();
}
