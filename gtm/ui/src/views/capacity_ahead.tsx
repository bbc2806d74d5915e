// SPDX-License-Identifier: Apache-2.0
//
// Of the view Capacity: the demand that is to come, and what the room costs.
import type {JSX} from 'preact';
import {useRead} from '../live/live.ts';
import {Advice, Cell, FIGURES_MS, placeKey, ToAdd, useRoomVersion} from '../parts/room.tsx';
import {Loaded} from '../parts/states.tsx';
import {Sym} from '../parts/sym.tsx';
import {type Column, Table} from '../parts/table.tsx';
import {Cli, Folded, Prose, Section} from '../parts/text.tsx';
import {byRegion} from '../say/places.ts';
import {amount, daysOf, money} from '../say/room.ts';
import type {State} from '../say/states.ts';
import {command, query} from '../say/words.ts';
import type {Cost, Forecast, Many, Overview} from '../shapes.ts';

const WORDS: Record<Forecast['word'], State> = {stable: 'ok', prepare: 'degraded', urgent: 'down', unknown: 'unknown'};

const ahead = (minutes: number): Column<Forecast> => ({
  title: `In ${minutes} min`,
  cell: (one) => {
    const {expected, bound} = one.ahead.find((step) => step.minutes === minutes) ?? {};
    return <Cell small={expected != null && `at most ${amount(bound, one.unit)}`}>{amount(expected, one.unit)}</Cell>;
  },
});

const columnsOf = (out: string[]): Column<Forecast>[] => [
  {title: 'Region', cell: (one) => one.region},
  {
    title: 'Outlook',
    cell: ({word, region}) => (
      <span class="whole">
        <Sym state={out.includes(region) ? 'silent' : WORDS[word]} /> {out.includes(region) ? 'not serving' : word}
      </span>
    ),
  },
  {title: 'Now', cell: (one) => <Cell>{amount(one.demand, one.unit)}</Cell>},
  ahead(5),
  ahead(30),
  {title: 'Full in', cell: ({ceiling}) => <Cell small={ceiling?.is}>{daysOf(ceiling)}</Cell>},
  {
    title: 'Headroom runs out in',
    cell: ({survive}) => <Cell small={survive?.lost && `without ${survive.lost}`}>{daysOf(survive)}</Cell>,
  },
  {title: 'Details', class: 'why', cell: (one) => <Cell>{one.text.replace(`${one.word}: `, '')}</Cell>},
];

export function Forecasts({pool, out, now}: {pool: string; out: string[]; now: Overview}): JSX.Element {
  const read = useRead<Many<Forecast>>(`/capacity/forecast${query({pool})}`, useRoomVersion(), {everyMs: FIGURES_MS});
  if (read.data?.items.length === 0 && !read.error)
    return (
      <Folded title="Demand forecast" note="No demand has been recorded yet.">
        <p class="note more">A forecast needs endpoints that report their load.</p>
      </Folded>
    );
  return (
    <Section
      title={`Demand forecast for ${pool}`}
      names={[pool]}
      note="“At most” holds 95 % of the time. Growth is known after two weeks."
    >
      <Loaded read={read}>
        {({items}) => (
          <Table
            caption="Forecast of each region"
            class="matrix groups rooms forecasts"
            items={byRegion(items, now.regions)}
            keyOf={placeKey}
            columns={columnsOf(out)}
          />
        )}
      </Loaded>
      <Cli text={command('capacity', 'forecast', '--pool', pool)} />
    </Section>
  );
}

const COSTS: Column<Cost>[] = [
  {title: 'Scaling target', cell: (one) => <Prose text={one.fleet} />},
  {title: 'Running', cell: (one) => <Cell>{money(one.actual_per_month, one.currency)}</Cell>},
  {title: 'Planned', cell: (one) => <Cell>{money(one.plan_per_month, one.currency)}</Cell>},
  {title: 'Cheapest', cell: (one) => <Cell>{money(one.cheapest_per_month, one.currency)}</Cell>},
  {
    title: 'Why it is unknown',
    class: 'why',
    classOf: (one) => (one.unknown ? '' : 'nobody'),
    cell: (one) => (
      <Cell>
        <Advice text={one.unknown ?? ''} />
      </Cell>
    ),
  },
];

export function Costs(): JSX.Element {
  const read = useRead<Many<Cost>>('/costs', useRoomVersion(), {everyMs: FIGURES_MS});
  if (read.data && !read.error && !read.data.items.some((one) => one.currency))
    return (
      <Folded title="Costs" note="No prices are set.">
        <ToAdd text="To see costs, give a scaling target the hourly price of one replica:" line="prices: {replica: 0.05}" />
      </Folded>
    );
  return (
    <Section title="Costs" note="For a month of 730 hours.">
      <Loaded read={read}>
        {({items}) => (
          <Table
            caption="Costs of each scaling target"
            class="matrix groups rooms costs"
            items={items}
            keyOf={(one) => one.fleet}
            columns={items.some((one) => one.unknown) ? COSTS : COSTS.slice(0, -1)}
          />
        )}
      </Loaded>
    </Section>
  );
}
