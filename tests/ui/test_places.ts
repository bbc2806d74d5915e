// SPDX-License-Identifier: Apache-2.0
import assert from 'node:assert/strict';
import {test} from 'node:test';
import {arrow, frameOf, placeLabels, project, westToEast} from '../../gtm/ui/src/say/places.ts';
import {chance, region} from './world.ts';

test('Equal Earth is 2.05458 times as wide as it is high', () => {
  const ratio = (project(0, 180)[0] - project(0, -180)[0]) / (project(-90, 0)[1] - project(90, 0)[1]);
  assert.ok(Math.abs(ratio - 2.05458) < 1e-4, String(ratio));
});

test('every region is on the map, and regions that are close are seen closer', () => {
  const next = chance(4);
  for (let round = 0; round < 1000; round++) {
    const points = Array.from({length: 1 + (round % 6)}, () => project(next() * 180 - 90, next() * 360 - 180));
    const {x, y, width, height} = frameOf(points);
    assert.ok(
      points.every(([px, py]) => px > x && px < x + width && py > y && py < y + height),
      JSON.stringify(points),
    );
  }
  assert.ok(frameOf([project(53.3, -6.3), project(50.1, 8.7)]).width < 300);
});

test('labels neither leave the map nor cover each other', () => {
  const next = chance(5);
  const labels = Array.from({length: 40}, () => ({at: [next() * 600, next() * 280], radius: 5, width: 62, height: 30}));
  const boxes = placeLabels(labels, 600, 280).filter(Boolean);
  assert.ok(boxes.length >= 15 && boxes.length < 40, String(boxes.length));
  for (const a of boxes) {
    assert.ok(a.x >= 0 && a.y >= 0 && a.x + a.width <= 600 && a.y + a.height <= 280);
    assert.ok(boxes.every((b) => a === b || Math.abs(a.x - b.x) >= 62 || Math.abs(a.y - b.y) >= 30));
  }
});

test('two regions in one place have no arrow', () => {
  assert.equal(arrow([5, 5], [5, 5], 2, [4, 4]), null);
  assert.doesNotMatch(JSON.stringify(arrow([5, 5], [5, 200], 2, [4, 4])), /NaN|null/);
});

test('from west to east, and those without a place last', () => {
  assert.deepEqual(
    westToEast([region('c', null), region('b', 10), region('a', -70)]).map(({name}) => name),
    ['a', 'b', 'c'],
  );
});
