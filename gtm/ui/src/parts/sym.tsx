// SPDX-License-Identifier: Apache-2.0
//
// A state is a shape first; its colour only helps, and nothing depends on a font.
import type {JSX} from 'preact';
import type {State} from '../say/states.ts';

type Tone = 'good' | 'warn' | 'bad' | 'info' | 'quiet';

const barred = (): JSX.Element => (
  <>
    <circle cx="8" cy="8" r="6.6" />
    <path d="M4.8 8h6.4" class="cut" />
  </>
);
const SHAPES: Record<State, [Tone, () => JSX.Element]> = {
  up: ['good', () => <circle cx="8" cy="8" r="4" />],
  ok: ['good', () => <path d="M3 8.6 6.4 12 13 4.6" class="line" />],
  degraded: [
    'warn',
    () => (
      <>
        <path d="M8 2 14.6 13.5H1.4z" />
        <path d="M8 6v3.6M8 11.2v.9" class="cut" />
      </>
    ),
  ],
  down: [
    'bad',
    () => (
      <>
        <rect x="1.5" y="1.5" width="13" height="13" rx="2.5" />
        <path d="M5 5l6 6M11 5l-6 6" class="cut" />
      </>
    ),
  ],
  silent: ['quiet', () => <path d="M4 8h8" class="line" />],
  unknown: ['quiet', () => <circle cx="8" cy="8" r="5" class="line dash" />],
  drain: [
    'info',
    () => (
      <>
        <circle cx="8" cy="8" r="6.2" class="line" />
        <path d="M8 4.6v6M5.4 8.2 8 10.9l2.6-2.7" class="line" />
      </>
    ),
  ],
  waits: [
    'warn',
    () => (
      <>
        <circle cx="8" cy="8" r="6.6" />
        <path d="M8 4.4V8l2.4 1.8" class="cut" />
      </>
    ),
  ],
  held: ['quiet', () => <path d="M5.6 3.6v8.8M10.4 3.6v8.8" class="line" />],
  run: [
    'info',
    () => (
      <>
        <circle cx="8" cy="8" r="6.2" class="line faint" />
        <path d="M8 1.8a6.2 6.2 0 0 1 6.2 6.2" class="line" />
      </>
    ),
  ],
  blocked: ['bad', barred],
  aborted: ['quiet', barred],
  moved: ['info', () => <path d="M2 8h11M9.4 4.2 13.2 8l-3.8 3.8" class="line" />],
  writer: ['info', () => <path d="M8 1.6 14.4 8 8 14.4 1.6 8z" />],
  voter: ['info', () => <path d="M8 2.6 13.4 8 8 13.4 2.6 8z" class="line" />],
  copy: ['info', () => <circle cx="8" cy="8" r="4.2" class="line" />],
  config: ['quiet', () => <path d="M3 4.5h10M3 8h6.5M3 11.5h8.5" class="line" />],
};

/** label: for who does not see it, where no word beside it says the same. A state of a later version is drawn as unknown. */
export function Sym({state, label}: {state: State | undefined; label?: string}): JSX.Element {
  const known = state && state in SHAPES ? state : 'unknown';
  const [tone, shape] = SHAPES[known];
  const told = label ? {role: 'img' as const, 'aria-label': label} : {'aria-hidden': true};
  return (
    <svg viewBox="0 0 16 16" class={`sym is-${known} ${tone}`} {...told}>
      {shape()}
    </svg>
  );
}

export function Legend({of}: {of: [State, string][]}): JSX.Element {
  return (
    <p class="legend">
      {of.map(([state, text]) => (
        <span key={state}>
          <Sym state={state} />
          {text}
        </span>
      ))}
    </p>
  );
}
