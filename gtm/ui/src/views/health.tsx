// SPDX-License-Identifier: Apache-2.0
//
// What is down, who says so, since when, is it only me? Of many endpoints only those that are not well are listed, and the rest
// is one line a pool.
import type {JSX} from 'preact';
import {useRead, useVersion} from '../live/live.ts';
import {Act, orderDeed} from '../parts/act.tsx';
import {go, useAddress} from '../parts/hooks.ts';
import {Empty, Loaded} from '../parts/states.tsx';
import {Legend, Sym} from '../parts/sym.tsx';
import {type Column, Pager, RowButton, Table} from '../parts/table.tsx';
import {Age, Cli, Prose, Section} from '../parts/text.tsx';
import {westToEast} from '../say/places.ts';
import {orderOf, standing, type State} from '../say/states.ts';
import {cutOf} from '../say/verdict.ts';
import {address, command, count, is, listed, num, query, span, UNKNOWN} from '../say/words.ts';
import type {Endpoint, Many, One, Overview, Pool, Resolved, Vantage, Vote, VoteList, Votes} from '../shapes.ts';

const ALL_OPEN_MAX = 50;
const PAGE = 100;
const LATENCIES_MS = 60_000;
const ADDRESSES_MS = 5000;

type At = (changes: Record<string, string | number | null>) => string;

const LEGEND: [State, string][] = [
  ['up', 'up'],
  ['degraded', 'degraded'],
  ['down', 'down'],
  ['drain', 'drained: no new traffic'],
  ['unknown', 'not checked'],
  ['silent', 'no vote'],
];

const keyOf = (row: Votes): string => `${row.pool}/${row.endpoint}`;

function headingOf({status: {endpoints}}: Overview, rows: Votes[]): string {
  const {down, degraded, unknown, overridden, total} = endpoints;
  const seen = rows.filter((row) => row.health === 'down');
  const [region, another] = new Set(seen.map((row) => row.region));
  const where = region && !another && seen.length === down ? `, ${down > 1 ? 'all ' : ''}in ${region}` : '';
  if (down) return `${num(down)} of ${count(total, 'endpoint')} ${is(down)} down${where}`;
  const but = (
    [
      [degraded, 'degraded'],
      [unknown, 'not checked'],
      [overridden, 'under an override'],
    ] as const
  ).filter(([n]) => n);
  if (!but.length) return total === 1 ? 'The endpoint is up' : `All ${num(total)} endpoints are up`;
  return `No endpoint is down; ${listed(but.map(([n, word]) => `${num(n)} ${is(n)} ${word}`))}`;
}

function Strip({history}: {history: Votes['history']}): JSX.Element {
  const known = history.filter((part) => part !== null);
  const unwellS = known.reduce((sum, part) => sum + (part.down + part.degraded) * 1800, 0);
  const label = !known.length
    ? 'unknown'
    : unwellS
      ? `unhealthy for about ${span(unwellS)}`
      : 'healthy for as long as this node has watched it';
  return (
    <svg class="strip" viewBox="0 0 144 18" role="img" aria-label={label}>
      <title>{label}</title>
      {history.map((part, i) => {
        const unwell = part ? Math.min(1, part.down + part.degraded) : 0;
        const height = unwell ? 16 * Math.max(0.4, unwell) : part ? 3 : 1;
        return (
          <rect key={i} x={i * 3} y={17 - height} width="2" height={height} class={part?.down ? 'bad' : unwell ? 'warn' : ''} />
        );
      })}
    </svg>
  );
}

function Seen({vote}: {vote: Vote | undefined}): JSX.Element {
  const word = vote?.vote ?? 'silent';
  const ms = vote?.latency_seconds == null || word === 'down' ? null : Math.max(1, Math.round(vote.latency_seconds * 1000));
  return (
    <span title={vote?.evidence ?? ''}>
      {word === 'up' && ms ? null : <Sym state={word} label={word === 'silent' ? 'no vote' : word} />}
      {ms}
    </span>
  );
}

function Why({row}: {row: Votes}): JSX.Element | null {
  const against = row.votes.filter(({vote}) => vote === 'down' || vote === 'degraded').map(({region}) => region);
  const by = orderOf(row.admin);
  if (row.admin.state !== 'auto') return <Prose text={row.health === 'down' ? `down, and ${by}` : by} />;
  if (row.health !== 'up')
    return (
      <>
        {row.health}
        {row.since ? (
          <>
            {' '}
            for <Age since={row.since} />
          </>
        ) : null}
      </>
    );
  if (row.why || !row.serves) return <Prose text={row.why ?? 'up, but gets no traffic'} />;
  return against.length ? <Prose text={`unhealthy as seen from ${listed(against)}`} /> : null;
}

