// SPDX-License-Identifier: Apache-2.0
//
// Small pieces of text: prose with its names set apart, ages that count, times, commands to copy, and sections.
import {type ComponentChildren, createContext, Fragment, type JSX} from 'preact';
import {useContext, useMemo, useState} from 'preact/hooks';
import {nowMs, useNowMs} from '../live/live';
import {piecesOf} from '../say/prose';
import {brief, span, UNKNOWN, when} from '../say/words';
import type {Time} from '../shapes';

const WHOLE_CHARS_MAX = 26; // a longer word may be broken, so that it fits a phone

const KnownNames = createContext<ReadonlySet<string>>(new Set());

/** Makes more names known to all prose inside it. */
export function Naming({names, children}: {names: string[]; children: ComponentChildren}): JSX.Element {
  const outer = useContext(KnownNames);
  const all = useMemo(() => new Set([...outer, ...names]), [outer, names.join(' ')]);
  return <KnownNames.Provider value={all}>{children}</KnownNames.Provider>;
}

/** Sets names apart: the known ones, and those given. Words do not break at their hyphens, nor figures from their units. */
export function Prose({text, names}: {text: string | null | undefined; names?: (string | null | undefined)[]}): JSX.Element {
  const known = useContext(KnownNames);
  return (
    <>
      {piecesOf(text ?? '', (word) => known.has(word) || Boolean(names?.includes(word))).map(({text: piece, kind}, i) =>
        kind === 'plain' ? (
          piece
        ) : (
          <span class={kind === 'name' && piece.length <= WHOLE_CHARS_MAX ? 'name whole' : kind} key={i}>
            {piece}
          </span>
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
      () => setDone({text, word: 'copying is blocked: select the text'}),
    );
  };
  return (
    <p class={record ? 'cli plain' : 'cli'}>
      {record ? null : <span class="sr">The equivalent command: </span>}
      <code>
        {text.split(' ').map((word, i) => (
          <Fragment key={i}>
            {i ? ' ' : ''}
            {word.length <= WHOLE_CHARS_MAX ? <span class="whole">{word}</span> : word}
          </Fragment>
        ))}
      </code>
      <button class="quiet-button" type="button" onClick={copy} onBlur={() => setDone(null)}>
        {done?.text === text ? done.word : 'copy'}
        <span class="sr"> the {record ? 'record' : 'command'}</span>
      </button>
    </p>
  );
}

/** names: those in the title that the overview may not know. */
export function Section({
  title,
  names,
  note,
  children,
}: {
  title: string;
  names?: string[];
  note?: ComponentChildren;
  children: ComponentChildren;
}): JSX.Element {
  return (
    <section class="part">
      <div class="part-head">
        <h2>
          <Prose text={title} names={names} />
        </h2>
        {note ? <p class="note">{note}</p> : null}
      </div>
      {children}
    </section>
  );
}

/** A section that has nothing to show takes one line. It opens to say how to fill it. */
export function Folded({title, note, children}: {title: string; note: string; children: ComponentChildren}): JSX.Element {
  return (
    <details class="part folded">
      <summary>
        <h2>{title}</h2> {note}
      </summary>
      {children}
    </details>
  );
}

export function Linked({href, children}: {href: string | null; children: ComponentChildren}): JSX.Element {
  return href ? <a href={href}>{children}</a> : <>{children}</>;
}
