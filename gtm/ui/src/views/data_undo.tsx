// SPDX-License-Identifier: Apache-2.0
//
// How far back can a mistake be undone, and is the delayed member held?
import type {JSX} from 'preact';
import {useRead} from '../live/live.ts';
import {Act, type Deed} from '../parts/act.tsx';
import {Loaded} from '../parts/states.tsx';
import {Table} from '../parts/table.tsx';
import {Cli, Prose, Section, When} from '../parts/text.tsx';
import type {Said} from '../say/states.ts';
import {capital, command, num, took, UNKNOWN} from '../say/words.ts';
import type {Delay, One, Undo} from '../shapes.ts';

const EVERY_MS = 5_000; // the member's replay changes no version

export function delayStandingOf({state, seconds, before}: Delay): Said & {word: string} {
  const word = 'delayed standby';
  if (state === 'held') return {state: 'held', word, text: 'delayed, and held'};
  if (state === 'stopped') return {state: 'held', word, text: `stands before transaction ${before ?? UNKNOWN}`};
  if (state === 'replaying') return {state: 'run', word, text: `replays up to transaction ${before ?? UNKNOWN}`};
  return {state: 'copy', word, text: state === 'delaying' ? `delayed by ${took(seconds)}` : 'not delayed yet'};
}

function holdDeed(group: string, action: 'hold' | 'release'): Deed<Undo> {
  return {
    label: `${capital(action)} the delayed member of ${group}`,
    word: group,
    cli: command('undo', action, group),
    method: 'POST',
    route: '/groups/{group}/undo',
    path: `/groups/${group}/undo`,
    body: () => ({action}),
    show: ({means}) => (
      <p class="lead tight">
        <Prose text={means} />.
      </p>
    ),
    blocked: () => false,
    terms: ({member}) => `${action} ${member ?? ''}`,
    danger: action === 'release',
  };
}

export function UndoPart({group, version}: {group: string; version: string}): JSX.Element {
  const undo = useRead<One<Undo>>(`/groups/${group}/undo`, version, {everyMs: EVERY_MS});
  return (
    <Section title={`Undo a mistake in ${group}`}>
      <Loaded read={undo}>
        {({item: {member, delay, search}}) =>
          delay.state === 'unavailable' ? (
            <p class="lead tight">
              Nothing can be undone now: <Prose text={delay.why} />
            </p>
          ) : (
            <>
              <p class="lead tight">
                <Prose text={`${member ?? UNKNOWN}: ${delayStandingOf(delay).text}`} />. The last commit that it has replayed is
                of <When time={delay.replayed} />, and any later transaction can be undone.
              </p>
              {search?.suspects.length ? (
                <Table
                  class="matrix groups"
                  caption="Destructive transactions that the last search has found"
                  items={search.suspects}
                  keyOf={({xid}) => String(xid)}
                  columns={[
                    {title: 'Transaction', cell: ({xid}) => String(xid)},
                    {title: 'Committed', cell: ({committed}) => <When time={committed} />},
                    {title: 'What', cell: (one) => `${one.harm.replace('_', ' ')} ${one.tables ?? one.database ?? ''}`},
                    {title: 'Commits since', class: 'n', cell: (one) => num(one.commits_since)},
                  ]}
                />
              ) : null}
              <Cli text={command('undo', 'list', group)} />
              <Act key={delay.state} deed={holdDeed(group, delay.state === 'delaying' ? 'hold' : 'release')} />
            </>
          )
        }
      </Loaded>
    </Section>
  );
}
