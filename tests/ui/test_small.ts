// SPDX-License-Identifier: Apache-2.0
// The words for roll-outs, steps back, emergency drains and local verdicts.
import assert from 'node:assert/strict';
import {test} from 'node:test';
import {linesOf} from '../../gtm/ui/src/say/events.ts';
import {headOf, remarksOf, withReach} from '../../gtm/ui/src/say/explain.ts';
import {onOf, outcomeOf, stepOf} from '../../gtm/ui/src/say/revisions.ts';
import {whyOf} from '../../gtm/ui/src/say/verdict.ts';
import type {Explanation, Overview, Reach, Rollout} from '../../gtm/ui/src/shapes.ts';
import {calm, region} from './world.ts';

const AT = '2026-12-15T11:00:00.000Z';
const UNTIL = '2026-12-15T13:00:00.000Z';

function rollout(state: Rollout['state'], ...found: string[]): Rollout {
  const steps: Rollout['steps'] = [
    {step: 'node', region: 'eu-west', nodes: ['eu-1'], found: found[0] ?? null},
    {step: 'region', region: 'eu-west', nodes: ['eu-1', 'eu-2'], found: found[1] ?? null},
  ];
  return {state, rev: 8, base_rev: 7, who: 'ann', began: AT, since: AT, wait_seconds: 2, steps, proved: false, why: null};
}

test('an emergency drain is marked, has its end, and is no drain while it is held', () => {
  const eu = region('eu-west', -6, {
    admin: {state: 'drain', owner: 'ann', reason: 'fire', since: AT, until: UNTIL, emergency: true},
  });
  const drain = {region: 'eu-west', owner: 'ann', until: UNTIL};
  assert.equal(whyOf(eu, calm()), 'emergency drain by ann, until 13:00:00: fire');
  const held: Partial<Overview> = {regions: [eu], emergency: [{...drain, state: 'held', why: 'it is the last'}]};
  assert.equal(whyOf(eu, {...calm(), ...held}), 'its emergency drain is suspended: it is the last');
});

test('what proved nothing is never green, and the step that failed is told from those after it', () => {
  const states = (of: Rollout): string => of.steps.map((step) => stepOf(step, of).state).join(' ');
  assert.equal(states(rollout('node')), 'run silent');
  assert.equal(states(rollout('passed', '3 answers', '4 answers')), 'unknown unknown');
  assert.equal(states({...rollout('passed', '3 answers', '391 answers'), proved: true}), 'config config');
  assert.equal(states(rollout('taken_back')), 'aborted silent');
  assert.equal(states(rollout('taken_back', '391 answers')), 'unknown aborted');
  assert.equal(outcomeOf(rollout('passed')).state, 'unknown');
  assert.equal(outcomeOf({...rollout('passed'), proved: true}).state, 'ok');
});

test('only nodes that have stepped back are said to', () => {
  const nodes = [
    {name: 'a', intent: 8, state: 'ready'},
    {name: 'b', intent: 7, state: 'stepped_back'},
  ];
  assert.equal(onOf(8, nodes), 'Revision 8 is active on 1 of 2 nodes, not on b, which reverted it');
  assert.equal(
    onOf(8, [...nodes, {name: 'c', intent: 7, state: 'ready'}]),
    'Revision 8 is active on 1 of 3 nodes, not on b and c',
  );
});

test('explain says whose verdict counted, and is not green where users may not get through', () => {
  const explained = (counted: Reach['counted'], ...stops: [string, string | null][]): Explanation => ({
    name: 'www.example.com.',
    type: 'A',
    revision: 1,
    client: {subnet: '', country: 'IE'},
    answer: {rcode: 'NOERROR', records: [{name: '', type: 'A', ttl_seconds: 30, data: '192.0.2.1'}]},
    stages: [],
    route: stops.map(([name, why]) => ({region: name, state: why ? 'skipped' : 'chosen', why, km: null, share: null})),
    verdict: {counted, home: 'eu-west', out_of_reach: [{pool: 'www', endpoint: 'us', region: 'us-east'}]},
  });
  const local = explained('local', ['us-east', 'down'], ['ap-south', 'down'], ['eu-west', null]);
  assert.equal(
    headOf(withReach(local), false).text,
    'A client in IE goes to eu-west, because us-east is unreachable and ap-south is down.',
  );
  assert.equal(
    remarksOf(local, 0)[0]?.text,
    'The local health status of eu-west was used, because that region cannot reach www/us.',
  );
  const last = explained('global', ['us-east', null]);
  assert.equal(headOf(last, false).state, 'degraded');
  assert.match(remarksOf(last, 0)[0]?.text ?? '', /^The agreed health status was used although eu-west cannot reach www\/us/);
});

test('the new events are sentences, and many paths that break at once are one line', () => {
  const events = [
    ['RolloutChanged', 'intent/8', null, 'taken_back'],
    ['ReachChanged', 'endpoint/www/a', 'global', 'local'],
    ['ReachChanged', 'endpoint/www/b', 'global', 'local'],
    ['ReachChanged', 'endpoint/www/a', 'local', 'global'],
    ['AdminChanged', 'region/eu-west', 'drain', 'held'],
    ['AdminChanged', 'region/eu-west', 'held', 'drain'],
    ['AdminChanged', 'store', null, 'recovered'],
    ['ConfigReloadFailed', 'config', null, null],
    ['ConfigReloadFailed', 'config', null, null],
  ] as const;
  const lines = linesOf(
    events.map(([type, subject, from, to], id) => ({id, time: AT, type, subject, from, to, cause: ''})),
    0,
  );
  assert.deepEqual(lines.map(({text}) => text).reverse(), [
    'revision 8 was reverted',
    '2 endpoints are unreachable from one region',
    'a follows the agreed health status again',
    'the emergency drain of eu-west is suspended',
    'the emergency drain of eu-west is active',
    'etcd was recovered',
    'the configuration could not be loaded',
  ]);
});
