// SPDX-License-Identifier: Apache-2.0
//
// Keeps one route read: one request at a time, at most two a second, none while the tab is hidden, and later and later after
// errors. So a storm of changes, or a wall of pages, asks little of gtmd.
import {ask, type Refusal, refusalOf} from './ask.ts';

const GAP_MS = 500;
const RETRY_MS_MAX = 30_000;

export interface Reading<T> {
  data: T | null; // the last that came, also beside an error
  error: Refusal | null;
  tries: number;
  pauseMs: number | null; // until the next reading, if there is one
}

export class Reader<T> {
  everyMs: number | null;
  private readonly path: string;
  private readonly told: (reading: Reading<T>) => void;
  private data: T | null = null;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private readonly over = new AbortController();
  private busy = false;
  private wanted = true;
  private lastMs = -Infinity;
  private tries = 0;

  /** Begins at once. everyMs: for figures that change without an event. */
  constructor(path: string, everyMs: number | null, told: (reading: Reading<T>) => void) {
    this.path = path;
    this.everyMs = everyMs;
    this.told = told;
    document.addEventListener('visibilitychange', () => this.go(), {signal: this.over.signal});
    this.go();
  }

  again(): void {
    this.wanted = true;
    this.go();
  }

  /** Nothing is told afterwards. */
  end(): void {
    this.over.abort();
    clearTimeout(this.timer);
  }

  private later(ms: number): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.again(), ms);
  }

  private go(): void {
    const sinceMs = performance.now() - this.lastMs;
    if (this.over.signal.aborted || this.busy || !this.wanted || document.hidden) return;
    if (sinceMs < GAP_MS) {
      this.later(GAP_MS - sinceMs);
      return;
    }
    clearTimeout(this.timer);
    [this.busy, this.wanted, this.lastMs] = [true, false, performance.now()];
    ask<T>(this.path).then(
      (data) => this.got(data, null),
      (thrown: unknown) => this.got(this.data, refusalOf(thrown)),
    );
  }

  private got(data: T | null, error: Refusal | null): void {
    if (this.over.signal.aborted) return;
    [this.data, this.busy, this.tries] = [data, false, error ? this.tries + 1 : 0];
    const final = error !== null && error.status >= 400 && error.status < 500; // the same question would get the same answer
    const pauseMs = !error ? this.everyMs : final ? null : Math.min(RETRY_MS_MAX, 1000 * 2 ** this.tries);
    this.told({data, error, tries: this.tries, pauseMs});
    if (this.wanted) this.go();
    else if (pauseMs) this.later(pauseMs);
  }
}
