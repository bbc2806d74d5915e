// SPDX-License-Identifier: Apache-2.0
//
// The states that have a shape (parts/sym.tsx), and those that regions and endpoints share. Pure.
import type {Admin, Diversion, Health} from '../shapes.ts';
import {when} from './words.ts';

export type State =
  | 'up'
  | 'ok'
  | 'degraded'
  | 'down'
  | 'silent'
  | 'unknown'
  | 'drain'
  | 'waits'
  | 'held'
  | 'run'
  | 'blocked'
  | 'aborted'
  | 'moved'
  | 'writer'
  | 'voter'
  | 'copy'
  | 'config';

/** A sentence, and the state that goes before it. */
export interface Said {
  state: State;
  text: string;
}

/** What a drill does to a region whose order this is; null: it is no drill's. */
export function drillOf(order: string): string | null {
  if (order === 'pretended loss') return 'treated as lost';
  if (order === 'pretended errors') return 'treated as impaired';
  const percent = /^drill(?: (\d+) %)?$/.exec(order);
  return percent ? ((percent[1] ?? '100') === '100' ? 'drained' : 'partly drained') : null;
}

export const diversionText = ({pool, region, reason}: Diversion): string => `Pool ${pool} in ${region}: ${reason}.`;

/** Down says more than drained. */
export function standing(health: Health, order: string, impaired = false): {state: State; label: string} {
  if (impaired && health !== 'down') return {state: 'degraded', label: 'impaired'};
  if (health === 'down' || (order !== 'drain' && !drillOf(order))) return {state: health, label: health};
  return {state: 'drain', label: order === 'drain' ? 'drained' : 'in a drill'};
}

export function orderOf({state, owner, reason, since, until, emergency}: Admin): string {
  if (emergency && state === 'drain') {
    const end = until ? `, until ${when(Date.parse(until), Date.parse(since ?? until))}` : '';
    return `emergency drain by ${owner ?? 'somebody'}${end}${reason ? `: ${reason}` : ''}`;
  }
  const drill = drillOf(state);
  if (drill) return `${drill} by ${owner ?? 'a drill'}, as an exercise`;
  return `${state === 'drain' ? 'drained' : `marked ${state}`} by ${owner ?? 'somebody'}${reason ? `: ${reason}` : ''}`;
}
