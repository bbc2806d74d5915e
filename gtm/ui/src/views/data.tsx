// SPDX-License-Identifier: Apache-2.0
//
// Who may write? How far behind are the others? Why is there no failover now?
import type {JSX} from 'preact';
import {useEffect, useState} from 'preact/hooks';
import {type Read, useRead, useVersion} from '../live/live.ts';
import {Act, Gates} from '../parts/act.tsx';
import {Chart} from '../parts/chart.tsx';
import {Choice} from '../parts/choice.tsx';
import {go, useAddress} from '../parts/hooks.ts';
import {moveDeed} from '../parts/plan.tsx';
import {Empty, Loaded} from '../parts/states.tsx';
import {Legend, Sym} from '../parts/sym.tsx';
import {type Column, RowButton, Table} from '../parts/table.tsx';
import {Cli, Naming, Prose, Section, When} from '../parts/text.tsx';
import {westToEast} from '../say/places.ts';
import type {Said} from '../say/states.ts';
import {linesOf} from '../say/trends.ts';
import {switchingOf} from '../say/verdict.ts';
import {address, capital, command, count, listed, nameOf, num, took, UNKNOWN} from '../say/words.ts';
import type {Group, Lag, Many, Member, One, Overview, Plan, Trend} from '../shapes.ts';
import {KvParts, kvStandingOf} from './data_kv.tsx';
import {delayStandingOf, UndoPart} from './data_undo.tsx';

const LAG_MS = 60_000;
const KV_MS = 5_000; // revisions and lag of copies change no version

const databasesOf = (names: string[]): string => `${names.length === 1 ? 'database' : 'databases'} ${listed(names)}`;

function headingOf(groups: Group[], switching: string[]): string {
  const named = (health: string): string[] => groups.filter((group) => group.health === health).map((group) => group.name);
  const down = named('down').filter((name) => !switching.includes(name));
  const planned = named('down').filter((name) => switching.includes(name));
  const unknown = named('unknown');
  const rest = groups.length - down.length - planned.length - unknown.length;
  const parts = [
    down.length ? `${databasesOf(down)} ${down.length === 1 ? 'accepts' : 'accept'} no writes` : '',
    planned.length ? `writes to ${listed(planned)} pause for a planned switchover` : '',
    unknown.length ? `the state of ${databasesOf(unknown)} is unknown` : '',
  ];
  if (rest === groups.length)
    return rest === 1 ? `Database ${groups[0]?.name ?? ''} accepts writes` : `All ${num(rest)} databases accept writes`;
  const others = rest ? `${count(rest, 'other database')} ${rest === 1 ? 'accepts' : 'accept'} writes` : '';
  return capital([...parts, others].filter(Boolean).join('; '));
}

/** Its shape, and the line below its name. */
function standingOf(member: Member, group: Group): Said & {word: string} {
  const lag = member.lag_seconds === null ? 'lag unknown' : member.lag_seconds ? `${took(member.lag_seconds)} behind` : 'no lag';
  if (member.maintenance) return {state: 'held', word: 'in maintenance', text: 'in maintenance'};
  if (member.agent === 'unknown') return {state: 'unknown', word: 'unknown', text: 'this node cannot reach etcd'};
  if (member.agent !== 'heard')
    return {state: 'down', word: 'lost', text: member.agent === 'never' ? 'no agent yet' : 'its agent does not report'};
  if (member.doing)
    return {state: 'run', word: 'busy', text: `${member.doing}${member.percent === null ? '' : ` ${member.percent} %`}`};
  if (member.name === group.writer && member.role === 'primary')
    return {state: 'writer', word: 'primary', text: `epoch ${group.epoch ?? UNKNOWN}`};
  if (member.role !== 'standby')
    return {state: 'down', word: 'lost', text: member.role === 'primary' ? 'primary, but not allowed to write' : member.role};
  if (member.holds === 'log')
    return member.voter
      ? {state: 'voter', word: 'log voter', text: `WAL only, ${lag}`}
      : {state: 'copy', word: 'log voter', text: 'WAL only, confirms no commits'};
  if (member.delay) return delayStandingOf(member.delay);
  return member.voter
    ? {state: 'voter', word: 'synchronous standby', text: lag}
    : {state: 'copy', word: 'asynchronous standby', text: lag};
}

