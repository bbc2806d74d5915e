// SPDX-License-Identifier: Apache-2.0
//
// Of the view Capacity: the price of each promise, and what real losses have shown of it.
import type {JSX} from 'preact';
import {useState} from 'preact/hooks';
import {useRead} from '../live/live.ts';
import {Advice, Cell, FIGURES_MS, useRoomVersion} from '../parts/room.tsx';
import {Loaded} from '../parts/states.tsx';
import {Sym} from '../parts/sym.tsx';
import {type Column, Table} from '../parts/table.tsx';
import {Cli, Folded, Prose, Section, When} from '../parts/text.tsx';
import {priceOf, replicasOf, shownOf} from '../say/room.ts';
import type {State} from '../say/states.ts';
import {capital, command, query} from '../say/words.ts';
import type {Offer, One, Promises, Receipt} from '../shapes.ts';

const RECEIPTS_FIRST = 5;
const RESULTS: Partial<Record<Receipt['verdict'], string>> = {
  open: 'still measuring',
  kept: 'objective met',
  broken: 'objective missed',
  not_promised: 'no objective',
};
const VERDICTS: Record<Receipt['verdict'], State> = {
  open: 'run',
  kept: 'ok',
  broken: 'down',
  not_promised: 'silent',
  unknown: 'unknown',
};

function Price({offer, most, currency}: {offer: Offer; most: number; currency: string | null}): JSX.Element {
  const more = Math.max(0, offer.more_per_month ?? 0);
  const warm = offer.warm_per_month_up_to;
  return (
    <span>
      {offer.per_month && most ? (
        <span class="filling" aria-hidden="true">
          <i class="of-own" style={{width: `${((offer.per_month - more) / most) * 100}%`}} />
          <i class="of-came" style={{width: `${(more / most) * 100}%`}} />
          {warm ? <i class="of-room" style={{width: `${(warm / most) * 100}%`}} /> : null}
        </span>
      ) : null}
      <span class="filled">
        <b>{priceOf(offer.per_month, warm, currency)}</b>
        {offer.more_per_month !== null && (more || warm) ? `, including ${priceOf(more, warm, null)} for the objective` : ''}
      </span>
    </span>
  );
}

function Shown({offer}: {offer: Offer}): JSX.Element {
  const said = shownOf(offer);
  return (
    <span>
      {said ? (
        <b class="shown">
          <Sym state={said.state} /> {said.text}{' '}
        </b>
      ) : null}
      <Advice text={offer.text} />
      {offer.in_force ? null : (
        <small>
          <code>{offer.config}</code>
          {offer.command ? (
            <>
              , and <code>{offer.command}</code>
            </>
          ) : null}
        </small>
      )}
    </span>
  );
}

function Curve({service: {promises, currency}}: {service: Promises['services'][number]}): JSX.Element {
  const most = Math.max(0, ...promises.map((offer) => (offer.per_month ?? 0) + (offer.warm_per_month_up_to ?? 0)));
  const price: Column<Offer> = {
    title: 'Cost per month',
    class: 'price',
    cell: (offer) => <Price offer={offer} most={most} currency={currency} />,
  };
  return (
    <Table
      caption="The cost of each recovery objective"
      class="matrix groups rooms curve"
      items={promises}
      keyOf={(offer) => offer.promise}
      chosen={promises.find((offer) => offer.in_force)?.promise}
      columns={[
        {title: 'Enough capacity', cell: (offer) => <Cell small={offer.in_force && 'active'}>{offer.title}</Cell>},
        {title: 'Replicas', cell: (offer) => <Cell>{replicasOf(offer)}</Cell>},
        ...(promises.some((offer) => offer.per_month !== null) ? [price] : []),
        {title: 'Evidence', class: 'why', cell: (offer) => <Shown offer={offer} />},
      ]}
    />
  );
}

function Receipts({receipts}: {receipts: Receipt[]}): JSX.Element {
  const [all, setAll] = useState(false);
  return (
    <>
      <h3 class="small-head">Results of past losses</h3>
      {receipts.length ? null : <p class="note">There are none yet. Each loss or evacuation of a region adds a result.</p>}
      <ol class="receipts">
        {(all ? receipts : receipts.slice(0, RECEIPTS_FIRST)).map(({id, kind, region, began, verdict, text}) => (
          <li key={id} class="gate-line">
            <Sym state={VERDICTS[verdict]} />
            <span>
              <b>
                <Prose text={`${capital(`${kind} of ${region}`)}: ${RESULTS[verdict] ?? verdict}`} />
              </b>
              , <When time={began} />. <Prose text={text} />
            </span>
          </li>
        ))}
      </ol>
      {receipts.length > RECEIPTS_FIRST ? (
        <button class="quiet-button" type="button" aria-expanded={all} onClick={() => setAll(!all)}>
          {all ? 'Show fewer' : `Show all ${receipts.length}`}
        </button>
      ) : null}
    </>
  );
}

export function PromiseCosts({pool}: {pool: string}): JSX.Element {
  const read = useRead<One<Promises>>(`/capacity/promise${query({pool})}`, useRoomVersion(), {everyMs: FIGURES_MS});
  const known = read.error ? undefined : read.data?.item;
  if (known && !known.services[0]?.promises.length && !known.receipts.length)
    return (
      <Folded title="Recovery objectives" note="They cannot be compared yet.">
        <p class="lead tight">
          <Advice text={known.services[0]?.text ?? known.text} />
        </p>
      </Folded>
    );
  return (
    <Section title="Recovery objectives" note="How soon there is enough capacity after a region is lost, and what that costs.">
      <Loaded read={read}>
        {({item}) => {
          const [service] = item.services;
          return (
            <>
              <p class="lead tight">
                <Advice text={service?.text ?? item.text} />
              </p>
              {service?.promises.length ? <Curve service={service} /> : null}
              <Receipts receipts={item.receipts} />
            </>
          );
        }}
      </Loaded>
      <Cli text={command('capacity', 'promise', '--pool', pool)} />
    </Section>
  );
}
