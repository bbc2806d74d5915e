// SPDX-License-Identifier: Apache-2.0
//
// What parts need to know of the browser: the address, their width, and whether somebody points at them.
import type {RefObject} from 'preact';
import {useEffect, useLayoutEffect, useReducer, useRef, useState} from 'preact/hooks';
import {held, type Row} from '../say/steady.ts';

/** All that was chosen stands in the address, to be sent to a colleague. */
export function useAddress(): {view: string; chosen: (key: string) => string | null} {
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  useLayoutEffect(() => {
    const call = (): void => redraw(undefined);
    addEventListener('hashchange', call);
    return () => removeEventListener('hashchange', call);
  }, []);
  const [, view = '', query = ''] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash) ?? [];
  const values = new URLSearchParams(query);
  return {view, chosen: (key) => values.get(key) || null};
}

export function go(address: string): void {
  location.hash = address;
}

/** In pixels, so that the text of a drawing keeps its size on every screen. */
export function useWidth(): [RefObject<HTMLDivElement | null>, number] {
  const box = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const measure = (): void => setWidth(box.current?.clientWidth ?? 0);
    const observer = new ResizeObserver(measure);
    if (box.current) observer.observe(box.current);
    measure();
    return () => observer.disconnect();
  }, []);
  return [box, width];
}

/** What a finger has touched counts as hovered until it touches something else. */
let touched = false;
addEventListener('pointerover', (event) => (touched = event.pointerType === 'touch'));

export interface Steady<T> {
  rows: Row<T>[];
  box: (element: HTMLElement | null) => void;
}

/** Rows keep their places while the pointer or the keyboard's focus is in the element that gets `box` as its ref. */
export function useSteady<T>(items: T[], keyOf: (item: T) => string): Steady<T> {
  const element = useRef<HTMLElement | null>(null);
  const shown = useRef<Row<T>[]>([]);
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const [box] = useState(() => (made: HTMLElement | null) => void (element.current = made));
  const now = items.map((item) => ({key: keyOf(item), item, gone: false}));
  const pointed = !touched && element.current?.matches(':hover');
  const holds = Boolean(pointed) || Boolean(element.current?.querySelector(':focus-visible'));
  shown.current = holds ? held(shown.current, now) : now;
  useEffect(() => {
    const over = new AbortController();
    const left = (): void => void setTimeout(() => redraw(undefined));
    if (holds)
      for (const name of ['pointerleave', 'focusout']) element.current?.addEventListener(name, left, {signal: over.signal});
    return () => over.abort();
  }, [holds]);
  return {rows: shown.current, box};
}