function placesOf(group: Group): (Said & {word: string; name: string; region: string})[] {
  const {kv} = group;
  return kv
    ? kv.members.map((member) => ({...kvStandingOf(member, kv), name: member.name, region: member.region}))
    : group.members.map((member) => ({...standingOf(member, group), name: member.name, region: member.region}));
}

function Members({group, region}: {group: Group; region: string}): JSX.Element {
  return (
    <>
      {placesOf(group)
        .filter((member) => member.region === region)
        .map(({name, state, word, text}) => (
          <span key={name} class={`member ${state}`}>
            <Sym state={state} label={word} />
            {name}
            <small>{text}</small>
          </span>
        ))}
    </>
  );
}

function markOf(health: Group['health'], waits: boolean, switching: boolean): {state: Said['state']; label: string} {
  if (switching) return {state: 'run', label: 'switching over'};
  return waits ? {state: 'waits', label: 'waiting for an operator'} : {state: health === 'up' ? 'ok' : health, label: health};
}

function Losses({name: group, members, loss}: Pick<Group, 'name' | 'members' | 'loss'>): JSX.Element {
  return (
    <>
      {loss ? (
        <small>
          <Prose text={loss.text} />
        </small>
      ) : null}
      {members.map(({name, lost_rows: kept}) =>
        kept ? (
          <small key={name}>
            <Prose
              text={`${name} keeps lost rows (${kept.rows}) and other changes (${kept.omissions}): gtmctl db lost-rows ${group}`}
            />
          </small>
        ) : null,
      )}
    </>
  );
}

function GroupTable({groups, now, chosen}: {groups: Group[]; now: Overview; chosen: string}): JSX.Element {
  const used = new Set(groups.flatMap((group) => placesOf(group).map((member) => member.region)));
  const seconds = (s: number | null | undefined): string => (s == null ? UNKNOWN : took(s));
  const places = westToEast(now.regions)
    .filter(({name}) => used.has(name))
    .map(({name, health}): Column<Group> => ({
      title: name,
      class: health === 'down' ? 'mute' : '',
      classOf: (group) => (placesOf(group).some((member) => member.region === name) ? '' : 'nobody'),
      cell: (group) => <Members group={group} region={name} />,
    }));
  return (
    <Table
      caption="Servers of each database by region"
      class="matrix groups"
      items={groups}
      keyOf={(group) => group.name}
      chosen={chosen}
      unwell={({health, awaits_approval: waits}) => health !== 'up' || waits}
      columns={[
        {
          title: 'Database',
          cell: ({name, health, awaits_approval: waits, mode, kv}) => (
            <>
              <RowButton on={name === chosen} choose={() => go(address('data', {group: name}))}>
                <Sym {...markOf(health, waits, switchingOf(now).includes(name))} />
                {name}
              </RowButton>
              <small>{kv ? 'key-value store' : mode}</small>
            </>
          ),
        },
        ...places,
        {
          title: 'At risk',
          class: 'n',
          cell: (group) => seconds(group.exposure_seconds),
          classOf: ({exposure_seconds: s, targets}) => ((s ?? 0) > (targets?.rpo_seconds ?? Infinity) ? 'over-limit' : ''),
        },
        {title: 'RPO', class: 'n', cell: (group) => seconds(group.targets?.rpo_seconds)},
        {
          title: 'Last failover',
          class: 'why',
          cell: ({last, targets, ...rest}) => (
            <span>
              {last?.outage_seconds == null ? UNKNOWN : `${took(last.outage_seconds)} without writes`}
              {last?.outage_seconds != null && targets?.rto_seconds ? `; RTO ${took(targets.rto_seconds)}` : ''}
              <Losses {...rest} />
            </span>
          ),
        },
      ]}
    />
  );
}

