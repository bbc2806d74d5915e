// SPDX-License-Identifier: Apache-2.0
//
// Drills in words: would it work, is it getting better, what comes next? Only a PASS is green. Pure.
import type {Drill, DrillRun, Measure, Note, Outcome, Overview, Slot} from '../shapes.ts';
import type {Said, State} from './states.ts';
import {capital, count, is, listed, NB, num, size, took, UNKNOWN} from './words.ts';

const DAY_MS = 86_400_000;
const WEEKS = 6;
const TREND_RUNS = 3;

const OUTCOMES: Partial<Record<string, Said>> = {
  PASS: {state: 'ok', text: 'passed'},
  FAIL: {state: 'down', text: 'failed'},
  ABORTED: {state: 'aborted', text: 'was aborted'},
  INCONCLUSIVE: {state: 'unknown', text: 'was inconclusive'},
  PRECHECK_FAILED: {state: 'blocked', text: 'could not start'},
  CAPACITY_FAILED: {state: 'blocked', text: 'lacked capacity'},
};
export const outcomeOf = (outcome: Outcome | null): Said =>
  OUTCOMES[outcome ?? ''] ?? {state: 'unknown', text: `ended as ${outcome ?? 'unknown'}`};

export function markOfDrills({problems, operations}: Pick<Overview, 'problems' | 'operations'>): Said | null {
  const named = (name: string): number => problems.filter((problem) => problem.name === name).length;
  const run = operations.find(({kind}) => kind === 'drill');
  if (run) return run.state === 'PARKED' ? {state: 'waits', text: '1 waiting'} : {state: 'run', text: '1 running'};
  if (named('DrillFailed')) return {state: 'degraded', text: `${num(named('DrillFailed'))} failed`};
  return named('DrillOverdue') ? {state: 'degraded', text: `${num(named('DrillOverdue'))} overdue`} : null;
}

const drillsOf = (names: string[]): string => `${names.length === 1 ? 'drill' : 'drills'} ${listed(names)}`;

/** The heading. */
export function answerOf(drills: Drill[]): string {
  const names = (which: (drill: Drill) => boolean): string[] => drills.filter(which).map(({name}) => name);
  const running = drills.find((drill) => drill.running);
  const failed = drills.filter(({runs: [last], running: runs}) => !runs && last && last.outcome !== 'PASS');
  const overdue = names((drill) => drill.overdue && !drill.running);
  const never = names((drill) => !drill.runs.length && !drill.overdue && !drill.running);
  const parts = [
    running && `drill ${running.name} is running`,
    failed.length > 1
      ? `${drillsOf(failed.map(({name}) => name))} did not pass last time`
      : failed[0] && `drill ${failed[0].name} ${outcomeOf(failed[0].runs[0]?.outcome ?? null).text} last time`,
    overdue.length && `${drillsOf(overdue)} ${is(overdue.length)} overdue`,
    never.length && `${drillsOf(never)} ${never.length === 1 ? 'has' : 'have'} not run yet`,
  ].filter(Boolean);
  if (parts.length) return capital(parts.join('; '));
  return drills.length === 1
    ? `Drill ${drills[0]?.name ?? ''} passed last time`
    : `All ${num(drills.length)} drills passed last time`;
}

export const ms = (value: number | null): string => (value === null ? UNKNOWN : took(value / 1000));

/** The line below it; the trend is that of the chosen drill. */
export function leadOf(drills: Drill[], chosen: Drill): string {
  const runs = drills.flatMap((drill) => drill.runs);
  const measured = chosen.runs.filter((run) => run.outcome === 'PASS' && run.outage_ms !== null);
  const [last, first] = [measured[0], measured.at(-1)];
  if (!runs.length) return 'Your failover is untested until a drill has passed.';
  const passed = runs.filter((run) => run.outcome === 'PASS').length;
  const tally =
    runs.length > 1 ? `Of the last ${count(runs.length, 'run')}, ${num(passed)} passed.` : 'There has been one run so far.';
  const failed = [chosen, ...drills].find(({runs: [run]}) => run?.outcome === 'FAIL' && run.verdict);
  if (failed) return `Drill ${failed.name}: ${failed.runs[0]?.verdict ?? ''}. ${tally}`;
  const restored = chosen.runs[0];
  if (restored?.outcome === 'PASS' && restored.recovery_ms)
    return `${tally} The last restore of ${chosen.name} took ${ms(restored.recovery_ms)}, and would have lost the last ${ms(restored.recovery_point_ms ?? null)} of writes.`;
  return last && first && measured.length >= TREND_RUNS && dayOf(first.began) !== dayOf(last.began)
    ? `${tally} In ${chosen.name}, users waited at most ${ms(first.outage_ms)} on ${dayOf(first.began)}, and ${ms(last.outage_ms)} on ${dayOf(last.began)}.`
    : tally;
}

export function dayOf(time: string | number): string {
  const [, day = '', month = ''] = new Date(time).toUTCString().split(' ');
  return `${Number(day)}${NB}${month}`;
}

