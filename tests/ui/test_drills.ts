// SPDX-License-Identifier: Apache-2.0
import assert from 'node:assert/strict';
import {test} from 'node:test';
import * as say from '../../gtm/ui/src/say/drills.ts';
import type {Drill, DrillRun, Measure, Note, Operation, Outcome, Problem} from '../../gtm/ui/src/shapes.ts';
import {plain} from './world.ts';

const NOW_MS = Date.parse('2026-12-15T11:02:31Z'); // a Tuesday

const run = (day: string, outcome: Outcome, outage: number | null = 250): DrillRun => ({
  id: `${day}-${outcome}`,
  outcome,
  verdict: null,
  region: 'eu',
  began: `2026-${day}T10:00:00Z`,
  outage_ms: outage,
  target_ms: 1000,
});
const drill = (name: string, runs: DrillRun[], more: Partial<Drill> = {}): Drill =>
  ({name, level: 'drain', plan: 'evacuate', region: 'eu', overdue: false, missed: null, running: null, runs, ...more}) as Drill;
const PASSED = [run('12-15', 'PASS')];

test('the heading says "passed" only if every drill has, and none is overdue', () => {
  const cases: [Drill[], string][] = [
    [[drill('a', PASSED)], 'Drill a passed last time'],
    [[drill('a', PASSED), drill('b', PASSED)], 'All 2 drills passed last time'],
    [[drill('a', PASSED), drill('b', [])], 'Drill b has not run yet'],
    [[drill('a', PASSED, {overdue: true}), drill('b', [], {overdue: true})], 'Drills a and b are overdue'],
    [[drill('a', [run('12-15', 'INCONCLUSIVE'), ...PASSED])], 'Drill a was inconclusive last time'],
    [[drill('a', [run('12-15', 'LATER' as Outcome)])], 'Drill a ended as LATER last time'],
    [[drill('a', [run('12-15', 'FAIL')]), drill('b', [run('12-15', 'ABORTED')])], 'Drills a and b did not pass last time'],
    [
      [drill('a', [], {running: 'x'}), drill('b', [run('12-15', 'CAPACITY_FAILED')])],
      'Drill a is running; drill b lacked capacity last time',
    ],
  ];
  for (const [drills, heading] of cases) assert.equal(say.answerOf(drills), heading);
});

test('why a drill failed comes first', () => {
  const [a, b] = [drill('a', PASSED), drill('b', [{...run('12-15', 'FAIL'), verdict: 'the traffic stayed'}])];
  assert.equal(plain(say.leadOf([a, b], a)), 'Drill b: the traffic stayed. Of the last 2 runs, 1 passed.');
});

test('the trend is that of runs that passed', () => {
  const a = drill('a', [run('12-15', 'ABORTED', 90), run('12-08', 'PASS', 300), run('12-01', 'PASS'), run('11-24', 'PASS', 900)]);
  assert.equal(
    plain(say.leadOf([a], a)),
    'Of the last 4 runs, 3 passed. In a, users waited at most 900 ms on 24 Nov, and 300 ms on 8 Dec.',
  );
  assert.equal(say.leadOf([drill('b', [])], drill('b', [])), 'Your failover is untested until a drill has passed.');
});

test('what was not measured is a gap', () => {
  const {points, lines, target} = say.plotOf([
    run('12-15', 'FAIL', 2000),
    run('12-08', 'PASS', 500),
    run('12-01', 'PRECHECK_FAILED', null),
    run('11-24', 'PASS', 0),
  ]);
  assert.deepEqual(
    points.map(({y}) => y),
    [0, null, 0.25, 1],
  );
  assert.deepEqual(
    lines.map((line) => line.length),
    [2],
  );
  assert.deepEqual(target, {ms: 1000, y: 0.5});
});

test('the calendar begins on the Monday of last week, and shows the worst of a day', () => {
  const a = drill('a', [run('12-15', 'PASS'), run('12-15', 'FAIL'), run('11-01', 'PASS')], {missed: '2026-12-08T10:00:00Z'});
  const slots = [
    {drill: 'a', at: '2026-12-22T23:59:59Z', held_why: 'freeze'},
    {drill: 'a', at: '2026-12-29T00:00:00Z', held_why: null},
    {drill: 'a', at: '2027-03-02T10:00:00Z', held_why: null},
  ];
  const weeks = say.weeksOf([a], slots, NOW_MS);
  assert.equal(weeks[0]?.[0]?.ms, Date.parse('2026-12-07T00:00:00Z'));
  assert.equal(weeks[1]?.[1]?.today, true);
  assert.deepEqual(
    weeks
      .flat()
      .flatMap(({ms, entries}) => entries.map(({text, times, run: id}) => plain(`${say.dayOf(ms)} ${text} ${times} ${id}`))),
    ['8 Dec was missed 1 null', '15 Dec failed 2 12-15-FAIL', '22 Dec is on hold: freeze 1 null', '29 Dec is planned 1 null'],
  );
  const sunday = say.weeksOf([], [], Date.parse('2026-12-20T23:59:59Z'));
  assert.equal(sunday[1]?.[6]?.today, true);
});

test('measures are intervals, and unknown is said', () => {
  const measure = (actual: number | null, least: number | null, unit = 'ms'): string =>
    plain(say.actualOf({actual, at_least: least, unit} as Measure));
  assert.deepEqual(
    [measure(2400, 2100), measure(250, null), measure(0, null, 'rows'), measure(null, 5)],
    ['2.1 s to 2.4 s', '250 ms', '0 rows', 'unknown'],
  );
});

test('a signature holds for one text', () => {
  const note = {kind: 'signature', sha256: 'a', by: 'ann'} as Note;
  assert.deepEqual(say.noteOf(note, 'a'), {state: 'ok', text: 'Signed by ann'});
  assert.equal(say.noteOf(note, 'b').state, 'down');
});

test('the menu', () => {
  const mark = (names: string[], operations: Partial<Operation>[] = []): string | undefined =>
    say.markOfDrills({problems: names.map((name) => ({name}) as Problem), operations: operations as Operation[]})?.text;
  assert.deepEqual(
    [
      mark(['PoolDown']),
      mark(['DrillOverdue', 'DrillOverdue']),
      mark(['DrillOverdue', 'DrillFailed']),
      mark([], [{kind: 'drill'}]),
    ],
    [undefined, '2 overdue', '1 failed', '1 running'],
  );
});

test('a restore drill shows its recovery time and point, and a failed run has neither', () => {
  const passed = {...run('12-14', 'PASS', null), target_ms: null, recovery_ms: 12_000, recovery_point_ms: 45_000};
  const failed = {...run('12-15', 'FAIL', null), target_ms: null, recovery_ms: null, recovery_point_ms: null};
  const backups = drill('backups', [passed], {level: 'restore'});
  assert.equal(say.doesOf(backups), 'restore the newest backup to a random moment');
  assert.match(plain(say.leadOf([backups], backups)), /took 12(\.0)? s, and would have lost the last 45(\.0)? s of writes/);
  assert.deepEqual(
    say.plotOf([failed, passed]).points.map(({y}) => y),
    [1, null],
  );
});
