// SPDX-License-Identifier: Apache-2.0
//
// The states that every view has beside its content: loading, empty, error. Stale is the frame's.
import type {ComponentChildren, JSX} from 'preact';
import {type Read, useLive, useNowMs} from '../live/live.ts';
import type {Said} from '../say/states.ts';
import {count, span} from '../say/words.ts';
import {Sym} from './sym.tsx';
import {Cli, Prose} from './text.tsx';

/** The style sheet lets it appear after 200 ms. */
export function Loading({whole}: {whole?: boolean}): JSX.Element {
  return (
    <div class={whole ? 'skeleton page' : 'skeleton'} role="status">
      {whole ? <h1 class="sr">Loading</h1> : <span class="sr">Loading</span>}
      {(whole ? [62, 38, 0, 100, 100, 100, 84, 100, 91] : [100, 84, 91]).map((width, i) => (
        <i key={i} style={{width: `${width}%`}} />
      ))}
    </div>
  );
}

export function Empty({title, text, cli}: {title: string; text: string; cli?: string}): JSX.Element {
  return (
    <div class="blank">
      <h1>{title}</h1>
      <p>
        <Prose text={text} />
      </p>
      {cli ? <Cli text={cli} /> : null}
    </div>
  );
}

export function Refused({text}: {text: string}): JSX.Element {
  return (
    <p class="refused">
      <Sym state="blocked" />
      <span>
        <Prose text={text} />
      </span>
    </p>
  );
}

export function Remark({state, text}: Said): JSX.Element {
  return (
    <p class="chain">
      <Sym state={state} />
      <span>
        <Prose text={text} />
      </span>
    </p>
  );
}

function Failed({read, whole}: {read: Read<unknown>; whole: boolean}): JSX.Element {
  const now = useNowMs();
  const title = (
    <>
      <Sym state="blocked" />
      {read.data ? 'This section could not be refreshed' : 'This section could not be loaded'}
    </>
  );
  const {
    feed: {overview},
    stale,
  } = useLive();
  const serves = read.error?.status === 503 && overview?.status.state === 'serving' && overview.status.zones > 0;
  const works = serves && !stale ? ' This node still answers DNS queries from its last known state.' : '';
  return (
    <div class={whole ? 'blank failed' : 'failed'}>
      {whole ? (
        <h1>{title}</h1>
      ) : (
        <p>
          <b>{title}</b>
        </p>
      )}
      <p role="alert">
        <Prose text={read.error?.message.replace(/(?<!\.)$/, '.')} />
        {works}
      </p>
      <p>
        <button class={whole ? 'button' : 'quiet-button'} type="button" onClick={read.again}>
          Try again
        </button>
        <span class="note">
          tried {count(read.tries, 'time')}
          {read.againMs ? `; next try in ${span((read.againMs - now) / 1000)}` : ''}
        </span>
      </p>
    </div>
  );
}

/** What was read, once it is there. After an error the last reading stays, without colour. whole: it has the view's heading. */
export function Loaded<T>({
  read,
  whole = false,
  children,
}: {
  read: Read<T>;
  whole?: boolean;
  children: (data: T) => ComponentChildren;
}): JSX.Element {
  if (read.data === null) return read.error ? <Failed read={read} whole={whole} /> : <Loading whole={whole} />;
  const silent = read.error?.status === 0 && read.tries < 3; // the frame says that gtmd is away
  return (
    <>
      {read.error && !silent ? <Failed read={read} whole={false} /> : null}
      <div class={read.error ? 'is-old' : ''}>{children(read.data)}</div>
    </>
  );
}
