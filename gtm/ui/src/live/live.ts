// SPDX-License-Identifier: Apache-2.0
//
// The door of live/: what is known now, who looks, and hooks by which views follow it.
//
//   stream.ts ► feed.ts ► useLive ► frame and overview        a version of the overview changes ► useRead asks again
import {useEffect, useReducer, useRef, useState} from 'preact/hooks';
import type {Many, One, Route, Session, Subject} from '../shapes.ts';
import {ask, keepKey, type Refusal, refusalOf} from './ask.ts';
import {isStale, type Feed} from './feed.ts';
import {finishLogin} from './login.ts';
import {Reader} from './reader.ts';
import {Stream} from './stream.ts';

export {ask, Refusal, refusalOf} from './ask.ts';
export {isShutOut, type Feed} from './feed.ts';
export {logIn} from './login.ts';

const WHO_EVERY_S = 300; // a reload may have changed ui.actions

const watchers = new Set<() => void>();
const tickers = new Set<() => void>();
const who = {session: null as Session | null, routes: [] as Route[], linkRefused: null as string | null, asking: false};
let wasStale = true;

const stream = new Stream(changed);

function changed(): void {
  const stale = isStale(stream.feed, Date.now());
  if (wasStale && !stale) void learnWho(); // the node may have another file now, or the browser another session
  wasStale = stale;
  for (const watcher of watchers) watcher();
}

async function learnWho(): Promise<void> {
  if (who.asking) return;
  who.asking = true;
  try {
    const session = (await ask<One<Session>>('/session')).item;
    if (session.actions && !who.routes.length) who.routes = (await ask<Many<Route>>('/routes')).items;
    who.session = session;
  } catch {
    /* the stream says what is wrong; this is asked again at a later tick */
  }
  who.asking = false;
  for (const watcher of watchers) watcher();
}

/** A link is taken out of the address at once, so that it is in no bookmark and no history. */
async function useUpLink(): Promise<boolean> {
  const link = /^#link=([\w-]+)/.exec(location.hash)?.[1];
  if (!link) return false;
  history.replaceState(null, '', '#/overview');
  try {
    keepKey((await ask<One<Session>>('/session', 'POST', {link})).item.key ?? '1');
    who.linkRefused = null;
  } catch (thrown) {
    who.linkRefused = refusalOf(thrown).message;
  }
  stream.again();
  return true;
}

export async function start(): Promise<void> {
  addEventListener('hashchange', () => void useUpLink());
  await useUpLink();
  try {
    if (await finishLogin()) stream.again();
  } catch (thrown) {
    who.linkRefused = refusalOf(thrown).message;
  }
  stream.start();
  let ticks = 0;
  setInterval(() => {
    if (isStale(stream.feed, Date.now()) !== wasStale) changed();
    if (document.hidden) return;
    if (++ticks % (who.session ? WHO_EVERY_S : 3) === 0 && !wasStale) void learnWho();
    for (const ticker of tickers) ticker();
  }, 1000);
}

export async function signOut(): Promise<void> {
  await ask('/session', 'DELETE');
  stream.forget();
}

export const tryAgain = (): void => stream.again();

function useCalls(set: Set<() => void>): void {
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const seen = stream.feed;
  useEffect(() => {
    const call = (): void => redraw(undefined);
    set.add(call);
    if (stream.feed !== seen) call(); // between drawing and now
    return () => set.delete(call);
  }, []);
}

export interface Live {
  feed: Feed;
  stale: boolean;
  session: Session | null;
  routes: Route[];
  linkRefused: string | null;
}

export function useLive(): Live {
  useCalls(watchers);
  return {...who, feed: stream.feed, stale: isStale(stream.feed, Date.now())};
}

/** By gtmd's clock: ages are right in a browser whose own is wrong. */
export const nowMs = (): number => Date.now() + stream.feed.aheadMs;

/** The same, and the caller is drawn again every second. */
export function useNowMs(): number {
  useCalls(tickers);
  return nowMs();
}

/** Changes when one of the subjects has, or gtmd was started again. */
export function useVersion(...subjects: Subject[]): string {
  const {overview} = useLive().feed;
  return [overview?.status.node, overview?.status.started_at, ...subjects.map((subject) => overview?.versions[subject])].join(
    ' ',
  );
}

export interface Read<T> {
  data: T | null; // the last that came, also beside an error
  error: Refusal | null;
  tries: number;
  againMs: number | null; // by gtmd's clock
  again: () => void;
}
export interface ReadOptions {
  everyMs?: number; // for figures that change without an event
  keep?: boolean; // what came for another path stays until this one's is there
}

/** Reads at once, and again when version changes, or gtmd is back. path null: nothing is read. */
export function useRead<T>(path: string | null, version: string, {everyMs, keep}: ReadOptions = {}): Read<T> {
  const blank = {path, data: null as T | null, error: null as Refusal | null, tries: 0, againMs: null as number | null};
  const [state, setState] = useState(blank);
  const {stale} = useLive();
  const reader = useRef<Reader<T> | null>(null);
  const seen = useRef(version);
  if (reader.current) reader.current.everyMs = everyMs ?? null;
  useEffect(() => {
    seen.current = version;
    reader.current =
      path === null
        ? null
        : new Reader<T>(path, everyMs ?? null, ({pauseMs, ...reading}) => {
            setState({...reading, path, againMs: pauseMs && nowMs() + pauseMs});
          });
    return () => reader.current?.end();
  }, [path]);
  useEffect(() => {
    if (seen.current !== version || (!stale && state.error)) reader.current?.again();
    seen.current = version;
  }, [version, stale]);
  return {...(state.path === path ? state : {...blank, data: keep ? state.data : null}), again: () => reader.current?.again()};
}
