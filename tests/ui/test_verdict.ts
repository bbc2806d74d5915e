// SPDX-License-Identifier: Apache-2.0
import assert from 'node:assert/strict';
import {test} from 'node:test';
import {failoverStateOf} from '../../gtm/ui/src/say/plans';
import {causesOf, verdictOf, whyOf} from '../../gtm/ui/src/say/verdict';
import type {Operation, Overview} from '../../gtm/ui/src/shapes';
import {calm, chance, plain, problem, region} from './world';

const GROUPS = {total: 3, up: 0, degraded: 0, down: 0, unknown: 0, operations: 0, approvals: 0};

const SPOILERS: Record<string, (now: Overview) => void> = {
  'down: Users are served; eu-west is out; 31 % of users moved': (now) => {
    now.regions[1] = region('eu-west', -6, {health: 'down'});
    now.flows = [
      {from: 'eu-west', to: 'us-east', share: 0.26, why: 'down'},
      {from: 'eu-west', to: 'ap-south', share: 0.05, why: 'down'},
    ];
  },
  'down: www.example.com and 6 more are not served': (now) => {
    now.names = {...now.names, unserved: now.names.unserved_writers + 7, hurt: ['www.example.com', 'b', 'c', 'd', 'e']};
  },
  'down: carts cannot be written': (now) => {
    now.names.unserved_writers++;
    now.names.unserved++;
    now.groups.push({name: 'carts', health: 'down', why: null, writer: null, awaits_approval: true});
    now.status.groups = {...GROUPS, ...now.status.groups, down: 1};
  },
  'degraded: Users are served; 1 of 3 endpoints is down': (now) => void (now.status.endpoints.down = 1),
  'unknown: Users are served; 2 endpoints are not checked': (now) => void (now.status.endpoints.unknown = 2),
  'degraded: Users are served; 2 warnings': (now) => void (now.status.problems.warning = 2),
  'down: Users are served; NoLeader of cluster': (now) => {
    now.status.problems.critical = 1;
    now.problems = [problem('NoLeader', 'cluster', {severity: 'critical'})];
  },
  'moved: Users are served; eu-west is emptied in a drill': (now) => {
    now.regions[1] = region('eu-west', -6, {
      admin: {state: 'drill 100 %', owner: 'drill a', reason: null, since: null, until: null},
    });
  },
  'moved: Users are served; ap-south is taken for lost in a drill': (now) => {
    now.regions[2] = region('ap-south', 104, {
      admin: {state: 'pretended loss', owner: 'drill a', reason: null, since: null, until: null},
    });
  },
  'moved: Users are served; us-east is drained': (now) => {
    now.regions[0] = region('us-east', -77, {admin: {state: 'drain', owner: 'a', reason: null, since: null, until: null}});
  },
  'degraded: Users are served, as far as one node sees; gtm-1 is cut off from etcd': (now) => {
    now.status.cluster = {mode: 'isolated', why: '', leader: null, nodes: {total: 6, fit: 6}};
  },
  'unknown: Users are served; whether orders can be written is unknown': (now) => {
    now.groups.push({name: 'orders', health: 'unknown', why: null, writer: null, awaits_approval: false});
    now.status.groups = {...GROUPS, ...now.status.groups, unknown: 1};
  },
  'degraded: Users are served; 1 group is degraded': (now) =>
    void (now.status.groups = {...GROUPS, ...now.status.groups, degraded: 1}),
  'unknown: Nothing is served yet': (now) => void (now.status.zones = 0),
};

const said = (now: Overview): string => `${verdictOf(now).state}: ${plain(verdictOf(now).text)}`;

test('a calm day', () => {
  assert.equal(said(calm()), 'ok: All is well; every region serves its own users');
  assert.equal(verdictOf(calm()).more, '3 of 3 endpoints serve.');
});

test('nothing is said of the users of regions while nobody asks', () => {
  assert.equal(
    said({...calm(), regions: calm().regions.map((one) => ({...one, users: null}))}),
    'ok: All is well; users are served',
  );
});

for (const [sentence, spoil] of Object.entries(SPOILERS)) {
  test(sentence, () => {
    const now = calm();
    spoil(now);
    assert.equal(said(now), sentence);
  });
}

test('it is not said that users are served before gtmd knows, nor beside a writer that has no address', () => {
  assert.equal(said({...calm(), names: null}), 'unknown: gtm-1 cannot say yet who is served');
  const names = {total: 2, degraded: 0, unserved: 1, unserved_writers: 1, hurt: ['db.example.com']};
  assert.equal(said({...calm(), names}), 'down: db.example.com is not served');
});

test('whatever comes together, it is never well, and never served while a name or a group is not', () => {
  const next = chance(1);
  for (let round = 0; round < 2000; round++) {
    const now = calm();
    const some = Object.values(SPOILERS).filter(() => next() < 0.3);
    for (const spoil of some) spoil(now);
    assert.equal(verdictOf(now).state === 'ok', some.length === 0);
    assert.equal(said(now).includes('All is well'), some.length === 0);
    if (now.status.problems.critical && now.status.zones) assert.match(said(now), /^down: .*NoLeader/);
    if (now.names.unserved) assert.doesNotMatch(said(now), /Users are served/);
  }
});

test('what follows hangs under its cause, and nothing is lost', () => {
  const cause = problem('RegionDown', 'region/eu-west');
  const pool = problem('PoolDegraded', 'pool/www', {because_of: {name: 'RegionDown', subject: 'region/eu-west'}});
  const orphan = problem('PoolDegraded', 'pool/api', {because_of: {name: 'RegionDown', subject: 'region/unlisted'}});
  assert.deepEqual(causesOf([pool, cause, orphan]), [
    {problem: cause, follows: [pool]},
    {problem: orphan, follows: []},
  ]);
});

test('why a region is not as on other days', () => {
  const now = {...calm(), flows: [{from: 'us-east', to: 'eu-west', share: 0.1, why: 'full'}]};
  assert.deepEqual(
    now.regions.map((one) => whyOf(one, now)),
    ['full: sends some on', 'helps us-east', ''],
  );
});

test('a planned switchover is an outage only when it is blocked or drags on', () => {
  const said = (state: string, seconds: number): string => {
    const now = calm();
    now.groups = [{name: 'carts', health: 'down', why: null, writer: null, awaits_approval: false}];
    now.status.groups = {...GROUPS, down: 1};
    now.operations = [{kind: 'switchover', subject: 'group/carts', state, seconds} as Operation];
    return `${verdictOf(now).state}: ${plain(verdictOf(now).short)}`;
  };
  assert.equal(said('RUNNING', 3), 'moved: writes to carts pause for a planned switchover');
  assert.equal(said('PARKED', 3), 'down: carts cannot be written');
  assert.equal(said('RUNNING', 90), 'down: carts cannot be written');
});

test('a failover is green only if it met a target', () => {
  const state = (outage: number | null, target: number | null): string =>
    failoverStateOf({outage_seconds: outage, rto_seconds: target, lossless: true});
  assert.deepEqual(
    [state(144, null), state(144, 30), state(3, null), state(null, 30), state(3, 30)],
    ['degraded', 'degraded', 'moved', 'unknown', 'ok'],
  );
});
