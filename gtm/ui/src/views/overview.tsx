// SPDX-License-Identifier: Apache-2.0
//
// Are users served? What must I do? What changed? All of it comes with the stream: this view asks only for the alerts of
// its problems, and for its graphs.
import type {ComponentChildren, JSX} from 'preact';
import {useState} from 'preact/hooks';
import {nowMs, useLive} from '../live/live.ts';
import {Act, orderDeed} from '../parts/act.tsx';
import {go, useAddress, useSteady} from '../parts/hooks.ts';
import {hasTrouble, InRegion} from '../parts/hosts.tsx';
import {WorldMap} from '../parts/map.tsx';
import {Empty} from '../parts/states.tsx';
import {Sym} from '../parts/sym.tsx';
import {type Column, RowButton, Table} from '../parts/table.tsx';
import {Age, Cli, Linked, Prose, Section, When} from '../parts/text.tsx';
import {linesOf} from '../say/events.ts';
import {westToEast} from '../say/places.ts';
import {failoverStateOf} from '../say/plans.ts';
import {namesIn} from '../say/prose.ts';
import {measuredText} from '../say/room.ts';
import {standing, type State} from '../say/states.ts';
import {heldOf, verdictOf, whyOf} from '../say/verdict.ts';
import {address, clock, command, count, nines, num, percent, rate, took, UNKNOWN} from '../say/words.ts';
import type {Happening, Overview, Region} from '../shapes.ts';
import {Problems} from './overview_problems.tsx';
import {Trends} from './overview_trends.tsx';

const LINES_FIRST = 10;
const REGIONS_FIRST = 20;

function LastHour({events}: {events: Happening[]}): JSX.Element {
  const [all, setAll] = useState(false);
  const lines = linesOf(events, nowMs() - 3600_000);
  const {rows, box} = useSteady(all ? lines : lines.slice(0, LINES_FIRST), (line) => String(line.id));
  return (
    <Section title="Last hour">
      {rows.length ? null : <p class="note more">Nothing has changed.</p>}
      <ol class="events" ref={box}>
        {rows.map(({key, item: line}) => (
          <li key={key}>
            <time>{clock(line.ms)}</time>
            <Sym state={line.state} />
            <p>
              <Linked href={line.href}>
                <Prose text={line.text} names={namesIn(line.subject)} />
              </Linked>{' '}
              <span class="cause">
                <Prose text={line.why} />
              </span>
            </p>
          </li>
        ))}
      </ol>
      {lines.length > LINES_FIRST ? (
        <button class="quiet-button more" type="button" aria-expanded={all} onClick={() => setAll(!all)}>
          {all ? 'Show fewer' : `Show all ${lines.length}`}
        </button>
      ) : null}
    </Section>
  );
}

function Share({region: {users, users_before: before}, most}: {region: Region; most: number}): JSX.Element {
  if (users === null || before === null) return <span class="note">{UNKNOWN}</span>;
  return (
    <span class="change">
      <span class="bar2" aria-hidden="true" style={{'--was': `${(before / most) * 100}%`, '--now': `${(users / most) * 100}%`}} />
      <span class="whole">
        {percent(users) === percent(before) ? (
          percent(users)
        ) : (
          <>
            <span class="was">{percent(before)} → </span>
            <b>{percent(users)}</b>
          </>
        )}
      </span>
    </span>
  );
}

const loadColumn = (anyMeasured: boolean): Column<Region> => ({
  title: 'Requests, utilisation',
  class: 'n load',
  cell: ({measured, load: {requests_per_s: perS, utilisation}}) => (
    <>
      {!measured && perS !== null ? rate(perS) : anyMeasured ? measuredText(measured) : ''}
      <span class={utilisation !== null && utilisation >= 1 ? 'room full' : 'room'}>
        {utilisation === null ? UNKNOWN : percent(utilisation)}
      </span>
    </>
  ),
});

const hostsColumn = (now: Overview): Column<Region> => ({
  title: now.hosts?.length || now.groups.length ? 'Hosts and databases' : 'Reason',
  class: 'why',
  cell: (region) => (
    <>
      <InRegion now={now} region={region.name} />
      <Prose text={whyOf(region, now)} />
    </>
  ),
});

/** An emergency order is given and ended in a shell, which says which nodes it has reached. */
function RegionOrder({region, now}: {region: Region; now: Overview}): JSX.Element {
  const urgent = now.emergency?.some((one) => one.region === region.name) ?? region.admin.emergency;
  const verb = urgent || region.admin.state !== 'auto' ? 'undrain' : 'drain';
  return (
    <>
      {region.measured?.why ? <p class="note">Its traffic is not fully known, because {region.measured.why}.</p> : null}
      {urgent ? null : <Act deed={orderDeed([region.name], region.admin.state)} />}
      {urgent || now.status.cluster?.mode === 'isolated' ? (
        <>
          <p class="note why-not">
            {urgent ? 'The emergency drain expires by itself. To end it now, run:' : 'Without etcd, run this on any node:'}
          </p>
          <Cli text={command('region', verb, region.name, '--emergency')} />
        </>
      ) : null}
    </>
  );
}

