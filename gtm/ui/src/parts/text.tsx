// SPDX-License-Identifier: Apache-2.0
//
// Small pieces of text: prose from gtmd, ages that count, times, commands to copy.
import type {ComponentChildren, JSX} from 'preact';
import {useState} from 'preact/hooks';
import {nowMs, useNowMs} from '../live/live';
import {brief, span, UNKNOWN, when} from '../say/words';
import type {Time} from '../shapes';

const WHOLE = /((?<![\w-])\w{1,12}(?:-\w{1,12}){1,2}(?![\w-])|\b\d[\d.,]{0,12} (?:ms|s|min|h|km|MB|days|%)(?!\w))/;

/** Names do not break at their hyphens, nor figures from their units. */
export function Prose({text}: {text: string | null | undefined}): JSX.Element {
  return (
    <>
      {(text ?? '').split(WHOLE).map((part, i) =>
        i % 2 ? (
          <span class="whole" key={i}>
            {part}
          </span>
        ) : (
          part
        ),
      )}
    </>
  );
}

export function Age({since, short}: {since: Time | number; short?: boolean}): JSX.Element {
  const now = useNowMs();
  return (
    <>
      {since === null ? UNKNOWN : (short ? brief : span)((now - (typeof since === 'number' ? since : Date.parse(since))) / 1000)}
    </>
  );
}

export function When({time}: {time: Time}): JSX.Element {
  return time === null ? (
    <span>{UNKNOWN}</span>
  ) : (
    <time dateTime={time} title={time}>
      {when(Date.parse(time), nowMs())}
    </time>
  );
}

/** record: it is no command, but is copied like one. */
export function Cli({text, record}: {text: string; record?: boolean}): JSX.Element {
  const [done, setDone] = useState<{text: string; word: string} | null>(null);
  const copy = (): void => {
    navigator.clipboard.writeText(text).then(
      () => setDone({text, word: 'copied'}),
      () => setDone({text, word: 'not allowed: select it'}),
    );
  };
  return (
    <p class={record ? 'cli plain' : 'cli'}>
      {record ? null : <span class="sr">The same in a shell: </span>}
      <code>{text}</code>
      <button class="quiet-button" type="button" onClick={copy} onBlur={() => setDone(null)}>
        {done?.text === text ? done.word : 'copy'}
        <span class="sr"> the {record ? 'record' : 'command'}</span>
      </button>
    </p>
  );
}

export function Section({
  title,
  note,
  children,
}: {
  title: string;
  note?: ComponentChildren;
  children: ComponentChildren;
}): JSX.Element {
  return (
    <section class="part">
      <div class="part-head">
        <h2>{title}</h2>
        {note ? <p class="note">{note}</p> : null}
      </div>
      {children}
    </section>
  );
}

export function Linked({href, children}: {href: string | null; children: ComponentChildren}): JSX.Element {
  return href ? <a href={href}>{children}</a> : <>{children}</>;
}
