// SPDX-License-Identifier: Apache-2.0
//
// From a trend of the API to the lines of a graph. Pure.
import type {Series, Trend} from '../shapes.ts';

const SHORTEST_S = 3600;

export interface Lines {
  timesMs: number[];
  series: Series[];
}

export function peakOf(values: (number | null)[]): number | null {
  const known = values.filter((value) => value !== null);
  return known.length ? Math.max(...known) : null;
}

/**
 * Each value stands at the start of its step. The time before the first value is left out, down to an hour, so that a node that
 * has just started does not show an empty day. Series are sorted by name, so that each keeps its style when the peaks change.
 */
export function linesOf({series, until, step_seconds: stepS}: Omit<Trend, 'left_out' | 'dropped'>): Lines {
  const known = series.filter(({values}) => peakOf(values) !== null).sort((a, b) => a.name.localeCompare(b.name));
  const steps = known[0]?.values.length ?? 0;
  const firsts = known.map(({values}) => values.findIndex((value) => value !== null));
  const from = Math.max(0, Math.min(steps - Math.ceil(SHORTEST_S / stepS), ...firsts));
  return {
    timesMs: Array.from({length: steps - from}, (_, i) => Date.parse(until) - (steps - from - i) * stepS * 1000),
    series: known.map(({name, values}) => ({name, values: values.slice(from)})),
  };
}

/** The places of the values that have no neighbour. A line would not show them. */
export const lonelyOf = (values: (number | null)[]): number[] =>
  values.flatMap((value, i) => (value !== null && values[i - 1] == null && values[i + 1] == null ? [i] : []));
