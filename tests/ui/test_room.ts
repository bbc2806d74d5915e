// SPDX-License-Identifier: Apache-2.0
import assert from 'node:assert/strict';
import {test} from 'node:test';
import * as room from '../../gtm/ui/src/say/room.ts';
import type {Said} from '../../gtm/ui/src/say/states.ts';
import type {Capacity, Fit, Loss, Problem, Run, Service, Stage, StageSite, Tier} from '../../gtm/ui/src/shapes.ts';
import {plain, region} from './world.ts';

const said = (one: Said | null): string => plain(`${one?.state}: ${one?.text}`);
const problems = (...names: [string, Problem['severity']][]) => ({
  regions: [region('eu', 0), region('us', -77)],
  problems: names.map(([name, severity]) => ({name, severity}) as Problem),
});

/** us is lost, and eu gets its 400 beside 600 of its own, as users follow evenly. */
function run(fit: Fit, [hot, warm, burst]: number[], ttl = 30): Run {
  const named: [number, string][] = [
    [0, 'lost'],
    [3, 'detected'],
    [3 + ttl, 'followed'],
    [123, 'warm'],
    [303, 'burst'],
    [360 + ttl, 'settled'],
  ];
  const minutes = [60, 120, 180, 240, 300, 360].map((s): [number, string] => [s, 'minute']);
  const stages = [...named, ...minutes]
    .sort((a, b) => a[0] - b[0])
    .map(([s, stage]): Stage => {
      const tier: Tier = s >= 303 ? 'burst' : s >= 123 ? 'warm' : 'hot';
      const capacity = {hot, warm, burst}[tier];
      const came = 400 * Math.min(1, Math.max(0, s - 3) / ttl);
      const short = Math.max(0, 600 + came - capacity);
      const sites = [
        {pool: 'www', region: 'us', serves: false, own: 400 - came, came: 0, room: 0, short: 400 - came},
        {pool: 'www', region: 'eu', serves: true, own: 600, came, room: Math.max(0, capacity - 600 - came), short},
      ];
      return {after_seconds: s, stage, room: tier, unreached: 400 - came, overload: short, turned_away: 0, sites};
    });
  return {pools: ['www'], unit: 'requests_per_s', fit, text: '', detection_seconds: 3, ttl_seconds: ttl, stages};
}

test('each moment is one at which users have followed; a late one says its own time', () => {
  const moments = (ttl: number) =>
    room.momentsOf(run('fits', [1000, 1000, 1000], ttl)).map((m) => plain(`${m.title}@${m.stage.after_seconds}`));
  assert.deepEqual(moments(30), ['At once@33', 'After 2 min@180', 'After 5 min@360']);
  assert.deepEqual(moments(3600), ['At once@120', 'After 5 min@300', 'After 66 min@3960']);
});

test('the answer says when there is room, and for how many there is none', () => {
  const answer = (one: Run, split = true) => said(room.answerOf(one, ['us'], split));
  assert.equal(answer(run('fits', [1000, 1000, 1000])), 'ok: Without us, the load fits at once');
  assert.equal(
    answer(run('fits', [800, 1000, 1000])),
    'degraded: Without us, 20 % of the load does not fit at first; it fits after 2 min',
  );
  assert.equal(
    answer(run('short', [800, 900, 1000])),
    'down: Without us, 20 % of the load does not fit at first; it fits after 5 min, if burst capacity is available',
  );
  assert.equal(
    answer(run('short', [800, 900, 950])),
    'down: Without us, 20 % of the load does not fit at first; 5 % still does not fit after 5 min',
  );
  assert.match(answer(run('fits', [1000, 1000, 1000]), false), /^degraded: .* if traffic were rebalanced/);
  assert.match(answer({...run('unknown', [0, 0, 0]), stages: []}), /^unknown: .* is unknown/);
});

test('users who are slow to come are no room', () => {
  const answer = (one: Run) => said(room.answerOf(one, ['us'], true));
  assert.equal(answer(run('short', [800, 800, 800], 3600)), 'down: Without us, 20 % of the load does not fit after 66 min');
  assert.equal(
    answer(run('short', [800, 800, 1000], 3600)),
    'down: Without us, the other regions do not have enough guaranteed capacity',
  );
  assert.equal(answer(run('fits', [800, 1000, 1000], 3600)), 'ok: Without us, the load fits by the time its users arrive');
});

test('users with nowhere to go, and those who are turned away, lack room', () => {
  const calm = room.momentsOf(run('fits', [1000, 1000, 1000]))[0].stage;
  assert.deepEqual(
    [calm, {...calm, unreached: 1000}, {...calm, turned_away: 250}, {...calm, sites: []}].map(room.lackOf),
    [0, 0.5, 0.2, 0],
  );
});

test('unknown is no bar and no zero', () => {
  const site: StageSite = {pool: 'www', region: 'eu', serves: true, own: 600, came: 400, room: 0, short: 500};
  assert.deepEqual(room.barOf(site), {own: 500, came: 0, room: 0, short: 500});
  assert.deepEqual(room.barOf({...site, short: 100}), {own: 600, came: 300, room: 0, short: 100});
  for (const part of ['own', 'came', 'room', 'short']) assert.equal(room.barOf({...site, [part]: null}), null);
  const unknown = [room.amount(null, 'replicas'), room.whole(null), room.share(null), room.money(null, 'USD'), room.daysOf(null)];
  assert.deepEqual(new Set([...unknown, room.daysOf({days: null, beyond: false})]), new Set(['unknown']));
  assert.deepEqual([room.daysOf({days: 0, beyond: false}), room.daysOf({days: null, beyond: true})], ['already', 'over a year']);
  assert.deepEqual(
    [0, 0.4, 2956.5].map((n) => plain(room.money(n, 'EUR'))),
    ['0 EUR', '0.40 EUR', '2,957 EUR'],
  );
  assert.equal(room.priceOf(null, 10, 'USD'), 'unknown');
});