function Why({group, version}: {group: Group; version: string}): JSX.Element {
  const why = useRead<One<Plan>>(`/groups/${group.name}/why`, version, {everyMs: LAG_MS});
  const lost = group.health === 'down';
  const standbys = group.members.filter((member) => member.role === 'standby' && !member.delay);
  return (
    <Section title={`Why is there no failover of ${group.name} now?`}>
      {group.why ? (
        <p class="lead tight">
          <Prose text={capital(group.why)} />
        </p>
      ) : null}
      {group.members
        .filter((member) => member.trouble)
        .map(({name, trouble}) => (
          <p key={name} class="gate-line">
            <Sym state="degraded" />
            <span>
              <b>{name}:</b> <Prose text={trouble} />
            </span>
          </p>
        ))}
      {group.failover_prefer === 'same_region' ? (
        <p class="note">
          A failover prefers a standby in the primary’s region.
          {group.failover_other_regions === 'approve' ? ' It leaves that region only with an approval.' : ''}
        </p>
      ) : null}
      <Loaded read={why}>
        {({item: plan}) => (
          <>
            <p class="lead tight">
              Required for a failover: <Prose text={plan.failover_needs} />.
            </p>
            <Gates gates={plan.gates} rightly={lost ? [] : ['lost', 'mode']} />
          </>
        )}
      </Loaded>
      <Cli text={command('failover', 'why', group.name)} />
      {group.operation ? (
        <p class="acts">
          <a class="button" href={address('operations', {id: group.operation})}>
            {group.awaits_approval ? 'Review and decide' : 'See the operation'}
          </a>
        </p>
      ) : lost ? (
        <Act deed={moveDeed(group.name, 'failover', null)} />
      ) : (
        standbys.slice(0, 4).map(({name}, i) => <Act key={name} second={i > 0} deed={moveDeed(group.name, 'switchover', name)} />)
      )}
    </Section>
  );
}

function LagChart({group, version}: {group: Group; version: string}): JSX.Element {
  const [period, setPeriod] = useState('day');
  const day = useRead<One<Trend>>(`/trends/lag?prefix=${group.name}/&limit=16`, version, {everyMs: LAG_MS});
  // A node with very many standbys does not record them all.
  const noDay = day.data?.item.series.length === 0;
  const hourly = period === 'hour' || noDay;
  const hour = useRead<One<Lag>>(hourly ? `/groups/${group.name}/lag` : null, version, {everyMs: LAG_MS});
  const read: Read<One<Lag | Trend>> = hourly ? hour : day;
  const periods: [string, string][] = [
    ['day', '24 hours'],
    ['hour', 'hour'],
  ];
  return (
    <>
      {noDay ? (
        <p class="note more">This node has no history of 24 hours for this database, so the last hour is shown.</p>
      ) : (
        <Choice label="Last" options={periods} value={period} choose={setPeriod} />
      )}
      <Loaded read={read}>
        {({item}) => {
          const series =
            'members' in item
              ? item.members.map(({name, lag_seconds: values}) => ({name, values}))
              : item.series.map(({name, values}) => ({name: nameOf(name), values}));
          const lines = linesOf({...item, series});
          return lines.series.length ? (
            <Chart title="Replication lag" {...lines} say={took} least={0.1} target={group.targets?.rpo_seconds ?? null} />
          ) : (
            <p class="note more">No lag has been measured yet.</p>
          );
        }}
      </Loaded>
      {!hourly && day.data?.item.dropped ? (
        <p class="note foot">Some standbys may be missing, because there are more than this node records for 24 hours.</p>
      ) : null}
    </>
  );
}

