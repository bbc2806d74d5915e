// SPDX-License-Identifier: Apache-2.0
//
// Of the view Capacity: one loss at three moments, every loss in a table, and where each capacity comes from.
import type {JSX} from 'preact';
import {useEffect, useState} from 'preact/hooks';
import {useRead} from '../live/live.ts';
import {Advice, Cell, FIGURES_MS, placeKey, useRoomVersion} from '../parts/room.tsx';
import {Loaded} from '../parts/states.tsx';
import {Sym} from '../parts/sym.tsx';
import {type Column, RowButton, Table} from '../parts/table.tsx';
import {Cli, Prose, Section} from '../parts/text.tsx';
import {byRegion} from '../say/places.ts';
import {amount, answerOf, barOf, distinctOf, FITS, momentsOf, NOT_KNOWN, scaleOf, share, TIERS, unitOf} from '../say/room.ts';
import {capital, command, listed, NB, percents, query, span} from '../say/words.ts';
import type {Loss, One, Overview, Run, Service, Simulation, Site, StageSite, Tier, Unit} from '../shapes.ts';

const PARTS = [
  ['own', 'its own users'],
  ['came', 'from other regions'],
  ['room', 'headroom'],
  ['short', 'over capacity'],
] as const;
const ROOMS: Record<Tier, string> = {hot: 'with running capacity', warm: 'with warm capacity', burst: 'with burst capacity'};
const TARGETS_NAMED = 3;

function Filling({site, unit, most}: {site: StageSite; unit: Unit; most: number}): JSX.Element {
  const bar = barOf(site);
  const say = (n: number | null): string => amount(n, unit);
  if (!site.serves)
    return (
      <span class="note">
        {site.short === null ? NOT_KNOWN : site.short ? `${say(site.short)} still arrive here` : 'no traffic'}
      </span>
    );
  return (
    <span>
      {bar ? (
        <span class="filling" aria-hidden="true">
          {PARTS.map(([part]) =>
            bar[part] ? <i key={part} class={`of-${part}`} style={{width: `${(bar[part] / most) * 100}%`}} /> : null,
          )}
        </span>
      ) : null}
      <span class="filled">
        <span class="whole">own {say(site.own)},</span> <span class="whole">moved in {say(site.came)},</span>{' '}
        {site.short ? <b class="whole bad">short by {say(site.short)}</b> : <b class="whole">headroom {say(site.room)}</b>}
      </span>
    </span>
  );
}

function Moments({run, lose, now}: {run: Run; lose: string; now: Overview}): JSX.Element | null {
  const moments = distinctOf(momentsOf(run));
  const sites = moments[0]?.stage.sites;
  const most = scaleOf(moments);
  const columns = moments.map(({tier, title, stage}): Column<StageSite> => ({
    title,
    note: `${ROOMS[tier]}, ${span(stage.after_seconds)} after the loss`,
    classOf: (row) => (row.serves ? '' : 'mute'),
    cell: (row) => (
      <Filling site={stage.sites.find((site) => placeKey(site) === placeKey(row)) ?? row} unit={run.unit} most={most} />
    ),
  }));
  const name = (site: StageSite): JSX.Element => (
    <Cell small={run.pools.length > 1 && site.pool}>
      <Sym state={site.serves ? 'up' : 'down'} label={site.serves ? 'serves' : undefined} />
      {site.region} {site.serves ? null : <span class="note">{site.region === lose ? 'if lost' : 'not serving'}</span>}
    </Cell>
  );
  return sites ? (
    <>
      <Table
        caption="Load and headroom of each region after the loss"
        class="matrix groups rooms moments"
        items={byRegion(sites, now.regions)}
        keyOf={placeKey}
        columns={[{title: 'Region', cell: name}, ...columns]}
      />
      <p class="legend">
        {PARTS.map(([part, text]) => (
          <span key={part}>
            <i class={`swatch of-${part}`} />
            {text}
          </span>
        ))}
        <span>
          Figures are {unitOf(run.unit)}. Users move within the TTL of {span(run.ttl_seconds)}.
        </span>
      </p>
    </>
  ) : null;
}

interface Question {
  pool: string;
  lose: string;
  from: 'normal' | null;
}

export function OneLoss({asked, out, split, now}: {asked: Question; out: string[]; split: boolean; now: Overview}): JSX.Element {
  const path = `/capacity/simulate${query({...asked})}`;
  const read = useRead<One<Simulation>>(path, useRoomVersion(), {everyMs: FIGURES_MS});
  const run = read.data?.item.services[0];
  const answer = run && answerOf(run, [...new Set([...(asked.from ? [] : out), asked.lose])], split);
  // Told for another choice or verdict, and not for figures, which change all the time.
  const [told, setTold] = useState('');
  useEffect(() => setTold(answer ? `${answer.text}.` : ''), [path, answer?.state]);
  return (
    <div class="one-loss">
      <p class="sr" role="status" id="answered">
        {told}
      </p>
      <Loaded read={read}>
        {({item}) => (
          <>
            {answer ? (
              <h2>
                <Sym state={answer.state} />
                <span>
                  <Prose text={`${answer.text}.`} />
                </span>
              </h2>
            ) : null}
            <p class="lead tight">
              <Advice text={run?.text ?? item.text} />
            </p>
            {run ? <Moments run={run} lose={asked.lose} now={now} /> : null}
          </>
        )}
      </Loaded>
      <Cli
        text={command(
          'capacity',
          'simulate',
          '--lose',
          asked.lose,
          '--pool',
          asked.pool,
          ...(asked.from ? ['--from', 'normal'] : []),
        )}
      />
    </div>
  );
}

