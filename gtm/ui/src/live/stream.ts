// SPDX-License-Identifier: Apache-2.0
//
// One event stream for all tabs of a browser. The tab that holds a lock reads it and tells the others; when it closes the next
// goes on from the same event, and one that has fallen asleep loses the lock to a tab that somebody looks at.
import {open, refusalOf} from './ask.ts';
import {fed, isShutOut, NOTHING, STALE_MS, type Feed} from './feed.ts';
import {messages} from './sse.ts';

const NAME = 'gtm-stream';
const SILENCE_MS = STALE_MS + 2000;
const ASLEEP_MS = 1500;
const PAUSES_MS = [100, 500, 1000, 2000, 3000];
const SHUT_OUT_PAUSE_MS = 60_000;

type Word = {feed: Feed} | {ask: 'feed' | 'again' | 'forget'};

export class Stream {
  feed = NOTHING;
  private readonly changed: () => void;
  private readonly channel = new BroadcastChannel(NAME);
  private holds: AbortController | null = null;
  private waits: AbortController | null = null;
  private hurry = (): void => undefined;
  private toldMs = 0;

  constructor(changed: () => void) {
    this.changed = changed;
    this.channel.onmessage = ({data}: MessageEvent<Word>) => this.hear(data);
  }

  start(): void {
    this.queue(false);
    this.look();
    setInterval(() => this.look(), STALE_MS / 2);
    document.addEventListener('visibilitychange', () => this.look());
  }

  /** Without waiting for the next try: there is a new session, or somebody asks for it. */
  again(): void {
    this.hurry();
    this.channel.postMessage({ask: 'again'} satisfies Word);
  }

  /** Who has signed out leaves no figures on the screen, in any tab. */
  forget(): void {
    this.hear({ask: 'forget'});
    this.channel.postMessage({ask: 'forget'} satisfies Word);
  }

  private hear(word: Word): void {
    if ('feed' in word) {
      this.toldMs = performance.now();
      if (this.holds) return;
      this.feed = word.feed;
      this.changed();
    } else if (word.ask === 'again') {
      this.hurry();
    } else if (word.ask === 'forget') {
      this.feed = {...NOTHING, trouble: {status: 401, code: 'session', detail: 'You have signed out.'}};
      this.changed();
      this.hurry();
    } else if (this.holds) {
      this.tell(this.feed);
    }
  }

  private tell(feed: Feed): void {
    this.feed = feed;
    this.channel.postMessage({feed} satisfies Word);
    this.changed();
  }

  /** Is the tab that holds the lock awake? */
  private look(): void {
    if (this.holds || document.hidden || Date.now() - this.feed.heardMs < STALE_MS / 2) return;
    const askedMs = performance.now();
    this.channel.postMessage({ask: 'feed'} satisfies Word);
    setTimeout(() => {
      if (!this.holds && this.toldMs < askedMs) this.queue(true);
    }, ASLEEP_MS);
  }

  private queue(steal: boolean): void {
    const mine = new AbortController();
    this.waits?.abort();
    this.waits = mine;
    const lost = (): void => {
      mine.abort();
      if (this.holds === mine) this.holds = null;
      if (this.waits === mine) this.queue(false);
    };
    navigator.locks
      .request(NAME, steal ? {steal} : {signal: mine.signal}, () => this.hold(mine))
      .catch((thrown: unknown) => {
        if (thrown instanceof DOMException && thrown.name === 'AbortError') lost();
        else void this.hold(mine); // a browser that keeps nothing has no locks: each tab reads for itself
      });
  }

  private async hold(mine: AbortController): Promise<void> {
    const over = (): boolean => mine.signal.aborted;
    this.holds = mine;
    for (let failures = 0; !over(); failures++) {
      const heardMs = this.feed.heardMs;
      const {status, code, message} = refusalOf(await this.read(mine.signal).catch((thrown: unknown) => thrown));
      if (over()) return;
      if (this.feed.heardMs > heardMs) failures = 0;
      // A node without sessions refuses in the handshake, which a page cannot tell from one that is away.
      const before = this.feed.trouble;
      const trouble = before && isShutOut(before) && status === 0 ? before : {status, code, detail: message};
      this.tell({...this.feed, trouble});
      // With chance, so that the pages of a node that restarts do not all come at once.
      const pauseMs = isShutOut(trouble)
        ? SHUT_OUT_PAUSE_MS
        : (PAUSES_MS[Math.min(failures, PAUSES_MS.length - 1)] ?? 0) * (0.5 + Math.random());
      await new Promise<void>((resolve) => {
        this.hurry = resolve;
        setTimeout(resolve, pauseMs);
      });
    }
  }

  /** Until it ends, fails or is silent. */
  private async read(lost: AbortSignal): Promise<void> {
    const ends = new AbortController();
    const end = (): void => ends.abort();
    const take = messages();
    let silence = setTimeout(end, SILENCE_MS);
    lost.addEventListener('abort', end, {signal: ends.signal});
    this.hurry = end;
    try {
      if (this.feed.lastId === null) this.feed = {...this.feed, events: []};
      const resume: Record<string, string> = this.feed.lastId === null ? {} : {'Last-Event-ID': this.feed.lastId};
      const reply = await open('/events', {signal: ends.signal}, {Accept: 'text/event-stream', ...resume});
      const reader = reply.body?.pipeThrough(new TextDecoderStream()).getReader();
      for (let piece = await reader?.read(); piece && !piece.done; piece = await reader?.read()) {
        clearTimeout(silence);
        silence = setTimeout(end, SILENCE_MS);
        for (const message of take(piece.value)) this.feed = fed(this.feed, message, Date.now());
        this.tell(this.feed);
      }
    } finally {
      clearTimeout(silence);
      end();
    }
  }
}
