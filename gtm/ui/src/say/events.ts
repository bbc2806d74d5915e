// SPDX-License-Identifier: Apache-2.0
//
// Events as lines for people: the newest first, many alike as one, and without those that change nothing for users. Pure.
import type {Happening} from '../shapes';
import {drillOf, type Said, type State} from './states';
import {address, addressOf, nameOf, num} from './words';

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

function order({subject, to}: Happening, ended: boolean): Said {
  const name = nameOf(subject);
  if (ended) return {state: 'config', text: `the order on ${name} has ended`};
  const drill = drillOf(to ?? '');
  if (drill) return {state: 'drain', text: `${name} is ${drill} in a drill`};
  if (to === 'drain') return {state: 'drain', text: `${name} is drained`};
  if (to === 'auto')
    return {state: 'config', text: subject === 'automation' ? 'automation goes on' : `the order on ${name} is withdrawn`};
  return {state: subject.startsWith('shift/') ? 'moved' : 'config', text: `${name}: ${to ?? 'changed'}`};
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

/** events: oldest first. */
export function linesOf(events: Happening[], sinceMs: number): Line[] {
  const lines: Line[] = [];
  const open = new Map<string, {line: Line; subjects: Set<string>}>();
  const revisions = events.some((event) => event.type === 'RevisionServed'); // they say more of the same
  for (const event of events) {
    const ms = Date.parse(event.time);
    const text = said(event);
    const kind = event.type === 'HealthChanged' ? event.to : null;
    if (!text || ms < sinceMs || (revisions && event.type === 'ConfigReloaded' && event.subject === 'config')) continue;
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
