// SPDX-License-Identifier: Apache-2.0
//
// If we lose this region, is there room: at once, after 2, after 5 minutes? What does the promise cost?
import type {JSX} from 'preact';
import {useRef} from 'preact/hooks';
import {useRead} from '../live/live.ts';
import {Choice} from '../parts/choice.tsx';
import {go, useAddress} from '../parts/hooks.ts';
import {Advice, FIGURES_MS, ToAdd, useRoomVersion} from '../parts/room.tsx';
import {Loaded} from '../parts/states.tsx';
import {Sym} from '../parts/sym.tsx';
import {Cli, Prose} from '../parts/text.tsx';
import {byRegion} from '../say/places.ts';
import {headingOf, outOf, worstOf} from '../say/room.ts';
import {address, count, is, listed, query} from '../say/words.ts';
import type {Capacity, One, Overview, Service} from '../shapes.ts';
import {Costs, Forecasts} from './capacity_ahead.tsx';
import {SharedFates} from './capacity_fates.tsx';
import {Fleets} from './capacity_fleets.tsx';
import {Losses, OneLoss, Sites} from './capacity_loss.tsx';
import {PromiseCosts} from './capacity_promise.tsx';

/** At first the worst is shown. It stays while it is there: what is being read must not turn into another because loads drift. */
function useFirst(worst: string | undefined, all: string[]): string | undefined {
  const first = useRef(worst);
  if (first.current === undefined || !all.includes(first.current)) first.current = worst;
  return first.current;
}

const pairs = (names: string[]): [string, string][] => names.map((name) => [name, name]);

function OneService({service, all, now}: {service: Service; all: Capacity; now: Overview}): JSX.Element {
  const {chosen} = useAddress();
  const pool = service.pools.find((name) => name === chosen('pool')) ?? service.pool;
  const out = outOf([service]);
  const from = out.length && chosen('from') === 'normal' ? 'normal' : null;
  const regions = [...new Set(byRegion(service.sites, now.regions).map((site) => site.region))].filter(
    (name) => from ?? !out.includes(name),
  );
  const first = useFirst(worstOf(service) ?? regions[0], regions);
  const lose = regions.find((name) => name === chosen('lose')) ?? first;
  const choose = (changes: Record<string, string | null>): void =>
    go(address('capacity', {pool, lose, from, fleet: chosen('fleet'), ...changes}));
  const pools = [...new Set([...all.services, service].flatMap((one) => one.pools))].sort();
  const starts: [string, string][] = [
    ['', `now: ${listed(out)} ${is(out.length)} not serving`],
    ['normal', 'all regions serving'],
  ];
  return (
    <>
      <div class="choices">
        {pools.length > 1 ? (
          <Choice label="Pool" options={pairs(pools)} value={pool} choose={(name) => choose({pool: name, fleet: null})} />
        ) : null}
        {lose ? (
          <Choice label="Simulate the loss of" options={pairs(regions)} value={lose} choose={(name) => choose({lose: name})} />
        ) : null}
        {out.length ? (
          <Choice label="Starting from" options={starts} value={from ?? ''} choose={(day) => choose({from: day})} />
        ) : null}
      </div>
      {all.left_out ? (
        <p class="note foot">
          Not listed: {count(all.left_out, 'more pool')}, none with less headroom. To see one, add <code>?pool=NAME</code> to the
          URL.
        </p>
      ) : null}
      {lose ? <OneLoss asked={{pool, lose, from}} out={out} split={all.survive !== 'none'} now={now} /> : null}
      <Losses
        service={service}
        now={now}
        chosen={from ? null : (lose ?? null)}
        choose={(name) => choose({lose: name, from: null})}
      />
      <Sites service={service} now={now} />
      <Forecasts pool={pool} out={out} now={now} />
      <PromiseCosts pool={pool} />
      <Fleets pools={[pool, ...service.pools]} now={now} chosen={chosen('fleet')} choose={(fleet) => choose({fleet})} />
      <SharedFates now={now} />
      <Costs />
    </>
  );
}

function Chosen({all, version, now}: {all: Capacity; version: string; now: Overview}): JSX.Element {
  const {chosen} = useAddress();
  const first = useFirst(
    all.services[0]?.pool,
    all.services.map((one) => one.pool),
  );
  const pool = chosen('pool') ?? first;
  const listedOne = all.services.find((one) => pool && one.pools.includes(pool));
  const other = useRead<One<Capacity>>(pool && !listedOne ? `/capacity${query({pool})}` : null, version, {everyMs: FIGURES_MS});
  const service = listedOne ?? other.data?.item.services[0];
  if (service) return <OneService service={service} all={all} now={now} />;
  return pool ? (
    <>
      <Loaded read={other}>{({item}) => <p class="lead">{item.text}</p>}</Loaded>
      <p class="more">
        <a href={address('capacity')}>All pools</a>
      </p>
    </>
  ) : (
    <>
      <Fleets pools={[]} now={now} chosen={chosen('fleet')} choose={(fleet) => go(address('capacity', {fleet}))} />
      <SharedFates now={now} />
    </>
  );
}

export function CapacityView({now}: {now: Overview}): JSX.Element {
  const version = useRoomVersion();
  const read = useRead<One<Capacity>>('/capacity', version, {everyMs: FIGURES_MS});
  if (read.error?.status === 409)
    return (
      <>
        <div class="blank">
          <h1>Capacity planning is not set up</h1>
          <ToAdd
            text="To see whether the other regions could take the traffic of a lost region, add this line to cluster.yaml:"
            line="capacity: {survive: any_region}"
          />
          <p>
            With that line, gtm also rebalances the traffic of a lost region by free capacity. This command shows the result and
            changes nothing:
          </p>
          <Cli text="gtmctl capacity --file cluster.yaml" />
        </div>
        <SharedFates now={now} />
      </>
    );
  return (
    <Loaded read={read} whole>
      {({item}) => {
        const heading = headingOf(item, now);
        return (
          <>
            <header class="verdict room-verdict">
              <h1>
                <Sym state={heading.state} />
                <span>
                  <Prose text={`${heading.text}.`} />
                </span>
              </h1>
              <p>
                <Advice text={now.problems.find(({name}) => name === 'UsersHaveNoRoom')?.detail ?? item.text} />
              </p>
              {item.next.map((text) => (
                <p key={text}>
                  Next step: <Advice text={text} />
                </p>
              ))}
            </header>
            <Chosen all={item} version={version} now={now} />
          </>
        );
      }}
    </Loaded>
  );
}
