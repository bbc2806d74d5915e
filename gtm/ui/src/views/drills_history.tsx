// SPDX-License-Identifier: Apache-2.0
//
// Drills over time: what was measured against the target, and the calendar. What was not measured is a gap, never zero.
import type {JSX} from 'preact';
import {nowMs} from '../live/live.ts';
import {useWidth} from '../parts/hooks.ts';
import {Legend, Sym} from '../parts/sym.tsx';
import {Table} from '../parts/table.tsx';
import {Prose, When} from '../parts/text.tsx';
import {type Day, dayOf, ms, outcomeOf, plotOf, type Point, timeOf, weeksOf} from '../say/drills.ts';
import {address, count} from '../say/words.ts';
import type {Drill, DrillRun, Slot} from '../shapes.ts';

const SPARK_RUNS = 12;
const SLOTS_MAX = 500; // that gtmd gives
const HEIGHT = 250;
const LABEL_EVERY_PX = 80;
const WEEKDAYS = ['Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat', 'Sun'];

interface Frame {
  x: (share: number) => number;
  y: (share: number) => number;
}
const frameOf = (width: number, height: number, side: number, top: number, bottom: number): Frame => ({
  x: (share) => side + share * (width - 2 * side),
  y: (share) => height - bottom - share * (height - top - bottom),
});
const tallyOf = (runs: DrillRun[]): string =>
  `${runs.filter(({outcome}) => outcome === 'PASS').length} of ${count(runs.length, 'run')} passed`;

/** Passed: a dot. Failed: a cross. Others: a ring, below the line of zero if nothing was measured. */
function Mark({point: {run, x, y}, at, r}: {point: Point; at: Frame; r: number}): JSX.Element {
  const [cx, cy] = [at.x(x), y === null ? at.y(0) + 2 * r : at.y(y)];
  const {state} = outcomeOf(run.outcome);
  if (state === 'down' || state === 'blocked')
    return <path class="failed-run" d={`M${cx - r} ${cy - r}l${2 * r} ${2 * r}m0 ${-2 * r}l${-2 * r} ${2 * r}`} />;
  return <circle class={state === 'ok' ? 'passed-run' : 'other-run'} cx={cx} cy={cy} r={r} />;
}

function Plot({runs, at, r}: {runs: DrillRun[]; at: Frame; r: number}): JSX.Element {
  const {points, lines, target} = plotOf(runs);
  return (
    <>
      {target ? <path class="limit" d={`M${at.x(0) - r} ${at.y(target.y)}H${at.x(1) + r}`} /> : null}
      {lines.map((line, i) => (
        <polyline key={i} points={line.map(({x, y}) => `${at.x(x)},${at.y(y ?? 0)}`).join(' ')} />
      ))}
      {points.map((point) => (
        <Mark key={point.run.id} point={point} at={at} r={r} />
      ))}
    </>
  );
}

export function Spark({runs}: {runs: DrillRun[]}): JSX.Element {
  const shown = runs.slice(0, SPARK_RUNS);
  return (
    <span>
      {shown.length ? (
        <svg class="runs spark" role="img" aria-label={tallyOf(shown)}>
          <Plot runs={shown} at={frameOf(120, 24, 4, 3, 7)} r={2} />
        </svg>
      ) : null}
    </span>
  );
}

function Labels({runs, at, chosen}: {runs: DrillRun[]; at: Frame; chosen: string | null}): JSX.Element {
  const {points, target} = plotOf(runs);
  const every = Math.ceil((points.length * LABEL_EVERY_PX) / Math.max(1, at.x(1) - at.x(0)));
  const picked = points.find(({run}) => run.id === chosen) ?? points.at(-1);
  return (
    <>
      <path class="ground" d={`M${at.x(0) - 8} ${at.y(0)}H${at.x(1) + 8}`} />
      <text class="end" x={at.x(0) - 14} y={at.y(0) + 4}>
        0
      </text>
      {target ? (
        <text class="start" x={at.x(0) + 12} y={at.y(target.y) + 16}>
          target {ms(target.ms)}
        </text>
      ) : null}
      {points.map(({run, x}, i) =>
        (points.length - 1 - i) % every ? null : (
          <text key={run.id} x={at.x(x)} y={HEIGHT - 6}>
            {dayOf(run.began)}
          </text>
        ),
      )}
      {picked?.y == null ? null : (
        <text class="picked" x={at.x(picked.x)} y={at.y(picked.y) - 10}>
          {ms(timeOf(picked.run))}
        </text>
      )}
    </>
  );
}

