// SPDX-License-Identifier: Apache-2.0
//
// Small pieces of text: prose with its names set apart, ages that count, times, commands to copy, and sections.
import {type ComponentChildren, createContext, type JSX} from 'preact';
import {useContext, useMemo, useState} from 'preact/hooks';
import {nowMs, useNowMs} from '../live/live.ts';
import {commandsIn} from '../say/commands.ts';
import {piecesOf} from '../say/prose.ts';
import {brief, span, UNKNOWN, when} from '../say/words.ts';
import type {Time} from '../shapes.ts';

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

/** Lines break between words, or behind the commas of a list. Only what is wider than a whole line is broken inside. */
export function Code({text}: {text: string}): JSX.Element {
  return (
    <code>
      {text.split(/(?= )|(?<=[ ,])/).map((word, i) =>
        word.trim() ? (
          <span key={i} class="word">
            {word}
          </span>
        ) : (
          word
        ),
      )}
    </code>
  );
}

function Copy({text, what}: {text: string; what: string}): JSX.Element {
  const [done, setDone] = useState<{text: string; word: string} | null>(null);
  const copy = (): void => {
    navigator.clipboard.writeText(text).then(
      () => setDone({text, word: 'copied'}),
      () => setDone({text, word: 'copying is blocked: select the text'}),
    );
  };
  return (
    <button class="quiet-button" type="button" onClick={copy} onBlur={() => setDone(null)}>
      {done?.text === text ? done.word : 'copy'}
      <span class="sr"> the {what}</span>
    </button>
  );
}

/** record: it is no command, but is copied like one. */
export function Cli({text, record}: {text: string; record?: boolean}): JSX.Element {
  return (
    <p class={record ? 'cli plain' : 'cli'}>
      {record ? null : <span class="sr">The equivalent command: </span>}
      <Code text={text} />
      <Copy text={text} what={record ? 'record' : 'command'} />
    </p>
  );
}

/** A problem's next step, in which each command has a line of its own and can be copied. */
export function Hint({text, names}: {text: string; names: string[]}): JSX.Element | null {
  return text ? (
    <p class="hint">
      Next step:{' '}
      {commandsIn(text, names).map(({text: piece, command}, i) =>
        command ? (
          <span key={i} class="cli">
            <Code text={piece} />
            <Copy text={piece} what="command" />
          </span>
        ) : (
          <Prose key={i} text={piece.replace(/^[,;.] ?/, '')} />
        ),
      )}
    </p>
  ) : null;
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

/** A section that has nothing to show, or nothing that needs attention, takes one line until it is opened. */
export function Folded({
  title,
  note,
  open,
  children,
}: {
  title: string;
  note: string;
  open?: boolean;
  children: ComponentChildren;
}): JSX.Element {
  return (
    <details class="part folded" open={open}>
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
