// SPDX-License-Identifier: Apache-2.0
//
// What the stream has brought so far, and how a message changes that. It is bounded, however long a page stays open. Pure.
import type {Happening, Overview} from '../shapes.ts';
import {parse, problemOf} from './ask.ts';
import type {Message} from './sse.ts';

export const EVENTS_MAX = 400;
export const STALE_MS = 10_000;

export interface Trouble {
  status: number;
  code: string;
  detail: string;
}
export interface Feed {
  overview: Overview | null;
  events: Happening[]; // oldest first
  lastId: string | null;
  heardMs: number; // by the browser's clock, when the overview came
  aheadMs: number; // gtmd's clock less the browser's
  trouble: Trouble | null; // why there is no stream
}

export const NOTHING: Feed = {overview: null, events: [], lastId: null, heardMs: 0, aheadMs: 0, trouble: null};

/** A storm of endpoints must not push out the lost region that caused it. */
function bounded(events: Happening[]): Happening[] {
  if (events.length <= EVENTS_MAX) return events;
  const small = events.filter((event) => event.subject.startsWith('endpoint/'));
  const oldest = small.length > EVENTS_MAX / 2 ? small[0] : events[0];
  return events.filter((event) => event !== oldest);
}

export function fed(feed: Feed, message: Message, nowMs: number): Feed {
  switch (message.event) {
    case 'overview': {
      const overview = parse(message.data) as Overview;
      return {...feed, overview, heardMs: nowMs, aheadMs: Date.parse(overview.now) - nowMs, trouble: null};
    }
    case 'event':
      return {...feed, events: bounded([...feed.events, parse(message.data) as Happening]), lastId: message.id ?? feed.lastId};
    case 'reset':
      return {...feed, events: [], lastId: null};
    case 'end':
      throw problemOf(message.data, 503);
    default:
      return feed; // of a later version
  }
}

export const isStale = (feed: Feed, nowMs: number): boolean => feed.trouble !== null || Math.abs(nowMs - feed.heardMs) > STALE_MS;

/** Trying again does not help: a person must come in anew. */
export const isShutOut = (trouble: Trouble | null): boolean => trouble?.status === 401 || trouble?.status === 403;
