// SPDX-License-Identifier: Apache-2.0
//
// What the sections of the view Capacity share.
import type {ComponentChildren, JSX} from 'preact';
import {useLive, useVersion} from '../live/live.ts';
import {isAboutRoom} from '../say/room.ts';
import {Prose} from './text.tsx';

export const FIGURES_MS = 15_000; // loads change without an event

/** Also changes with the problems of room, so that the view does not contradict the line above it until its next reading. */
export function useRoomVersion(): string {
  const problems = useLive().feed.overview?.problems.filter(({name}) => isAboutRoom(name)) ?? [];
  return [useVersion('health', 'intent', 'audit'), ...problems.map(({name, subject}) => `${name} ${subject}`)].join(' ');
}

/** A figure with its remark below; one element, because a phone lays a cell out as a grid. */
export function Cell({children, small}: {children?: ComponentChildren; small?: string | null | false}): JSX.Element {
  return (
    <span>
      {typeof children === 'string' ? <Prose text={children} /> : children}
      {small ? (
        <small>
          <Prose text={small} />
        </small>
      ) : null}
    </span>
  );
}

/** What stands in place of an empty panel. */
export function ToAdd({text, line}: {text: string; line: string}): JSX.Element {
  return (
    <p class="to-add">
      {text} <code>{line}</code>
    </p>
  );
}

/** A sentence of gtmd, in which `this` is to be typed. */
export function Advice({text}: {text: string}): JSX.Element {
  return <>{text.split('`').map((part, i) => (i % 2 ? <code key={i}>{part}</code> : <Prose key={i} text={part} />))}</>;
}

export const placeKey = ({pool, region}: {pool: string; region: string}): string => `${pool}/${region}`;
