// SPDX-License-Identifier: Apache-2.0
// Hosts as causes, the commands in a hint, and the history across a restart.
import assert from 'node:assert/strict';
import {test} from 'node:test';
import {commandsIn} from '../../gtm/ui/src/say/commands.ts';
import {linesOf} from '../../gtm/ui/src/say/events.ts';
import {commandsOf} from '../../gtm/ui/src/say/hosts.ts';
import {causesOf, merged} from '../../gtm/ui/src/say/verdict.ts';
import {host, problem} from './world.ts';

const commands = (hint: string, names: string[] = []): string[] => {
  const pieces = commandsIn(hint, names);
  assert.equal(pieces.map(({text}) => text).join(''), hint);
  return pieces.filter(({command}) => command).map(({text}) => text);
};

test('a command ends where the prose goes on', () => {
  assert.deepEqual(commands('run gtmctl node list to see why'), ['gtmctl node list']);
  assert.deepEqual(commands('gtmctl replication show orders; on 10.0.0.1: journalctl -u gtm-agent'), [
    'gtmctl replication show orders',
    'journalctl -u gtm-agent',
  ]);
  assert.deepEqual(commands('run on a: etcdctl --endpoints https://a:2379,https://b:2379 endpoint status'), [
    'etcdctl --endpoints https://a:2379,https://b:2379 endpoint status',
  ]);
  assert.deepEqual(commands('gtmctl history and gtmctl override list on each node'), ['gtmctl history', 'gtmctl override list']);
  assert.deepEqual(commands('gtmctl replication maintenance g m on'), ['gtmctl replication maintenance g m on']);
  assert.deepEqual(commands('gtmctl pool show first says why', ['first']), ['gtmctl pool show first']);
});

test('what a shell would interpret is not offered for copying', () => {
  for (const odd of ['$(id', 'a|b', "'a", 'a\nb', '<b>']) assert.deepEqual(commands(`run gtmctl pool show ${odd}`), []);
  assert.deepEqual(commands('see what gtmctl says'), []);
});

test('a host that is down is one item, unless its region is out', () => {
  const hosts = [host('eu', {state: 'down'}), host('us'), host('old', {state: 'removed', drained: true})];
  const silent = problem('AgentSilent', 'group/g/m', {host: 'eu', because_of: {name: 'PrimaryLost', subject: 'group/g'}});
  const lost = problem('PrimaryLost', 'group/g', {severity: 'critical'});
  const items = (...problems: (typeof lost)[]) =>
    causesOf({hosts, problems}).map((one) => [one.problem.title, one.problem.severity, one.follows.length].join(', '));
  assert.deepEqual(items(), ['Host eu is down, warning, 0']);
  assert.deepEqual(items(lost, silent), ['PrimaryLost of group/g, critical, 0', 'Host eu is down, warning, 1']);
  assert.deepEqual(items({...silent, severity: 'critical'}), ['Host eu is down, critical, 1']);
  assert.deepEqual(items(problem('RegionDown', 'region/eu'), silent), ['RegionDown of region/eu, warning, 1']);
  const unprotected = problem('GroupUnprotected', 'group/g', {host: 'old', severity: 'critical'});
  assert.equal(
    items(problem('HostRemovalUnfinished', 'host/old'), unprotected)[0],
    'HostRemovalUnfinished of host/old, critical, 1',
  );
  assert.deepEqual(items(problem('NodeMissing', 'node/x', {host: 'unlisted'})).length, 2);
});

test('a problem of several nodes is one item, and loses no detail', () => {
  const on = (detail: string, ...nodes: string[]) => problem('DiskNearlyFull', 'data_dir', {detail, nodes});
  assert.deepEqual(merged([on('full', 'a'), on('on b, c: full', 'b', 'c')]), [on('full', 'a', 'b', 'c')]);
  assert.deepEqual(merged([on('1 MB', 'n1'), on('on n2: 2 MB', 'n2')]), [on('1 MB (on n1); on n2: 2 MB', 'n1', 'n2')]);
  assert.equal(merged([on('x', 'a'), on('y', 'a'), on('z')]).length, 3);
});

test('a host offers only the commands that work for it', () => {
  const of = (more: Parameters<typeof host>[1]): string[] => commandsOf(host('eu', more)).map(([, text]) => text);
  assert.deepEqual(of({}), ['gtmctl node drain gtm-eu', 'gtmctl host replace eu ADDRESS', 'gtmctl host remove eu']);
  assert.deepEqual(of({joined: false, state: 'down'}), ['gtmctl node forget gtm-eu']);
  assert.deepEqual(of({state: 'removed'}), []);
});

test('an outage that began before a restart also ends in the history', () => {
  const change = (subject: string, from: string, to: string, id: number) =>
    ({id, time: '2026-12-15T11:00:00Z', type: 'GroupChanged', subject, from, to, cause: ''}) as const;
  const events = [
    change('group/a', 'up', 'down', 1),
    change('group/a', 'unknown', 'up', 2),
    change('group/b', 'unknown', 'up', 3),
  ];
  assert.deepEqual(
    linesOf(events, 0).map(({text}) => text),
    ['database a is up', 'database a is down'],
  );
});
