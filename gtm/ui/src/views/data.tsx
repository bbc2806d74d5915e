// SPDX-License-Identifier: Apache-2.0
//
// Who may write? How far behind are the others? Why is there no failover now?
import type {JSX} from 'preact';
import {useEffect, useState} from 'preact/hooks';
import {useRead, useVersion} from '../live/live';
import {Act, Gates} from '../parts/act';
import {Chart} from '../parts/chart';
import {go, useAddress} from '../parts/hooks';
import {moveDeed} from '../parts/plan';
import {Empty, Loaded} from '../parts/states';
import {Legend, Sym} from '../parts/sym';
import {type Column, RowButton, Table} from '../parts/table';
import {Cli, Prose, Section, When} from '../parts/text';
import {westToEast} from '../say/places';
import type {Said} from '../say/states';
import {switchingOf} from '../say/verdict';
import {address, capital, command, count, listed, num, took, UNKNOWN} from '../say/words';
import type {Group, Lag, Many, Member, One, Overview, Plan} from '../shapes';
import {KvParts, kvStandingOf} from './data_kv';

const LAG_MS = 60_000;
const KV_MS = 5_000; // revisions and lag of copies change no version

function headingOf(groups: Group[], switching: string[]): string {
  const named = (health: string): string[] => groups.filter((group) => group.health === health).map((group) => group.name);
  const down = named('down').filter((name) => !switching.includes(name));
  const planned = named('down').filter((name) => switching.includes(name));
  const unknown = named('unknown');
  const rest = groups.length - down.length - planned.length - unknown.length;
  const parts = [
    down.length ? `${listed(down)} cannot be written` : '',
    planned.length ? `${listed(planned)}: writes pause for a planned switchover` : '',
    unknown.length ? `whether ${listed(unknown)} can be written is unknown` : '',
  ];
  if (rest === groups.length)
    return rest === 1 ? `${groups[0]?.name ?? ''} can be written` : `All ${num(rest)} groups can be written`;
  return [...parts, rest ? `${count(rest, 'other group')} can` : '']
    .filter(Boolean)
    .join('; ')
    .replace(/^whether/, 'Whether');
}