function Addresses({resolved: {name, by, addresses, errors}}: {resolved: Resolved}): JSX.Element {
  return (
    <>
      <p>{`The addresses of ${name}${by ? `, as node ${by} looks them up` : ''}:${addresses.length ? '' : ' none yet'}`}</p>
      <dl class="said">
        {addresses.map(({address: ip, state, answered, since}) => (
          <div key={ip}>
            <dt>{ip}</dt>
            <dd>
              {`${state === 'new' ? 'not checked yet' : state}${answered ? '' : ', not answered'}`}
              {since ? (
                <>
                  {'; found '}
                  <Age since={since} /> ago
                </>
              ) : null}
            </dd>
          </div>
        ))}
      </dl>
      {errors.map(({family, error}) => (
        <p key={family} class="evidence">{`The last lookup reported: ${error}.`}</p>
      ))}
    </>
  );
}

function Evidence({row}: {row: Votes}): JSX.Element {
  // The row has the order that holds, which may be its pool's or its region's.
  const own = useRead<One<Endpoint>>(
    `/pools/${row.pool}/endpoints/${row.endpoint}`,
    useVersion('health'),
    {everyMs: ADDRESSES_MS}, // one address can fail while its endpoint stays up
  );
  return (
    <>
      <dl class="said">
        {row.votes.map(({region, vote, evidence}) => (
          <div key={region}>
            <dt>{region}</dt>
            <dd>
              {vote === 'silent' ? 'no vote' : vote}
              {evidence ? `: ${evidence}` : ''}
            </dd>
          </div>
        ))}
      </dl>
      {row.verdict ? <p class="evidence">{row.verdict}</p> : null}
      {row.checks.map((check, i) => (
        <p key={i}>{check}</p>
      ))}
      {own.data?.item.resolved ? <Addresses resolved={own.data.item.resolved} /> : null}
      <Cli text={command('health', 'show', keyOf(row))} />
      {row.why ? <p>{row.why}</p> : null}
      <Loaded read={own}>{({item}) => <Act deed={orderDeed([row.pool, row.endpoint], item.admin.state)} />}</Loaded>
    </>
  );
}

function Endpoint({row, open, choose}: {row: Votes; open: boolean; choose: () => void}): JSX.Element {
  return (
    <RowButton opens on={open} choose={choose}>
      <Sym {...standing(row.health, row.effective_admin)} />
      {row.endpoint}
      {row.endpoint.includes(row.region) ? null : <span class="note"> {row.region}</span>}
    </RowButton>
  );
}

const LAST_COLUMNS: Column<Votes>[] = [
  {
    title: 'Agree',
    class: 'n votes',
    cell: (row) =>
      row.of ? (
        <>
          <b>{row.agree}</b>
          <span class="hide-s"> of {row.of}</span>
        </>
      ) : (
        UNKNOWN
      ),
  },
  {title: 'Last 24 h', class: 'hide-s', cell: (row) => <Strip history={row.history} />},
  {title: 'Reason', class: 'why', cell: (row) => <Why row={row} />},
];

const columnOf = ({region, fit}: Vantage): Column<Votes> => ({
  title: region,
  note: fit ? count(fit, 'node') : fit === 0 ? 'no vote' : 'no report',
  class: fit ? 'cell' : 'cell mute',
  cell: (row) => <Seen vote={row.votes.find((vote) => vote.region === region)} />,
});