export function doesOf({level, plan, region}: Drill): string {
  const place = region === 'next' ? 'each region in turn' : (region ?? 'a region');
  if (plan !== 'evacuate') return `run the runbook ${plan}`;
  const does: Partial<Record<string, string>> = {
    drain: `drain ${place}`,
    switchover: `move users and primaries out of ${place}`,
    fault: `simulate a failure of ${place}`,
    next: `drain ${place}, then simulate its failure, then move its primaries`,
    isolated: 'start and check an isolated copy',
    restore: 'restore the newest backup to a random moment',
  };
  return does[level] ?? `check whether ${place} could be evacuated`;
}

const figure = (value: number, unit: string): string =>
  unit === 'ms' ? ms(value) : unit === 'bytes' ? size(value) : `${num(value)}${NB}${unit}`;
export const targetOf = ({target, unit}: Measure): string => (target === null ? UNKNOWN : figure(target, unit));

export function actualOf({actual, at_least: least, unit}: Measure): string {
  if (actual === null) return 'unknown';
  const [from, to] = [figure(least ?? actual, unit), figure(actual, unit)];
  return from === to ? to : `${from} to ${to}`;
}

export const stateOf = (ok: boolean | null): State => (ok === null ? 'unknown' : ok ? 'ok' : 'down');

export function noteOf(note: Note, sha256: string | null | undefined): Said {
  const more = (['severity', 'owner', 'due', 'repeat'] as const).flatMap((key) => (note[key] ? [`${key} ${note[key]}`] : []));
  const text = `${note.kind === 'signature' ? 'Signed' : 'Noted'} by ${note.by}${note.text ? `: ${note.text}` : ''}${more.length ? ` (${more.join(', ')})` : ''}`;
  if (note.sha256 !== sha256)
    return {state: 'down', text: `Invalid, because it refers to another version of the report. ${text}`};
  return {state: note.kind === 'signature' ? 'ok' : 'config', text};
}

// --- the calendar

export interface Entry extends Said {
  drill: string;
  run: string | null;
  times: number;
}
export interface Day {
  ms: number;
  today: boolean;
  entries: Entry[];
}

/** Of several runs of a drill on one day the worst is shown. */
const WORST: State[] = ['down', 'blocked', 'degraded', 'unknown', 'aborted', 'run', 'ok', 'held', 'copy'];

/** Six weeks in UTC, from the Monday of last week. */
export function weeksOf(drills: Drill[], slots: Slot[], nowMs: number): Day[][] {
  const today = Math.floor(nowMs / DAY_MS);
  const first = today - ((today + 3) % 7) - 7;
  const days = Array.from({length: 7 * WEEKS}, (_, i): Day => ({
    ms: (first + i) * DAY_MS,
    today: first + i === today,
    entries: [],
  }));
  const put = (time: string | number, drill: string, run: string | null, said: Said): void => {
    const entries = days[Math.floor(new Date(time).getTime() / DAY_MS) - first]?.entries;
    const same = entries?.find((entry) => entry.drill === drill);
    if (!same) entries?.push({...said, drill, run, times: 1});
    else
      Object.assign(same, {times: same.times + 1}, WORST.indexOf(said.state) < WORST.indexOf(same.state) ? {...said, run} : {});
  };
  for (const {name, runs, missed, running} of drills) {
    for (const run of runs) put(run.began, name, run.id, outcomeOf(run.outcome));
    if (missed) put(missed, name, null, {state: 'degraded', text: 'was missed'});
    if (running) put(nowMs, name, running, {state: 'run', text: 'is running'});
  }
  for (const {at, drill, held_why: why} of slots)
    put(at, drill, null, why ? {state: 'held', text: `is on hold: ${why}`} : {state: 'copy', text: 'is planned'});
  return Array.from({length: WEEKS}, (_, i) => days.slice(7 * i, 7 * i + 7));
}

// --- the chart

/** A restore drill causes no outage, so its recovery time is drawn instead. */
export const timeOf = (run: DrillRun): number | null => run.recovery_ms ?? run.outage_ms;

export interface Point {
  run: DrillRun;
  x: number;
  y: number | null; // null: nothing was measured
}

/** Oldest first; x and y from 0 to 1. The line is broken where nothing was measured. */
export function plotOf(runs: DrillRun[]): {points: Point[]; lines: Point[][]; target: {ms: number; y: number} | null} {
  const targetMs = runs.find((run) => run.target_ms !== null)?.target_ms ?? null;
  const top = Math.max(1, targetMs ?? 0, ...runs.map((run) => timeOf(run) ?? 0));
  const points = [...runs]
    .reverse()
    .map((run, i) => ({
      run,
      x: runs.length > 1 ? i / (runs.length - 1) : 0.5,
      y: timeOf(run) === null ? null : (timeOf(run) ?? 0) / top,
    }));
  const lines: Point[][] = [[]];
  for (const point of points)
    if (point.y === null) lines.push([]);
    else lines.at(-1)?.push(point);
  return {
    points,
    lines: lines.filter((line) => line.length > 1),
    target: targetMs === null ? null : {ms: targetMs, y: targetMs / top},
  };
}