function Runs({drill: {name, level, runs}, chosen}: {drill: Drill; chosen: string | null}): JSX.Element {
  return (
    <Table
      caption={`Runs of ${name}`}
      class="matrix"
      items={runs}
      keyOf={({id}) => id}
      chosen={chosen}
      columns={[
        {
          title: 'Started',
          cell: ({id, began}) => (
            <a href={address('drills', {drill: name, run: id})}>
              <When time={began} />
            </a>
          ),
        },
        {
          title: 'Outcome',
          cell: ({outcome}) => (
            <>
              <Sym state={outcomeOf(outcome).state} /> {outcomeOf(outcome).text}
            </>
          ),
        },
        level === 'restore'
          ? {title: 'Recovery point', class: 'n', cell: (run) => ms(run.recovery_point_ms ?? null)}
          : {title: 'Region', cell: ({region}) => <Prose text={region} />},
        {title: level === 'restore' ? 'Recovery time' : 'Outage', class: 'n', cell: (run) => ms(timeOf(run))},
      ]}
    />
  );
}

export function Trend({drill, chosen}: {drill: Drill; chosen: string | null}): JSX.Element {
  const [box, width] = useWidth();
  const {name, runs} = drill;
  const at = frameOf(width, HEIGHT, 32, 34, 38);
  const measured = runs.some((run) => timeOf(run) !== null);
  return (
    <div ref={box}>
      {measured && width ? (
        <svg class="runs trend" height={HEIGHT} role="img" aria-label={`${name}: ${tallyOf(runs)}`}>
          <Labels runs={runs} at={at} chosen={chosen} />
          <Plot runs={runs} at={at} r={4} />
        </svg>
      ) : null}
      {measured ? null : (
        <p class="note more">
          {runs.length
            ? `No run has measured ${drill.level === 'restore' ? 'a recovery time' : 'an outage'}.`
            : 'This drill has not run yet.'}
        </p>
      )}
      {runs.length ? (
        <details open={!measured}>
          <summary>Show as a table, with links to the reports</summary>
          <Runs drill={drill} chosen={chosen} />
        </details>
      ) : null}
    </div>
  );
}

function DayCell({day: {ms: dayMs, today, entries}, first}: {day: Day; first: boolean}): JSX.Element {
  const date = new Date(dayMs).getUTCDate();
  const shut = entries.length > 0 && entries.every(({state}) => state === 'held');
  return (
    <td class={`${today ? 'today' : ''} ${shut ? 'mute' : ''}`} aria-current={today ? 'date' : undefined}>
      <span class="date">{first || date === 1 ? dayOf(dayMs) : date}</span>
      {entries.map(({drill, run, state, text, times}) => (
        <a key={drill} href={address('drills', {drill, run})} title={`${drill} ${text}`}>
          <Sym state={state} />
          <span class="named">
            {drill}
            {times > 1 ? ` ×${times}` : ''}
          </span>
          <span class="sr"> {text}</span>
        </a>
      ))}
    </td>
  );
}

export function Calendar({drills, slots}: {drills: Drill[]; slots: Slot[]}): JSX.Element {
  const last = slots.at(-1);
  return (
    <>
      <table class="calendar">
        <caption class="sr">Runs of last week and this one, and those to come</caption>
        <thead>
          <tr>
            {WEEKDAYS.map((day) => (
              <th key={day} scope="col">
                {day}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {weeksOf(drills, slots, nowMs()).map((week, w) => (
            <tr key={w}>
              {week.map((day, d) => (
                <DayCell key={d} day={day} first={!w && !d} />
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {last && slots.length >= SLOTS_MAX ? (
        <p class="note foot">
          Only the next {SLOTS_MAX} runs are shown, until {dayOf(last.at)}.
        </p>
      ) : null}
      <Legend
        of={[
          ['ok', 'passed'],
          ['down', 'failed'],
          ['blocked', 'could not start'],
          ['aborted', 'aborted'],
          ['degraded', 'missed'],
          ['held', 'on hold'],
          ['copy', 'planned'],
        ]}
      />
    </>
  );
}
