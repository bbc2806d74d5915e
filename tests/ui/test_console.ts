// SPDX-License-Identifier: Apache-2.0
// Names in prose, the view Hosts, the graphs and the search.
import assert from 'node:assert/strict';
import {test} from 'node:test';
import {byUrgency, expiryOf, headingOf, nodeStandingOf, rowsOf} from '../../gtm/ui/src/say/nodes.ts';
import {piecesOf} from '../../gtm/ui/src/say/prose.ts';
import {ofKind, textOf} from '../../gtm/ui/src/say/search.ts';
import {linesOf, lonelyOf} from '../../gtm/ui/src/say/trends.ts';
import {percents, withNodes} from '../../gtm/ui/src/say/words.ts';
import type {Certificate, ClusterNode, EtcdMember, Store} from '../../gtm/ui/src/shapes.ts';
import {host, plain} from './world.ts';

const NOW_MS = Date.parse('2026-12-15T11:00:00Z');
const node = (more: Partial<ClusterNode> = {}) =>
  ({name: 'n', state: 'serving', unseen_by: [], problems: null, ...more}) as ClusterNode;
const store = (link: Store['link'], ...answers: boolean[]): Store => ({
  link,
  why: null,
  endpoints: answers.map((one) => ({answers: one}) as EtcdMember),
});
const ending = (days: number | null) =>
  ({expires: days === null ? null : new Date(NOW_MS + days * 86_400_000).toISOString()}) as Certificate;

test('only whole names are set apart, and no character is lost', () => {
  const text = '<b>orders</b> and orders-old, not reorders: a.example.com. took 3 s';
  const pieces = piecesOf(text, (word) => ['orders', 'a.example.com'].includes(word));
  assert.equal(pieces.map((piece) => piece.text).join(''), text);
  assert.deepEqual(
    pieces.filter(({kind}) => kind !== 'plain').map((piece) => `${piece.kind} ${piece.text}`),
    ['name orders', 'whole orders-old', 'name a.example.com', 'whole 3 s'],
  );
});

test('the heading of Hosts names all that is wrong, and trusts no old list', () => {
  const heading = (missing: ClusterNode[], etcd: Store, ...days: number[]): string =>
    headingOf(
      rowsOf([host('a'), host('b', {state: 'removed'})], {items: [node()], missing}, etcd),
      etcd,
      days.map(ending),
      NOW_MS,
    );
  assert.equal(heading([], store('fresh', true), 15), 'All 2 hosts are up');
  assert.equal(
    headingOf(rowsOf([], {items: [node(), node()]}, undefined), store('fresh', true), [], NOW_MS),
    '2 hosts are registered',
  );
  assert.equal(
    heading([node()], store('fresh', true, false, true), 13),
    '1 of 3 hosts is down; 1 of 3 etcd members is unavailable; 1 certificate expires soon',
  );
  assert.match(heading([], store('away', false), -1, 2), /^The state of the hosts is unknown.*; 1 certificate has expired$/);
  assert.equal(nodeStandingOf(node(), false, false).state, 'unknown');
  assert.equal(nodeStandingOf(node({unseen_by: ['b']}), false, true).state, 'degraded');
});

test('certificates that need attention come first, and an unknown one is not green', () => {
  assert.deepEqual(
    byUrgency([300, null, 10, -1, 2].map(ending), NOW_MS).map((one) => expiryOf(one, NOW_MS).state),
    ['down', 'down', 'degraded', 'unknown', 'ok'],
  );
});

test('a graph begins with its first value, keeps its gaps, and shows a single value', () => {
  const day = (...last: (number | null)[]) => [...Array<null>(288 - last.length).fill(null), ...last];
  const lines = (values: (number | null)[]) =>
    linesOf({
      step_seconds: 300,
      until: '2026-12-15T11:00:00Z',
      series: [
        {name: 'b', values},
        {name: 'a', values: day()},
      ],
    });
  assert.deepEqual(lines(day(0, null, 7)).series, [{name: 'b', values: day(0, null, 7).slice(-12)}]);
  assert.equal(lines(day(1)).timesMs.at(-1), NOW_MS - 300_000);
  assert.equal(lines(day(...Array<number>(100).fill(1))).timesMs.length, 100);
  assert.deepEqual(lonelyOf([0, null, 1, 2, null, 3]), [0, 5]);
});

test('a search takes names as people paste them, and puts the equal one first', () => {
  assert.deepEqual([' www ', 'bücher.example', 'grüße an alle'].map(textOf), ['www', 'xn--bcher-kva.example', 'grüße an alle']);
  const found = ['a.web', 'web'].map((name) => ({kind: 'zone', name, in: null, detail: null}));
  assert.equal(ofKind(found, 'zone', 'WEB.')[0]?.name, 'web');
});

test('shares add up, and nodes are named once', () => {
  assert.deepEqual([percents([0.875, 0.125]), percents([0.999, 0.001])].flat().map(plain), ['87 %', '13 %', '>99 %', '<1 %']);
  assert.deepEqual(
    [withNodes('full', ['n1']), withNodes('n1 is full', ['n1']), withNodes('full', [])],
    ['full (on n1)', 'n1 is full', 'full'],
  );
});
