// SPDX-License-Identifier: Apache-2.0
//
// Who has access to the cluster, with which role, and until when?
import type {JSX} from 'preact';
import {nowMs, useRead, useVersion} from '../live/live.ts';
import {go, useAddress} from '../parts/hooks.ts';
import {Cell} from '../parts/room.tsx';
import {Loaded} from '../parts/states.tsx';
import {Sym} from '../parts/sym.tsx';
import {type Column, RowButton, Table} from '../parts/table.tsx';
import {Cli, When} from '../parts/text.tsx';
import {expiryOf} from '../say/nodes.ts';
import type {State} from '../say/states.ts';
import {address, command, count, UNKNOWN} from '../say/words.ts';
import type {Many, Person} from '../shapes.ts';

const EVERY_MS = 60_000;
const STATES: Record<Person['state'], State> = {active: 'up', invited: 'waits', expired: 'silent', revoked: 'aborted'};

function commandOf({name, state}: Person): string {
  if (state === 'revoked') return command('user', 'reinstate', name);
  return state === 'expired' ? command('user', 'add', name, '--role', 'ROLE') : command('user', 'revoke', name);
}

function Expiry({person}: {person: Person}): JSX.Element {
  if (person.state === 'revoked' || !person.expires) return <span>{UNKNOWN}</span>;
  if (person.state !== 'active') return <When time={person.expires} />;
  const {state, text} = expiryOf(person, nowMs());
  return (
    <span>
      <Sym state={state} /> {text}
    </span>
  );
}

function Change({person: {revoked, revoked_by, added, added_by}}: {person: Person}): JSX.Element {
  const [verb, time, by] = revoked ? ['revoked', revoked, revoked_by] : ['added', added, added_by];
  return time ? (
    <span>
      {verb} {by ? `by ${by}, ` : ''}
      <When time={time} />
    </span>
  ) : (
    <span>{UNKNOWN}</span>
  );
}

const columnsOf = (chosen: string | null): Column<Person>[] => [
  {
    title: 'Person',
    cell: ({name}) => (
      <RowButton opens on={name === chosen} choose={() => go(address('people', {person: name === chosen ? null : name}))}>
        {name}
      </RowButton>
    ),
  },
  {
    title: 'State',
    cell: ({state}) => (
      <Cell>
        <Sym state={STATES[state]} /> {state}
      </Cell>
    ),
  },
  {title: 'Role', cell: ({role}) => <span>{role ?? UNKNOWN}</span>},
  {title: 'Expires', cell: (person) => <Expiry person={person} />},
  {title: 'Last change', cell: (person) => <Change person={person} />},
];

export function PeopleView(): JSX.Element {
  const chosen = useAddress().chosen('person');
  const read = useRead<Many<Person>>('/people', useVersion('audit'), {everyMs: EVERY_MS});
  return (
    <Loaded read={read} whole>
      {({items}) => {
        const active = items.filter(({state}) => state === 'active').length;
        return (
          <>
            <h1 class="title">
              {items.length
                ? `${count(active, 'listed person has', 'listed people have')} access`
                : 'The cluster lists no people yet'}
            </h1>
            {items.length ? (
              <Table
                caption="People"
                class="groups rooms plain people"
                items={items}
                keyOf={({name}) => name}
                chosen={chosen}
                detail={(person) => <Cli text={commandOf(person)} />}
                columns={columnsOf(chosen)}
              />
            ) : null}
            <p class="note more">
              People who use single sign-on, or a certificate that the cluster has no record of, may have access without being
              listed. To add a person, run:
            </p>
            <Cli text="gtmctl user add NAME --role ROLE" />
          </>
        );
      }}
    </Loaded>
  );
}
