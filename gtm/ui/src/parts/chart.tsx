// SPDX-License-Identifier: Apache-2.0
//
// Figures over time, by uPlot. Unknown is a gap in the line, never zero. The legend has the values under the pointer, or else
// the highest ones, and the same figures are behind the graph as a table.
import type {JSX} from 'preact';
import {useEffect, useRef, useState} from 'preact/hooks';
import uPlot from 'uplot';
import {type Lines, lonelyOf, peakOf} from '../say/trends.ts';
import {clock, UNKNOWN} from '../say/words.ts';
import {useWidth} from './hooks.ts';
import {Table} from './table.tsx';

const HEIGHT = 160;
const TABLE_ROWS = 12;
const TONES = ['--flow', '--ink', '--r3'];
const DASHES = [[], [6, 3], [2, 3], [10, 3, 2, 3]];
const TICKS_MS = [10, 20, 30, 60, 120, 180, 360, 720].map((minutes) => minutes * 60_000);

interface Props extends Lines {
  title: string;
  say: (value: number) => string;
  least: number; // the axis reaches at least this far
  target?: number | null;
}

const minuteOf = (ms: number | undefined): string => clock(ms ?? 0).slice(0, 5);
const axisWidth = (_: uPlot, labels: string[] | null): number =>
  12 + 7 * Math.max(4, ...(labels ?? []).map(({length}) => length));
const toneOf = (i: number): string => TONES[i % TONES.length] ?? '';

function optionsOf({series, target, say, least}: Props, width: number, pointed: (i: number | null) => void): uPlot.Options {
  const style = getComputedStyle(document.documentElement);
  const colour = (name: string): string => style.getPropertyValue(name);
  const axis = {stroke: colour('--ink-3'), font: `11.5px ${style.fontFamily}`, ticks: {show: false}};
  const lines = series.map(({values}, i) => ({
    stroke: colour(toneOf(i)),
    width: 1.6,
    dash: DASHES[i % DASHES.length],
    points: {show: false, size: 6, fill: colour(toneOf(i)), filter: () => lonelyOf(values)},
  }));
  return {
    width,
    height: HEIGHT,
    legend: {show: false},
    cursor: {y: false, points: {show: false}, drag: {x: false, y: false}},
    hooks: {setCursor: [({cursor}) => pointed(cursor.idx ?? null)]},
    scales: {x: {time: false}, y: {range: (_, __, most) => [0, Math.max(most || 0, least) * 1.15]}},
    axes: [
      {...axis, size: 26, grid: {show: false}, incrs: TICKS_MS, values: (_, ticks) => ticks.map(minuteOf)},
      {...axis, size: axisWidth, grid: {stroke: colour('--line'), width: 1}, values: (_, ticks) => ticks.map(say)},
    ],
    series: [{}, ...lines, ...(target ? [{stroke: colour('--ink-2'), width: 1, dash: [5, 4], points: {show: false}}] : [])],
  };
}

function AsTable({title, timesMs, series, say}: Props): JSX.Element {
  const each = Math.ceil(timesMs.length / TABLE_ROWS);
  const starts = timesMs
    .map((_, i) => i)
    .filter((i) => i % each === 0)
    .reverse();
  const peak = (values: (number | null)[], i: number): string => {
    const value = peakOf(values.slice(i, i + each));
    return value === null ? UNKNOWN : say(value);
  };
  return (
    <Table
      caption={`${title}: the highest value of each period`}
      class="matrix"
      items={starts}
      keyOf={String}
      columns={[
        {title: 'From', cell: (i) => minuteOf(timesMs[i])},
        ...series.map(({name, values}) => ({title: name, class: 'n', cell: (i: number) => peak(values, i)})),
      ]}
    />
  );
}

function Keys({series, timesMs, target, say, at}: Props & {at: number | null}): JSX.Element {
  return (
    <p class="legend">
      <span>{at === null ? 'Highest:' : `At ${minuteOf(timesMs[at])}:`}</span>
      {series.map(({name, values}, i) => {
        const value = at === null ? peakOf(values) : values[at];
        return (
          <span key={name}>
            <svg class="key" aria-hidden="true" style={{stroke: `var(${toneOf(i)})`}}>
              <path d="M0 5h26" stroke-dasharray={DASHES[i % DASHES.length]?.join(' ')} />
            </svg>
            {name} <b>{value == null ? UNKNOWN : say(value)}</b>
          </span>
        );
      })}
      {target ? (
        <span>
          <svg class="key" aria-hidden="true">
            <path class="limit" d="M0 5h26" />
          </svg>
          target {say(target)}
        </span>
      ) : null}
    </p>
  );
}

export function Chart(props: Props): JSX.Element {
  const {title, timesMs, series, target, say} = props;
  const [box, width] = useWidth();
  const drawn = JSON.stringify([timesMs, series, target]);
  const [turns, setTurns] = useState(0);
  const [at, setAt] = useState<number | null>(null);
  const [table, setTable] = useState(false);
  const dark = useRef(matchMedia('(prefers-color-scheme: dark)'));
  useEffect(() => {
    if (!box.current || !width) return undefined;
    const data: uPlot.AlignedData = [timesMs, ...series.map((one) => one.values), ...(target ? [timesMs.map(() => target)] : [])];
    const plot = new uPlot(optionsOf(props, width, setAt), data, box.current);
    const turn = (): void => setTurns(turns + 1);
    dark.current.addEventListener('change', turn); // a canvas does not follow the style sheet
    setAt(null);
    return () => {
      dark.current.removeEventListener('change', turn);
      plot.destroy();
    };
  }, [drawn, width, turns]);
  const peak = peakOf(series.map((one) => peakOf(one.values)));
  return (
    <>
      <div class="chart" ref={box} role="img" aria-label={`${title}: ${peak === null ? 'unknown' : `at most ${say(peak)}`}`} />
      <Keys {...props} at={at} />
      <details onToggle={(e) => setTable(e.currentTarget.open)}>
        <summary>Show as a table</summary>
        {table ? <AsTable {...props} /> : null}
      </details>
    </>
  );
}