test('moments that look alike are drawn once', () => {
  const drawn = (capacities: number[]) => room.distinctOf(room.momentsOf(run('fits', capacities))).map(({tier}) => tier);
  assert.deepEqual([drawn([1000, 1000, 1000]), drawn([800, 800, 1000])], [['hot'], ['hot', 'burst']]);
});

test('a far ceiling does not shrink the loads', () => {
  const scale = (burst: number) => room.scaleOf(room.momentsOf(run('fits', [800, 1000, burst])));
  assert.deepEqual([scale(1200), scale(100_000), room.scaleOf([])], [1200, 1500, 1]);
});

function table(fits: Record<string, Fit | 'warm' | 'out'>, more: Partial<Capacity> = {}): Capacity {
  const losses = Object.entries(fits)
    .filter(([, fit]) => fit !== 'out')
    .map(
      ([region, fit], i) =>
        ({
          region,
          fit: fit === 'warm' ? 'fits' : fit,
          rooms: {hot: {fit: fit === 'warm' ? 'short' : fit, utilisation: i}},
        }) as Loss,
    );
  const counts = {fits: 0, short: 0, unknown: 0};
  for (const loss of losses) counts[loss.fit]++;
  const sites = Object.entries(fits).map(([region, fit]) => ({region, serves: fit !== 'out'}));
  const fit = counts.short ? 'short' : counts.unknown ? 'unknown' : 'fits';
  return {
    fit,
    text: '',
    next: [],
    survive: 'any_region',
    losses: counts,
    services: [{sites, losses} as Service],
    left_out: 0,
    ...more,
  };
}

test('the heading', () => {
  const heading = (one: Capacity, now = problems()) => said(room.headingOf(one, now));
  assert.equal(heading(table({us: 'fits', eu: 'fits'})), 'ok: There is headroom for the loss of any one region, at once');
  assert.equal(
    heading(table({us: 'fits', eu: 'warm'})),
    'ok: There is headroom for the loss of any one region, once warm capacity has started',
  );
  assert.equal(heading(table({us: 'fits'}, {left_out: 1})), 'ok: There is headroom for the loss of any one region');
  assert.equal(
    heading(table({us: 'short', eu: 'short', ap: 'fits'})),
    'degraded: There is not enough headroom for the loss of us or eu',
  );
  assert.equal(
    heading(table({us: 'out', eu: 'short'})),
    'degraded: us is not serving; there is not enough headroom for the loss of eu',
  );
  assert.equal(heading(table({us: 'unknown', eu: 'fits'})), 'unknown: It is unknown whether there is headroom for a region loss');
  assert.match(heading(table({us: 'fits'}, {survive: 'none'})), /^degraded: .* not rebalanced by capacity$/);
  assert.equal(
    heading(table({us: 'out', eu: 'short'}), problems(['UsersHaveNoRoom', 'critical'])),
    'down: us is not serving; there is not enough capacity for all users now',
  );
});

test('the worst loss is shown first', () => {
  const worst = (fits: Record<string, Fit>) => room.worstOf(table(fits).services[0]);
  assert.deepEqual(
    [worst({a: 'short', b: 'unknown', c: 'fits'}), worst({a: 'unknown', b: 'fits'}), worst({a: 'fits', b: 'fits'})],
    ['a', 'a', 'b'],
  );
});

test('notes put no mark on the menu, and a promise that was never shown is not green', () => {
  assert.equal(room.markOfRoom(problems(['RegionLossNotCovered', 'note'], ['PoolDown', 'critical'])), null);
  assert.equal(
    said(room.markOfRoom(problems(['FleetLate', 'critical'], ['RegionLossNotCovered', 'warning']))),
    'degraded: low headroom',
  );
  const shown = (['kept', 'never', 'too_slow', null] as const).map(
    (word) => room.shownOf({forbidden: null, fit: 'fits', chance: false, shown: word})?.state,
  );
  assert.deepEqual(shown, ['ok', 'unknown', 'degraded', undefined]);
  assert.equal(room.shownOf({forbidden: 'HPA maximum 20', fit: 'fits', chance: false, shown: 'kept'})?.state, 'blocked');
});

test('a chance is not green, and warm room makes a price a range', () => {
  assert.equal(
    said(room.shownOf({forbidden: null, fit: 'fits', chance: true, shown: 'kept'})),
    'unknown: not guaranteed, demonstrated',
  );
  assert.deepEqual(
    [1168, 0, null].map((warm) => plain(room.priceOf(15914, warm, 'USD'))),
    ['15,914 to 17,082 USD', '15,914 USD', '15,914 USD'],
  );
  assert.equal(room.replicasOf({hot: 109, warm: 8, burst: 0}), '109 running, 8 warm');
});

test('measured traffic that is unknown is never shown as zero', () => {
  const text = (whole: number | null, part: number, open = 0): string =>
    room.measuredText({requests_per_s: whole, at_least: part, in_progress: open, why: null});
  assert.deepEqual(
    [text(120, 120), text(0.001, 0.001), text(0, 0), text(0, 0, 3), text(null, 80), text(null, 0), room.measuredText(null)],
    ['120/s', '0.01/s', '0/s', '0/s, 3 in progress', 'at least 80/s', 'unknown', 'unknown'],
  );
});