function Proxies({group: {poolers}}: {group: Group}): JSX.Element | null {
  return poolers?.length ? (
    <>
      <h3 class="small-head">Proxies</h3>
      {poolers.map(({name, member, paused, trouble, advice, listen}) => (
        <p key={name} class="gate-line">
          <Sym state={trouble || advice || !member ? 'degraded' : paused ? 'run' : 'ok'} />
          <span>
            <b>{name}</b>
            {listen ? ` on ${listen}: ` : ': '}
            <Prose
              text={trouble ?? (paused ? 'holds its clients' : (advice ?? `sends its clients to ${member ?? 'no member'}`))}
            />
          </span>
        </p>
      ))}
    </>
  ) : null;
}

function History({group, version}: {group: Group; version: string}): JSX.Element {
  const whole = useRead<One<Group>>(`/groups/${group.name}`, version);
  return (
    <Section title={`Replication lag of ${group.name}`}>
      <LagChart group={group} version={version} />
      <Proxies group={group} />
      <h3 class="small-head">History of primaries</h3>
      <Loaded read={whole}>
        {({item}) => (
          <ol class="lineage">
            {[...(item.lineage ?? [])].reverse().map(({epoch, member, since, operation}) => (
              <li key={epoch}>
                <b>epoch {epoch}</b>
                <span>{member ?? 'none'}</span>
                <When time={since} />
                <span class="note">
                  {operation ? (
                    <a href={address('operations', {id: operation})}>{operation}</a>
                  ) : epoch === 1 ? (
                    'initial primary'
                  ) : (
                    ''
                  )}
                </span>
              </li>
            ))}
          </ol>
        )}
      </Loaded>
    </Section>
  );
}

export function DataView({now}: {now: Overview}): JSX.Element {
  const {chosen} = useAddress();
  const version = useVersion('groups', 'operations', 'intent');
  const some = Boolean(now.status.groups?.total);
  const [hasKv, setHasKv] = useState(false);
  const groups = useRead<Many<Group>>(some ? '/groups' : null, version, {everyMs: hasKv ? KV_MS : LAG_MS});
  useEffect(() => setHasKv(groups.data?.items.some(({kv}) => kv) ?? false), [groups.data]);
  const empty = (
    <Empty
      title="No databases yet"
      cli="gtmctl help replication adopt"
      text="In a gtm cluster, gtmctl replication adopt takes over the failover of a running PostgreSQL server and its standbys."
    />
  );
  return !some ? (
    empty
  ) : (
    <Loaded read={groups} whole>
      {({items}) => {
        const group = items.find(({name}) => name === chosen('group')) ?? items.find(({health}) => health !== 'up') ?? items[0];
        const local = items.filter((item) => item.sync_standbys === 'same_region').map(({name}) => name);
        return group ? (
          <>
            <h1 class="title">
              <Prose text={headingOf(items, switchingOf(now))} />
            </h1>
            <p class="lead">
              Each database has one primary, and its epoch rises whenever the primary changes. “At risk” is the age of the oldest
              acknowledged write that only the primary has.
              {local.length ? ` For ${databasesOf(local)}, it counts the writes that only the primary’s region has.` : ''}
            </p>
            <GroupTable groups={items} now={now} chosen={group.name} />
            <Legend
              of={[
                ['writer', 'primary'],
                ['voter', 'synchronous standby'],
                ['copy', 'asynchronous standby'],
                ['down', 'lost'],
              ]}
            />
            <div class="two even">
              {group.kv ? (
                <KvParts group={group} kv={group.kv} />
              ) : (
                <Naming names={group.members.map(({name}) => name)}>
                  <Why group={group} version={version} />
                  <History group={group} version={version} />
                  {group.members.some(({delay}) => delay) ? <UndoPart group={group.name} version={version} /> : null}
                </Naming>
              )}
            </div>
          </>
        ) : (
          empty
        );
      }}
    </Loaded>
  );
}
