// SPDX-License-Identifier: Apache-2.0
import assert from 'node:assert/strict';
import {execFileSync} from 'node:child_process';
import {test} from 'node:test';
import {acceptsLoss, axisOf, lossOf} from '../../gtm/ui/src/say/plans.ts';
import {held} from '../../gtm/ui/src/say/steady.ts';
import {address, command, listed, nines, percent, span, took, visible, when} from '../../gtm/ui/src/say/words.ts';
import type {Plan} from '../../gtm/ui/src/shapes.ts';
import {plain} from './world.ts';

test('some are never none, and nearly all never all', () => {
  assert.deepEqual([0, 0.001, 0.314, 0.999, 1, 1.14].map(percent).map(plain), ['0 %', '<1 %', '31 %', '>99 %', '100 %', '114 %']);
  assert.deepEqual([1, 0.9999999, 0.5].map(nines).map(plain), ['100 %', '99.999 %', '50 %']);
});

test('times', () => {
  assert.deepEqual([-3, 59.6, 258, 3600, 604800].map(span).map(plain), ['0 s', '1 min', '4 min 18 s', '60 min', '7 days']);
  assert.deepEqual([0, 0.0001, 0.152, 0.9999, 3.84, 42].map(took).map(plain), ['0 s', '1 ms', '152 ms', '1 s', '3.8 s', '42 s']);
  const then = Date.parse('2026-12-05T11:02:31Z');
  assert.deepEqual(
    [0, 7, 400].map((days) => plain(when(then, then + days * 86400_000))),
    ['11:02:31', '5 Dec 11:02', '5 Dec 2026'],
  );
});

test('lists', () => {
  assert.deepEqual(
    [listed([]), listed(['a']), listed(['a', 'b', 'c']), listed(['a', 'b', 'c', 'd'])],
    ['', 'a', 'a, b and c', 'a, b and 2 more'],
  );
});

test('what cannot be seen is spelt out, and the rest stays', () => {
  assert.equal(visible('\x1b[31m<b>Köln</b>\u202etxt\n'), '\\u001b[31m<b>Köln</b>\\u202etxt\n');
});

test('a shell reads the words of a command as they were', () => {
  const words = ['plain-1.2/3', "it's", '$(echo no)', '`echo no`', 'a b', '*', '', '\\', '"; echo no'];
  const out = execFileSync('sh', ['-c', `gtmctl() { printf '%s\\n' "$@"; }; ${command(...words)}`], {encoding: 'utf8'});
  assert.equal(command('A\x1b[201~\x15id\n'), "gtmctl 'A\\u001b[201~\\u0015id '");
  assert.deepEqual(out.split('\n').slice(0, -1), words);
});

test('an address gives back what was chosen', () => {
  const values = {name: 'a&b=c#d+e %', client: '2001:db8::/32'};
  assert.deepEqual(Object.fromEntries(new URLSearchParams(address('names', {...values, none: null}).split('?')[1])), values);
});

test('a loss that is unknown is said so, and a plan without one accepts none', () => {
  const plan = (forecast: object): Plan =>
    ({to: 'pg-2', accepts_loss: true, forecast: {lossless: false, loss_bytes: null, ...forecast}}) as Plan;
  assert.equal(lossOf(plan({})).text, 'acknowledged writes may be lost; how many is unknown');
  assert.match(plain(lossOf(plan({loss_bytes: 1_800_000})).text), /1\.8 MB at the primary's last report/);
  assert.match(plain(lossOf(plan({loss_seconds: 1.2, loss_bytes: 5})).text), /last 1\.2 s$/);
  assert.equal(lossOf(plan({lossless: true})).state, 'ok');
  assert.deepEqual([acceptsLoss(plan({})), acceptsLoss(plan({lossless: true}))], [true, false]);
  const slots = plan({lossless: true, keeps_all_else: true, loses: 'the logical slots cdc'});
  assert.deepEqual(lossOf(slots), {state: 'degraded', text: 'it loses the logical slots cdc; every acknowledged write is kept'});
  const unlogged = plan({keeps_all_else: true, loses: 'a table'});
  assert.equal(lossOf(unlogged).text, 'it loses a table; every other acknowledged write is kept');
  assert.equal(acceptsLoss(unlogged), false);
});

test('an axis holds its operation, of milliseconds or of a week', () => {
  for (const seconds of [0, 0.004, 0.5, 4, 258, 604800]) {
    const {at, ticks} = axisOf(seconds);
    assert.ok(at(seconds) < 100 && at(-1) === 0 && ticks.length >= 2 && ticks.length <= 5, `${seconds}: ${ticks}`);
  }
});

test('rows that are held keep their places, and are bounded', () => {
  const rows = (keys: string, item = 0) => [...keys].map((key) => ({key, item, gone: false}));
  assert.deepEqual(
    held(rows('abc'), rows('dca', 1)).map(({key, item, gone}) => `${key}${item}${gone ? ' gone' : ''}`),
    ['a1', 'b0 gone', 'c1', 'd1'],
  );
  let shown = rows('a');
  for (let i = 0; i < 1000; i++) shown = held(shown, [{key: String(i), item: 0, gone: false}]);
  assert.ok(shown.length <= 21);
});