function VoteTable({matrix, now, pools, at}: {matrix: VoteList; now: Overview; pools: Pool[]; at: At}): JSX.Element {
  const open = useAddress().chosen('endpoint');
  const order = new Map(westToEast(now.regions).map((region, i) => [region.name, i]));
  const byRegion = (a: {region: string}, b: {region: string}): number =>
    (order.get(a.region) ?? order.size) - (order.get(b.region) ?? order.size);
  const poolOrder = [...new Set(matrix.items.map((row) => row.pool))];
  const rows = [...matrix.items].sort((a, b) => poolOrder.indexOf(a.pool) - poolOrder.indexOf(b.pool) || byRegion(a, b));
  const head = (row: Votes, before: Votes | undefined): JSX.Element | null => {
    const pool = pools.find(({name}) => name === row.pool);
    const serve = pool ? ` ${num(pool.endpoints_serving)} of ${num(pool.endpoints_total)} serving` : '';
    return row.pool === before?.pool ? null : (
      <>
        {row.pool}
        <span class="note">{serve}</span>
      </>
    );
  };
  const first = (row: Votes): JSX.Element => (
    <Endpoint row={row} open={keyOf(row) === open} choose={() => go(at({endpoint: keyOf(row) === open ? null : keyOf(row)}))} />
  );
  return (
    <Table
      caption="What each region sees of each endpoint"
      class="matrix health"
      items={rows}
      keyOf={keyOf}
      chosen={open}
      head={head}
      detail={(row) => <Evidence row={row} />}
      columns={[{title: 'Endpoint', cell: first}, ...[...matrix.vantages].sort(byRegion).map(columnOf), ...LAST_COLUMNS]}
    />
  );
}

function PoolTable({pools}: {pools: Pool[]}): JSX.Element {
  return (
    <Table
      caption="Pools"
      class="pools"
      items={pools}
      keyOf={(pool) => pool.name}
      columns={[
        {
          title: 'Pool',
          cell: ({name, health}) => (
            <>
              <Sym state={health} label={health} />
              <a href={address('health', {pool: name})}>{name}</a>
            </>
          ),
        },
        {title: 'Serving', class: 'n', cell: (pool) => `${num(pool.endpoints_serving)} of ${num(pool.endpoints_total)}`},
        {title: 'Unhealthy', class: 'n', cell: (pool) => num(pool.unwell)},
      ]}
    />
  );
}

function leadOf({vantages, items}: VoteList, cluster: boolean): string {
  const who = cluster
    ? `Each column shows the health checks of one probing region${items[0]?.needs ? `; ${items[0].needs} of ${vantages.length} must agree` : ''}.`
    : 'Only this node runs health checks.';
  return `${who} The numbers are response times in milliseconds.`;
}

export function HealthView({now}: {now: Overview}): JSX.Element {
  const {chosen} = useAddress();
  const version = useVersion('health', 'intent');
  const total = now.status.endpoints.total;
  const here = {pool: total > ALL_OPEN_MAX ? chosen('pool') : null, after: chosen('after'), pools: chosen('pools')};
  const only = total > ALL_OPEN_MAX && !here.pool ? 'unwell' : null;
  const path = `/health/votes${query({pool: here.pool, only, after: here.after, limit: PAGE})}`;
  const matrix = useRead<VoteList>(total ? path : null, version, {everyMs: LATENCIES_MS});
  const pools = useRead<Many<Pool>>(total ? `/pools${query({after: here.pools, limit: PAGE})}` : null, version, {keep: true});
  const cut = listed(cutOf(now));
  const at: At = (changes) => address('health', {...here, ...changes});
  if (!total)
    return (
      <Empty
        title="No health checks yet"
        text="Add a pool with endpoints and a monitor to cluster.yaml. This command lists the keys:"
        cli="gtmctl config docs intent"
      />
    );
  return (
    <>
      <h1 class="title">
        <Prose text={headingOf(now, matrix.data?.items ?? []) + (cut ? `; some are unreachable from ${cut}` : '')} />
      </h1>
      <p class="lead">
        {matrix.data?.items.length ? leadOf(matrix.data, Boolean(now.status.cluster)) : ''}
        {only ? ' Only unhealthy endpoints are listed.' : here.pool ? ` This is pool ${here.pool}. ` : ''}
        {here.pool ? <a href={address('health')}>All pools</a> : null}
      </p>
      <Loaded read={matrix}>
        {(data) =>
          data.items.length > 0 && (
            <>
              <VoteTable matrix={data} now={now} pools={pools.data?.items ?? []} at={at} />
              <Pager of="endpoints" first={!here.after} next={data.next} at={(after) => at({after})} />
              <Legend of={LEGEND} />
              <Cli text="gtmctl health votes" />
            </>
          )
        }
      </Loaded>
      {only ? (
        <Section title="Pools" note="Select a pool to see all its endpoints.">
          <Loaded read={pools}>
            {({items, next}) => (
              <>
                <PoolTable pools={items} />
                <Pager of="pools" first={!here.pools} next={next} at={(after) => at({pools: after})} />
              </>
            )}
          </Loaded>
        </Section>
      ) : null}
    </>
  );
}
