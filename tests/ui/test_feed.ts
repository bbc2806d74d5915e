// SPDX-License-Identifier: Apache-2.0
import assert from 'node:assert/strict';
import {test} from 'node:test';
import {EVENTS_MAX, fed, isStale, NOTHING} from '../../gtm/ui/src/live/feed.ts';
import {MESSAGE_CHARS_MAX, messages} from '../../gtm/ui/src/live/sse.ts';
import {linesOf} from '../../gtm/ui/src/say/events.ts';
import {calm, chance} from './world.ts';

const T0 = Date.parse('2026-12-15T11:00:00Z');
const happening = (id: number, subject: string, to = 'down', ms = T0) => ({
  id,
  time: new Date(ms).toISOString(),
  type: subject.startsWith('region') ? 'RegionChanged' : 'HealthChanged',
  subject,
  from: to === 'up' ? 'down' : 'up',
  to,
  cause: '',
});

test('messages are the same wherever the stream is cut', () => {
  const text =
    ': hello\n\nevent: event\nid: 7\ndata: {"a":\ndata:1}\n\nretry: 5\r\nevent: reset\r\n\r\ndata: x: y\n\ndata: unfinished';
  const want = [
    {event: 'event', id: '7', data: '{"a":\n1}'},
    {event: 'reset', id: null, data: ''},
    {event: 'message', id: null, data: 'x: y'},
  ];
  const next = chance(2);
  for (let round = 0; round < 500; round++) {
    const take = messages();
    const got = [];
    for (let at = 0, step; at < text.length; at += step) got.push(...take(text.slice(at, at + (step = Math.floor(next() * 9)))));
    assert.deepEqual(got, want);
  }
});

test('pieces of any kind give the same messages as their whole', () => {
  const next = chance(3);
  const parts = ['data', 'event', 'id', ':', ' ', '\n', '\n\n', '\r', '\0', '\ud800', 'x'];
  for (let round = 0; round < 3000; round++) {
    const pieces = Array.from({length: 40}, () => parts[Math.floor(next() * parts.length)]);
    const take = messages();
    assert.deepEqual(
      pieces.flatMap((piece) => take(piece)),
      messages()(pieces.join('')),
    );
  }
});

test('a message without an end is refused', () => {
  for (const piece of ['x'.repeat(1 << 20), `data: ${'x'.repeat(1 << 20)}\n`]) {
    const take = messages();
    assert.throws(() => {
      for (let sent = 0; sent <= MESSAGE_CHARS_MAX; sent += 1 << 20) take(piece);
    }, /longer than/);
  }
});

test('a week of events stays bounded, and a storm leaves its cause', () => {
  let feed = NOTHING;
  const add = (id: number, subject: string) =>
    void (feed = fed(feed, {event: 'event', id: String(id), data: JSON.stringify(happening(id, subject))}, 0));
  add(1, 'region/eu-west');
  for (let id = 2; id <= 10_000; id++) add(id, `endpoint/www/e${id}`);
  assert.deepEqual([feed.events.length, feed.events[0].subject, feed.lastId], [EVENTS_MAX, 'region/eu-west', '10000']);
  for (let id = 10_001; id <= 20_000; id++) add(id, 'region/us-east');
  assert.deepEqual([feed.events.length, feed.events.at(-1).id], [EVENTS_MAX, 20_000]);
  assert.deepEqual(fed(feed, {event: 'reset', id: null, data: '{}'}, 0).events, []);
});

test('stale after ten silent seconds, whatever the clock of the browser says', () => {
  const feed = fed(NOTHING, {event: 'overview', id: null, data: JSON.stringify(calm())}, 5000);
  assert.equal(5000 + feed.aheadMs, Date.parse(calm().now));
  assert.deepEqual(
    [14_000, 16_000, -60_000].map((ms) => isStale(feed, ms)),
    [false, true, true],
  );
  assert.throws(() => fed(feed, {event: 'end', id: null, data: '{"status":401,"code":"session","detail":"over"}'}, 0), {
    status: 401,
    message: 'over',
  });
});

test('many alike are one line, the newest first, of the last hour', () => {
  const events = [
    happening(1, 'endpoint/www/old', 'down', T0 - 7200_000),
    happening(2, 'endpoint/www/a'),
    happening(3, 'region/eu-west'),
    happening(4, 'endpoint/www/b'),
    happening(5, 'endpoint/www/a', 'up', T0 + 1000),
    happening(6, 'endpoint/www/a', 'down', T0 + 2000),
  ];
  assert.deepEqual(
    linesOf(events, T0 - 3600_000).map((line) => line.text),
    ['a is down', 'a is up', 'eu-west is down', '2 endpoints are down'],
  );
});
