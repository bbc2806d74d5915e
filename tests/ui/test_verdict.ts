// SPDX-License-Identifier: Apache-2.0
import assert from 'node:assert/strict';
import {test} from 'node:test';
import {failoverStateOf} from '../../gtm/ui/src/say/plans.ts';
import {causesOf, downOf, verdictOf, whyOf} from '../../gtm/ui/src/say/verdict.ts';
import type {Operation} from '../../gtm/ui/src/shapes.ts';
import {calm, problem} from './world.ts';

test("the headline is gtmd's, and nothing is called well without it", () => {
  const headline = {state: 'moved', text: 'Users are served; 31 % of users moved', short: '31 % of users moved'} as const;
  const {state, text, more} = verdictOf({...calm(), headline});
  assert.deepEqual([state, text, more], ['moved', 'Users are served; 31\u202f% of users moved', '3 of 3 endpoints are serving.']);
  assert.equal(verdictOf(calm()).state, 'unknown');
});

test('what follows hangs under its cause, and nothing is lost', () => {
  const cause = problem('RegionDown', 'region/eu-west');
  const pool = problem('PoolDegraded', 'pool/www', {because_of: {name: 'RegionDown', subject: 'region/eu-west'}});
  const orphan = problem('PoolDegraded', 'pool/api', {because_of: {name: 'RegionDown', subject: 'region/unlisted'}});
  assert.deepEqual(causesOf({problems: [pool, cause, orphan]}), [
    {problem: cause, follows: [pool]},
    {problem: orphan, follows: []},
  ]);
});

test('why a region is not as on other days', () => {
  const now = {...calm(), flows: [{from: 'us-east', to: 'eu-west', share: 0.1, why: 'full'}]};
  assert.deepEqual(
    now.regions.map((one) => whyOf(one, now)),
    ['full, so some traffic spills over', 'takes traffic from us-east', ''],
  );
});

test('an impaired region gives its reason, in its row and under the headline', () => {
  const diversion = {pool: 'www', region: 'us-east', cause: null, impairment: 'overload', reason: 'the region is overloaded'};
  const now = {
    ...calm(),
    regions: calm()
      .regions.slice(0, 1)
      .map((one) => ({...one, diversion})),
  };
  assert.deepEqual(
    now.regions.map((one) => whyOf(one, now)),
    ['in pool www, the region is overloaded'],
  );
  assert.equal(verdictOf(now).more, 'Pool www in us-east: the region is overloaded.');
});

test('a planned switchover is an outage only when it is blocked or drags on', () => {
  const down = (state: string, seconds: number): string[] =>
    downOf({
      ...calm(),
      groups: [{name: 'carts', health: 'down', why: null, writer: null, awaits_approval: false}],
      operations: [{kind: 'switchover', subject: 'group/carts', state, seconds} as Operation],
    });
  assert.deepEqual([down('RUNNING', 3), down('PARKED', 3), down('RUNNING', 90)], [[], ['carts'], ['carts']]);
});

test('a failover is green only if it met a target', () => {
  const state = (outage: number | null, target: number | null): string =>
    failoverStateOf({outage_seconds: outage, rto_seconds: target, lossless: true});
  assert.deepEqual(
    [state(144, null), state(144, 30), state(3, null), state(null, 30), state(3, 30)],
    ['degraded', 'degraded', 'moved', 'unknown', 'ok'],
  );
});
