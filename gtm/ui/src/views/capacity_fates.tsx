// SPDX-License-Identifier: Apache-2.0
//
// Which regions would fall together, and what would they take with them?
import type {JSX} from 'preact';
import {useRead} from '../live/live';
import {Advice, Cell, useRoomVersion} from '../parts/room';
import {Loaded} from '../parts/states';
import {Sym} from '../parts/sym';
import {Table} from '../parts/table';
import {Cli, Section} from '../parts/text';
import {westToEast} from '../say/places';
import type {State} from '../say/states';
import {count, listed, sentence} from '../say/words';
import type {One, Overview} from '../shapes';
import type {Fate, Fates, FateWord} from '../shapes_small';

const FATES_SHOWN = 20;
const FATES_MS = 60_000; // nodes, primaries and loads move without a new intent
const STATES: Record<FateWord, State> = {takes: 'degraded', unknown: 'unknown', accepted: 'held', survives: 'ok'};
const WORDS: Record<FateWord, string> = {
  takes: 'takes too much',
  unknown: 'not known',
  accepted: 'accepted',
  survives: 'is survived',
};

function Takes({fate: {takes, verdict}}: {fate: Fate}): JSX.Element {
  if (!takes.length) return <Cell>{verdict === 'unknown' ? 'nothing that is known' : 'nothing that is needed'}</Cell>;
  return (
    <>
      {takes.map(({level, text, mend}, i) => (
        <Cell key={i} small={level === 'warning' && `To do: ${mend.replaceAll('`', '')}`}>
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
      caption="What each shared fate would take"
      class="groups rooms fates"
      items={fates}
      keyOf={(fate) => fate.names.join(' ')}
      columns={[
        {title: 'Fate', cell: (fate) => <Cell small={regionsOf(fate)}>{listed(fate.names, 4)}</Cell>},
        {
          title: 'Verdict',
          cell: ({verdict, reason}) => (
            <Cell small={reason}>
              <Sym state={STATES[verdict]} /> {WORDS[verdict]}
            </Cell>
          ),
        },
        {title: 'It takes', class: 'why', cell: (fate) => <Takes fate={fate} />},
      ]}
    />
  );
}

export function SharedFates({now}: {now: Overview}): JSX.Element | null {
  const many = now.regions.length > 1;
  const read = useRead<One<Fates>>(many ? `/fates?limit=${FATES_SHOWN}` : null, useRoomVersion(), {everyMs: FATES_MS});
  return many ? (
    <Section title="Shared fates" note="what would fall together, the worst first">
      <Loaded read={read}>
        {({item}) =>
          item.stated ? (
            <>
              <FateTable fates={item.fates} now={now} />
              {item.left_out ? <p class="note foot">and {count(item.left_out, 'more fate')}, none worse than these</p> : null}
              {item.doubts.map(({level, text, mend}, i) => (
                <p key={i} class="chain">
                  <Sym state={level === 'warning' ? 'degraded' : 'unknown'} />
                  <span>
                    <Advice text={`${sentence(text)} To do: ${mend}`} />
                  </span>
                </p>
              ))}
              <Cli text="gtmctl fate" />
            </>
          ) : (
            <p class="note more">
              No region says what it shares with others. Give each a line such as <code>{'fate: {account: prod}'}</code>.
            </p>
          )
        }
      </Loaded>
    </Section>
  ) : null;
}
