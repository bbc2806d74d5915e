// SPDX-License-Identifier: Apache-2.0
//
// The states that have a shape (parts/sym.tsx), and those that regions and endpoints share. Pure.
import type {Admin, Health} from '../shapes';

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

/** Down says more than drained. */
export const standing = (health: Health, order: string): {state: State; label: string} =>
  order === 'drain' && health !== 'down' ? {state: 'drain', label: 'drained'} : {state: health, label: health};

export const orderOf = ({state, owner, reason}: Admin): string =>
  `${state === 'drain' ? 'drained' : `ordered ${state}`} by ${owner ?? 'somebody'}${reason ? `: ${reason}` : ''}`;
