// SPDX-License-Identifier: Apache-2.0
//
// Seconds over time, by uPlot. Unknown is a gap in the line, never zero. The same is behind it as a table.
import type {JSX} from 'preact';
import {useEffect, useRef, useState} from 'preact/hooks';
import uPlot from 'uplot';
import {clock, took, UNKNOWN} from '../say/words';
import {useWidth} from './hooks';
import {Table} from './table';

const HEIGHT = 160;
const TABLE_ROWS = 12;
const DASHES = [[], [6, 3], [2, 3], [10, 3, 2, 3]];

export interface Series {
  name: string;
  seconds: (number | null)[];
}
interface Props {
  title: string;
  timesMs: number[];
  series: Series[];
  target: number | null;
}

function worstOf(seconds: (number | null)[]): number | null {
  const known = seconds.filter((s) => s !== null);
  return known.length ? Math.max(...known) : null;
}

function optionsOf({series, target}: Props, width: number): uPlot.Options {
  const style = getComputedStyle(document.documentElement);
  const colour = (name: string): string => style.getPropertyValue(name);
  const axis = {stroke: colour('--ink-3'), font: `11.5px ${style.fontFamily}`, ticks: {show: false}};
  const lines = series.map((_, i) => ({
    stroke: colour(i % 2 ? '--r3' : '--flow'),
    width: 1.8,
    dash: DASHES[i % DASHES.length],
    points: {show: false},
  }));
  return {
    width,
    height: HEIGHT,
    legend: {show: false},
    cursor: {show: false},
    scales: {x: {time: false}, y: {range: (_, __, most) => [0, Math.max(most || 0, 0.1) * 1.2]}},
    axes: [
      {
        ...axis,
        size: 26,
        grid: {show: false},
        incrs: [600_000, 1200_000, 1800_000],
        values: (_, ticks) => ticks.map((ms) => clock(ms).slice(0, 5)),
      },
      {...axis, size: 56, grid: {stroke: colour('--line'), width: 1}, values: (_, ticks) => ticks.map(took)},
    ],
    series: [{}, ...lines, ...(target ? [{stroke: colour('--ink-2'), width: 1, dash: [5, 4], points: {show: false}}] : [])],
  };
}

function AsTable({title, timesMs, series}: Props): JSX.Element {
  const each = Math.ceil(timesMs.length / TABLE_ROWS);
  const starts = timesMs
    .map((_, i) => i)
    .filter((i) => i % each === 0)
    .reverse();
  const worst = (seconds: (number | null)[], i: number): string => {
    const s = worstOf(seconds.slice(i, i + each));
    return s === null ? UNKNOWN : took(s);
  };
  return (
    <Table
      caption={`${title}, the worst of each time`}
      class="matrix"
      items={starts}
      keyOf={String}
      columns={[
        {title: 'From', cell: (i) => clock(timesMs[i] ?? 0).slice(0, 5)},
        ...series.map(({name, seconds}) => ({title: name, class: 'n', cell: (i: number) => worst(seconds, i)})),
      ]}
    />
  );
}

export function Chart(props: Props): JSX.Element {
  const {title, timesMs, series, target} = props;
  const [box, width] = useWidth();
  const drawn = JSON.stringify([timesMs, series, target]);
  const [turns, setTurns] = useState(0);
  const [table, setTable] = useState(false);
  const dark = useRef(matchMedia('(prefers-color-scheme: dark)'));
  useEffect(() => {
    if (!box.current || !width) return undefined;
    const data: uPlot.AlignedData = [
      timesMs,
      ...series.map((one) => one.seconds),
      ...(target ? [timesMs.map(() => target)] : []),
    ];
    const plot = new uPlot(optionsOf(props, width), data, box.current);
    const turn = (): void => setTurns(turns + 1);
    dark.current.addEventListener('change', turn); // a canvas does not follow the style sheet
    return () => {
      dark.current.removeEventListener('change', turn);
      plot.destroy();
    };
  }, [drawn, width, turns]);
  const worst = worstOf(series.map((one) => worstOf(one.seconds)));
  return (
    <>
      <div class="chart" ref={box} role="img" aria-label={`${title}: ${worst === null ? 'unknown' : `at most ${took(worst)}`}`} />
      <p class="legend">
        {series.map(({name}, i) => (
          <span key={name}>
            <svg class="key" aria-hidden="true">
              <path class={i % 2 ? 'second' : ''} d="M0 5h26" stroke-dasharray={DASHES[i % DASHES.length]?.join(' ')} />
            </svg>
            {name}
          </span>
        ))}
        {target ? (
          <span>
            <svg class="key" aria-hidden="true">
              <path class="limit" d="M0 5h26" />
            </svg>
            target {took(target)}
          </span>
        ) : null}
      </p>
      <details onToggle={(e) => setTable(e.currentTarget.open)}>
        <summary>As a table</summary>
        {table ? <AsTable {...props} /> : null}
      </details>
    </>
  );
}