function targetsOf({to, to_left_out: leftOut}: Loss): string {
  const taking = to.filter((target) => target.share !== 0).sort((a, b) => (b.share ?? 0) - (a.share ?? 0));
  const parts = percents(taking.map((target) => target.share ?? 0));
  const names = taking.map(({region, share: part}, i) => (part === null ? region : `${region}${NB}${parts[i] ?? ''}`));
  return listed(names, TARGETS_NAMED, names.length + leftOut) || 'nowhere';
}

const TO_DO: Column<Loss> = {
  title: 'Next step',
  class: 'why',
  classOf: (loss) => (loss.fit === 'fits' ? 'nobody' : ''),
  cell: (loss) => <Cell>{loss.fit === 'fits' ? '' : (loss.way_out ?? loss.text)}</Cell>,
};

export function Losses(props: {
  service: Service;
  now: Overview;
  chosen: string | null;
  choose: (region: string) => void;
}): JSX.Element {
  const {service, now, chosen, choose} = props;
  const tiers = TIERS.filter((tier, i) =>
    service.losses.some(({rooms}) => JSON.stringify(rooms[tier]) !== JSON.stringify(rooms[TIERS[i - 1] ?? tier]) || !i),
  );
  const rooms = tiers.map((tier): Column<Loss> => ({
    title: capital(ROOMS[tier]),
    classOf: (loss) => (loss.rooms[tier].fit === 'short' ? 'over-limit' : ''),
    cell: ({rooms: {[tier]: room}}) => (
      <Cell small={room.fit === 'short' && `short by ${amount(room.missing, service.unit)}`}>
        {room.utilisation === null && room.fit !== 'unknown' ? room.fit : share(room.utilisation)}
      </Cell>
    ),
  }));
  return (
    <Section
      title="Loss of each region"
      note="The highest utilisation among the other regions. Burst capacity does not count as headroom."
    >
      {service.losses.length ? (
        <Table
          caption="The loss of each region"
          class="matrix groups rooms losses"
          items={byRegion(service.losses, now.regions)}
          keyOf={(loss) => loss.region}
          chosen={chosen}
          columns={[
            {
              title: 'If lost',
              cell: ({region, fit}) => (
                <RowButton on={region === chosen} choose={() => choose(region)}>
                  <Sym state={FITS[fit]} />
                  {region} <span class="note">{fit === 'short' ? 'does not fit' : fit}</span>
                </RowButton>
              ),
            },
            ...rooms,
            {title: 'Users go to', class: 'why', cell: (loss) => <Cell>{targetsOf(loss)}</Cell>},
            ...(service.losses.every((loss) => loss.fit === 'fits') ? [] : [TO_DO]),
          ]}
        />
      ) : (
        <p class="note more">No region of pool {service.pool} is serving users.</p>
      )}
      <Cli text={command('capacity', '--pool', service.pool)} />
    </Section>
  );
}

export function Sites({service: {sites, pools, unit}, now}: {service: Service; now: Overview}): JSX.Element {
  const more = (['warm', 'burst'] as const)
    .filter((tier) => sites.some(({capacity}) => capacity[tier] !== capacity[tier === 'warm' ? 'hot' : 'warm']))
    .map((tier): Column<Site> => ({
      title: capital(ROOMS[tier]),
      cell: (site) => <Cell>{amount(site.capacity[tier], unit)}</Cell>,
    }));
  return (
    <Section title="Load and capacity now" note={`Figures are ${unitOf(unit)}.`}>
      <Table
        caption="Load and capacity of each region"
        class="matrix groups rooms sites"
        items={byRegion(sites, now.regions)}
        keyOf={placeKey}
        columns={[
          {
            title: 'Region',
            cell: (site) => (
              <Cell small={[pools.length > 1 && site.pool, !site.serves && 'not serving'].filter(Boolean).join(', ')}>
                {site.region}
              </Cell>
            ),
          },
          {
            title: 'Own demand',
            cell: ({demand, demand_is: how}) => (
              <Cell small={how !== 'measured' && how !== 'none' && how}>{amount(demand, unit)}</Cell>
            ),
          },
          {title: 'Load', cell: (site) => <Cell>{amount(site.load, unit)}</Cell>},
          {title: 'Capacity', cell: (site) => <Cell>{amount(site.capacity.hot, unit)}</Cell>},
          {
            title: 'Utilisation',
            classOf: (site) => ((site.utilisation ?? 0) > 1 ? 'over-limit' : ''),
            cell: (site) => <Cell>{site.serves ? share(site.utilisation) : 'not serving'}</Cell>,
          },
          ...more,
          {
            title: 'Source of the capacity',
            class: 'why',
            cell: ({text, next, fleet}) => (
              <Cell small={fleet?.ceiling_too_low && fleet.text}>
                <Advice text={[text, next].filter(Boolean).join('; ')} />
              </Cell>
            ),
          },
        ]}
      />
    </Section>
  );
}
