// SPDX-License-Identifier: Apache-2.0
//
// Which regions would fall together, and what would they take with them?
import type {JSX} from 'preact';
import {useRead} from '../live/live.ts';
import {Advice, Cell, ToAdd, useRoomVersion} from '../parts/room.tsx';
import {Loaded} from '../parts/states.tsx';
import {Sym} from '../parts/sym.tsx';
import {Table} from '../parts/table.tsx';
import {Cli, Folded, Section} from '../parts/text.tsx';
import {westToEast} from '../say/places.ts';
import type {State} from '../say/states.ts';
import {count, listed, sentence} from '../say/words.ts';
import type {Fate, Fates, FateWord, One, Overview} from '../shapes.ts';

const FATES_SHOWN = 20;
const FATES_MS = 60_000; // nodes, primaries and loads move without a new intent
const STATES: Record<FateWord, State> = {takes: 'degraded', unknown: 'unknown', accepted: 'held', survives: 'ok'};
const WORDS: Record<FateWord, string> = {takes: 'not survived', unknown: 'unknown', accepted: 'accepted', survives: 'survived'};

function Takes({fate: {takes, verdict}}: {fate: Fate}): JSX.Element {
  if (!takes.length) return <Cell>{verdict === 'unknown' ? 'nothing that is known' : 'nothing that is needed'}</Cell>;
  return (
    <>
      {takes.map(({level, text, mend}, i) => (
        <Cell key={i} small={level === 'warning' && `Next step: ${mend.replaceAll('`', '')}`}>
          {text}
        </Cell>
      ))}
    </>
  );
}

function FateTable({fates, now}: {fates: Fate[]; now: Overview}): JSX.Element {
  const order = westToEast(now.regions).map(({name}) => name);
  const regionsOf = ({regions}: Fate): string =>
    listed(
      [...regions].sort((a, b) => order.indexOf(a) - order.indexOf(b)),
      6,
    );
  return (
    <Table
      caption="What the failure of each shared dependency would affect"
      class="groups rooms fates"
      items={fates}
      keyOf={(fate) => fate.names.join(' ')}
      columns={[
        {title: 'Dependency', cell: (fate) => <Cell small={regionsOf(fate)}>{listed(fate.names, 4)}</Cell>},
        {
          title: 'Its failure is',
          cell: ({verdict, reason}) => (
            <Cell small={reason}>
              <Sym state={STATES[verdict]} /> {WORDS[verdict]}
            </Cell>
          ),
        },
        {title: 'What fails with it', class: 'why', cell: (fate) => <Takes fate={fate} />},
      ]}
    />
  );
}

export function SharedFates({now}: {now: Overview}): JSX.Element | null {
  const many = now.regions.length > 1;
  const read = useRead<One<Fates>>(many ? `/fates?limit=${FATES_SHOWN}` : null, useRoomVersion(), {everyMs: FATES_MS});
  if (read.data?.item.stated === false && !read.error)
    return (
      <Folded title="Shared dependencies" note="None is declared.">
        <ToAdd
          text="To see which regions would fail together, say in each region what it depends on:"
          line="fate: {account: prod}"
        />
      </Folded>
    );
  return many ? (
    <Section title="Shared dependencies" note="What would fail together, with the worst case first.">
      <Loaded read={read}>
        {({item}) => (
          <>
            <FateTable fates={item.fates} now={now} />
            {item.left_out ? (
              <p class="note foot">
                Not listed: {count(item.left_out, 'more dependency', 'more dependencies')}, none worse than these.
              </p>
            ) : null}
            {item.doubts.map(({level, text, mend}, i) => (
              <p key={i} class="chain">
                <Sym state={level === 'warning' ? 'degraded' : 'unknown'} />
                <span>
                  <Advice text={`${sentence(text)} Next step: ${mend}`} />
                </span>
              </p>
            ))}
            <Cli text="gtmctl fate" />
          </>
        )}
      </Loaded>
    </Section>
  ) : null;
}
