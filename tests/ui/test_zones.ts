// SPDX-License-Identifier: Apache-2.0
// The words for signed zones.
import assert from 'node:assert/strict';
import {test} from 'node:test';
import {nextOf, signersOf, standingOf, waitOf} from '../../gtm/ui/src/say/zones.ts';
import type {KeysBrief, Overview, Problem, Zone} from '../../gtm/ui/src/shapes.ts';
import {calm, plain} from './world.ts';

const NOW_MS = Date.parse('2026-12-15T11:00:00Z');
const name = 'example.com';
const zone: Zone = {name, state: 'serving', role: 'primary', serial: 1, dnssec: 'signed'};
const keys: KeysBrief = {
  zone: name,
  state: 'signed',
  step: 2,
  since: null,
  wait: 'nothing',
  waits_for: null,
  until: null,
  next: null,
  wants_ds: true,
  ds_ready: true,
};

function having(what: string, severity: Problem['severity']): Overview {
  const now = calm();
  now.problems = [
    {
      name: what,
      title: 'It is wrong',
      severity,
      subject: `zone/${name}`,
      since: null,
      detail: '',
      hint: '',
      nodes: [],
      because_of: null,
    },
  ];
  now.status.problems[severity] = 1;
  return now;
}

test('only a zone that is signed and has no problem gets a tick', () => {
  assert.deepEqual(
    [
      standingOf({name, zone, keys}, calm()),
      standingOf({name, keys}, calm()),
      standingOf({name, zone: {...zone, dnssec: 'incomplete'}, keys}, calm()),
      standingOf({name, zone: {...zone, dnssec: 'unsigned'}, keys}, calm()),
      standingOf({name, zone: {...zone, state: 'expired'}, keys}, calm()),
      standingOf({name, zone, keys: {...keys, state: 'switching', wait: 'caches'}}, calm()),
      standingOf({name, zone, keys: {...keys, state: 'switching', wait: 'new_ds'}}, calm()),
      standingOf({name, zone, keys}, having('SignaturesEnd', 'warning')),
      standingOf({name, zone, keys}, having('SignaturesEnd', 'critical')),
      standingOf({name, zone, keys}, having('ParentHasNoDs', 'note')),
    ].map(({state}) => state),
    ['ok', 'config', 'down', 'down', 'down', 'run', 'waits', 'degraded', 'down', 'waits'],
  );
});

test('the command is taken out of the next step', () => {
  for (const [next, text, cli] of [
    ['gtmctl zone ds a.b --wait', '', 'gtmctl zone ds a.b --wait'],
    [
      'bring it back, or forget it: gtmctl node forget eu-1',
      'Next step: bring it back, or forget it:',
      'gtmctl node forget eu-1',
    ],
    ['give it dnssec, then gtmctl apply', 'Next step: give it dnssec, then gtmctl apply.', 'gtmctl apply'],
    ['give them what gtmctl zone ds a;b shows', 'Next step: give them what gtmctl zone ds a;b shows.', "gtmctl zone ds 'a;b'"],
    [null, '', ''],
  ] as const)
    assert.deepEqual(nextOf({name, zone, keys: {...keys, next}}), {text, cli});
});

test('a wait has its end, and a signature that has ended is no signature', () => {
  const until = '2026-12-15T11:30:00Z';
  assert.equal(
    plain(waitOf({...keys, wait: 'away', waits_for: 'node a', until}, NOW_MS)),
    'waits for node a, at most until 11:30:00 (30 min)',
  );
  const signatures = [7, 8].map((tag) => ({name, type: 'A', zone: `${name}.`, key_tag: tag, until}));
  assert.deepEqual(signersOf({signatures, missing: []}, NOW_MS), [
    {state: 'ok', text: 'Signed by the keys 7 and 8 of example.com, until 11:30:00.'},
  ]);
  assert.equal(signersOf({signatures, missing: []}, Date.parse(until))[0]?.state, 'down');
  const expired = signatures.map((one) => ({...one, until: null}));
  assert.match(plain(signersOf({signatures: expired, missing: []}, NOW_MS)[0]?.text ?? ''), /expired at 1 Jan 1970\.$/);
});
