// SPDX-License-Identifier: Apache-2.0
//
// The states that have a shape (parts/sym.tsx).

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