/** Its shape, and the line below its name. */
function standingOf(member: Member, group: Group): Said & {word: string} {
  const lag =
    member.lag_seconds === null ? 'lag unknown' : member.lag_seconds ? `${took(member.lag_seconds)} behind` : 'not behind';
  if (member.maintenance) return {state: 'held', word: 'in maintenance', text: 'in maintenance'};
  if (member.agent === 'unknown') return {state: 'unknown', word: 'unknown', text: 'etcd is not heard'};
  if (member.agent !== 'heard')
    return {state: 'down', word: 'lost', text: member.agent === 'never' ? 'no agent yet' : 'its agent is silent'};
  if (member.doing)
    return {state: 'run', word: 'busy', text: `${member.doing}${member.percent === null ? '' : ` ${member.percent} %`}`};
  if (member.name === group.writer && member.role === 'primary')
    return {state: 'writer', word: 'may write', text: `epoch ${group.epoch ?? UNKNOWN}`};
  if (member.role !== 'standby')
    return {state: 'down', word: 'lost', text: member.role === 'primary' ? 'primary, but may not write' : member.role};
  return member.voter ? {state: 'voter', word: 'voter', text: lag} : {state: 'copy', word: 'copy', text: lag};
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
  return waits ? {state: 'waits', label: 'waits for a person'} : {state: health === 'up' ? 'ok' : health, label: health};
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
      caption="Members of each group by region"
      class="matrix groups"
      items={groups}
      keyOf={(group) => group.name}
      chosen={chosen}
      columns={[
        {
          title: 'Group',
          cell: ({name, health, awaits_approval: waits, mode, kv}) => (
            <>
              <RowButton on={name === chosen} choose={() => go(address('data', {group: name}))}>
                <Sym {...markOf(health, waits, switchingOf(now).includes(name))} />
                {name}
              </RowButton>
              <small>{kv ? 'keys and values' : mode}</small>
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
        {title: 'Target', class: 'n', cell: (group) => seconds(group.targets?.rpo_seconds)},
        {
          title: 'Last failover',
          class: 'why',
          cell: ({last, targets, loss}) => (
            <span>
              {last?.outage_seconds == null ? UNKNOWN : `${took(last.outage_seconds)} without writes`}
              {last?.outage_seconds != null && targets?.rto_seconds ? `, of ${took(targets.rto_seconds)}` : ''}
              {loss ? (
                <small>
                  <Prose text={loss.text} />
                </small>
              ) : null}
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
  const standbys = group.members.filter((member) => member.role === 'standby');
  return (
    <Section title={`${group.name}: why no failover now?`}>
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
      <Loaded read={why}>
        {({item: plan}) => (
          <>
            <p class="lead tight">
              A failover needs <Prose text={plan.failover_needs} />.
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
        standbys.slice(0, 4).map(({name}) => <Act key={name} deed={moveDeed(group.name, 'switchover', name)} />)
      )}
    </Section>
  );
}

function History({group, version}: {group: Group; version: string}): JSX.Element {
  const lag = useRead<One<Lag>>(`/groups/${group.name}/lag`, version, {everyMs: LAG_MS});
  const whole = useRead<One<Group>>(`/groups/${group.name}`, version);
  return (
    <Section title={`${group.name}: lag in the last hour`}>
      <Loaded read={lag}>
        {({item: {members, until, step_seconds: stepS}}) => {
          const series = members
            .filter((one) => one.lag_seconds.some((s) => s !== null))
            .map(({name, lag_seconds: seconds}) => ({name, seconds}));
          const timesMs = (series[0]?.seconds ?? []).map((_, i, all) => Date.parse(until) - (all.length - 1 - i) * stepS * 1000);
          return series.length ? (
            <Chart title="Lag in the last hour" timesMs={timesMs} series={series} target={group.targets?.rpo_seconds ?? null} />
          ) : (
            <p class="note more">No lag has been measured yet.</p>
          );
        }}
      </Loaded>
      <h3 class="small-head">Who wrote when</h3>
      <Loaded read={whole}>
        {({item}) => (
          <ol class="lineage">
            {[...(item.lineage ?? [])].reverse().map(({epoch, member, since, operation}) => (
              <li key={epoch}>
                <b>epoch {epoch}</b>
                <span>{member ?? 'nobody'}</span>
                <When time={since} />
                <span class="note">
                  {operation ? <a href={address('operations', {id: operation})}>{operation}</a> : epoch === 1 ? 'the first' : ''}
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
      title="No replicated data yet"
      cli="gtmctl help replication adopt"
      text="In a cluster, gtmctl replication adopt takes over a running PostgreSQL with its standbys."
    />
  );
  return !some ? (
    empty
  ) : (
    <Loaded read={groups} whole>
      {({items}) => {
        const group = items.find(({name}) => name === chosen('group')) ?? items.find(({health}) => health !== 'up') ?? items[0];
        return group ? (
          <>
            <h1 class="title">{headingOf(items, switchingOf(now))}</h1>
            <p class="lead">
              One member of a group may write. Its number, the epoch, only rises. At risk: the age of the oldest acknowledged
              write that only the primary holds.
            </p>
            <GroupTable groups={items} now={now} chosen={group.name} />
            <Legend
              of={[
                ['writer', 'may write'],
                ['voter', 'voter: writes wait for it, or another'],
                ['copy', 'copy'],
                ['down', 'lost'],
              ]}
            />
            <div class="two even">
              {group.kv ? (
                <KvParts group={group} kv={group.kv} />
              ) : (
                <>
                  <Why group={group} version={version} />
                  <History group={group} version={version} />
                </>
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