function Regions({now}: {now: Overview}): JSX.Element {
  const chosen = useAddress().chosen('region');
  const [all, setAll] = useState(false);
  const many = now.regions.length > REGIONS_FIRST;
  const regions = westToEast(now.regions).filter(
    (region) =>
      all || !many || region.name === chosen || region.health !== 'up' || whyOf(region, now) || hasTrouble(now, region.name),
  );
  const most = Math.max(0.01, ...now.regions.flatMap((region) => [region.users ?? 0, region.users_before ?? 0]));
  const anyMeasured = now.regions.some(({measured}) => measured);
  const loads = anyMeasured || now.regions.some(({load}) => load.requests_per_s !== null || load.utilisation !== null);
  return (
    <>
      <Table
        caption="Regions: users before and now, load, endpoints, hosts and primaries"
        class="regions"
        items={regions}
        keyOf={(region) => region.name}
        chosen={chosen}
        detail={(region) => <RegionOrder region={region} now={now} />}
        columns={[
          {
            title: 'Region',
            cell: (region) => (
              <RowButton
                opens
                on={region.name === chosen}
                choose={() => go(address('overview', {region: region.name === chosen ? null : region.name}))}
              >
                <Sym
                  {...standing(region.health, heldOf(region, now) ? 'auto' : region.admin.state, !!region.diversion?.impairment)}
                />
                {region.name}
              </RowButton>
            ),
          },
          {title: 'Users', class: 'wide-cell', cell: (region) => <Share region={region} most={most} />},
          ...(loads ? [loadColumn(anyMeasured)] : []),
          {
            title: 'Endpoints',
            class: 'n hide-s',
            cell: (region) => `${num(region.endpoints_serving)} of ${num(region.endpoints_total)}`,
          },
          hostsColumn(now),
        ]}
      />
      {many ? (
        <button class="quiet-button more" type="button" aria-expanded={all} onClick={() => setAll(!all)}>
          {all ? 'Show only affected regions' : `Show all ${now.regions.length} regions`}
        </button>
      ) : null}
      <p class="note foot">
        {usersNote(now)}
        {anyMeasured ? ' Requests are measured in each region.' : ''}
      </p>
    </>
  );
}

function usersNote({users, regions}: Overview): string {
  if (!users || regions.every((region) => region.users === null))
    return 'The shares of users are unknown, because no dynamic name was queried recently.';
  const nodes =
    users.nodes_counted < users.nodes_total ? `, counted on ${users.nodes_counted} of ${users.nodes_total} nodes` : '';
  return `Shares are based on DNS queries (${rate(users.questions_per_s)})${nodes}.`;
}

function Figure(props: {title: string; href: string; state: State; value: string; children: ComponentChildren}): JSX.Element {
  return (
    <div>
      <dt>
        <a href={props.href}>{props.title}</a>
      </dt>
      <dd>
        <Sym state={props.state} />
        {props.value}
      </dd>
      <dd class="note">{props.children}</dd>
    </div>
  );
}

function Figures({now: {last_failover: last, users}}: {now: Overview}): JSX.Element | null {
  const answered = users?.answered.share == null ? null : {...users.answered, share: users.answered.share};
  return last || answered ? (
    <Section title="Service levels">
      <dl class="figures">
        {last ? (
          <Figure
            title="Last failover"
            href={address('operations', {id: last.operation})}
            state={failoverStateOf(last)}
            value={last.outage_seconds === null ? UNKNOWN : took(last.outage_seconds)}
          >
            <Prose text={`until ${last.group} accepted writes again, at`} /> <When time={last.ended} />;{' '}
            {last.rto_seconds === null ? 'no RTO is set, ' : `RTO ${took(last.rto_seconds)}, `}
            {last.lossless ? 'no write lost' : 'writes may have been lost'}
          </Figure>
        ) : null}
        {answered ? (
          <Figure
            title="Queries answered"
            href={address('names')}
            state={answered.share >= 0.999 ? 'ok' : 'degraded'}
            value={nines(answered.share)}
          >
            of {count(answered.questions, 'query', 'queries')}
            {answered.since ? (
              <>
                {' '}
                since <When time={answered.since} />
              </>
            ) : null}
          </Figure>
        ) : null}
      </dl>
    </Section>
  ) : null;
}

export function OverviewView({now}: {now: Overview}): JSX.Element {
  const {events} = useLive().feed;
  const verdict = verdictOf(now);
  // A shift is held by an operator, or says why as a problem; and what a region's operation waits for is a group's.
  const waiting = now.operations.filter((operation) => operation.state === 'PARKED' && operation.kind !== 'shift');
  const decisions = waiting.some((operation) => operation.plan)
    ? waiting.filter((operation) => operation.subject.startsWith('group/'))
    : waiting;
  if (!now.status.zones && !now.status.endpoints.total) {
    const cli = now.status.cluster ? 'gtmctl apply -f cluster.yaml' : 'gtmctl reload';
    return (
      <>
        <Empty
          title="No zone yet"
          text="Describe your regions, pools, policies and zones in cluster.yaml, and then run:"
          cli={cli}
        />
        <Problems now={now} />
      </>
    );
  }
  return (
    <>
      <header class="verdict">
        <h1>
          <Sym state={verdict.state} />
          <span>
            <Prose text={`${verdict.text}.`} />
          </span>
        </h1>
        <p>
          {verdict.since ? (
            <>
              For <Age since={verdict.since} />.{' '}
            </>
          ) : null}
          <Prose text={verdict.also ? `${verdict.more} Also: ${verdict.also}.` : verdict.more} />
        </p>
      </header>
      <div class="two glance">
        <div>
          <Problems now={now} decisions={decisions} />
          <LastHour events={events} />
        </div>
        <div class="map-side">
          {now.regions.some((region) => region.latitude !== null) ? <WorldMap now={now} /> : null}
          {now.regions.length ? <Regions now={now} /> : null}
          <Figures now={now} />
          <Trends />
        </div>
      </div>
    </>
  );
}
