// SPDX-License-Identifier: Apache-2.0
//
// The answer of explain in one sentence, made of its route and never of its steps' words. Pure.
import type {Explanation, Region} from '../shapes.ts';
import {diversionText, drillOf, type Said} from './states.ts';
import {listed, percent, when} from './words.ts';
import {signersOf} from './zones.ts';

export const placeOf = ({client}: Explanation): string => client.country_name ?? client.country ?? 'an unknown place';

/** The name server knows only that users are shifted away, not who has ordered it. */
export function withDrills(x: Explanation, regions: Region[]): Explanation {
  const drilled = regions.filter(({admin}) => drillOf(admin.state)).map(({name}) => name);
  return {
    ...x,
    route: x.route.map((stop) => (stop.why === 'shifted' && drilled.includes(stop.region) ? {...stop, why: 'in a drill'} : stop)),
  };
}

/** To the name server, what a local verdict takes out is down. */
export function withReach(x: Explanation): Explanation {
  const cut = x.verdict?.counted === 'local' ? x.verdict.out_of_reach.map(({region}) => region) : [];
  return {
    ...x,
    route: x.route.map((stop) => (stop.why === 'down' && cut.includes(stop.region) ? {...stop, why: 'unreachable'} : stop)),
  };
}

/** Whose verdict counted, the diversions and emergency drains on the client's way, and who has signed. */
export function remarksOf({verdict, emergency = [], diversions = [], route, dnssec}: Explanation, nowMs: number): Said[] {
  const cut = listed([...new Set(verdict?.out_of_reach.map(({pool, endpoint}) => `${pool}/${endpoint}`))]);
  const home = verdict?.home ?? 'its region';
  const whose: Said = !cut
    ? {state: 'config', text: 'The agreed health status was used.'}
    : verdict?.counted === 'local'
      ? {state: 'moved', text: `The local health status of ${home} was used, because that region cannot reach ${cut}.`}
      : {
          state: 'degraded',
          text: `The agreed health status was used although ${home} cannot reach ${cut}, because no other endpoint would be left.`,
        };
  const drains = emergency
    .filter(({region}) => route.some((stop) => stop.region === region))
    .map(({region, owner, until, state, why}): Said =>
      state === 'held'
        ? {state: 'held', text: `The emergency drain of ${region} is suspended: ${why ?? 'no other region would be left'}.`}
        : {state: 'drain', text: `${region} is under an emergency drain by ${owner}, until ${when(Date.parse(until), nowMs)}.`},
    );
  const diverted = diversions.map((one): Said => ({state: one.impairment ? 'degraded' : 'moved', text: diversionText(one)}));
  return [...diverted, ...(verdict ? [whose] : []), ...drains, ...(dnssec ? signersOf(dnssec, nowMs) : [])];
}

const LAST_RESORTS: Record<string, string> = {
  fail_open: 'gets addresses that are down, because none is up',
  last_good: 'gets the last good answer, because nothing is up',
};

const SKIPPED: Record<string, string> = {
  ordered: 'is marked down by an override',
  standby: 'is a standby',
  empty: 'has no address of this type',
  held: 'has only just recovered',
};

/** lost: the name is that of a writer whose group takes no writes. It keeps its address until there is another primary. */
export function headOf(x: Explanation, lost: boolean): Said {
  const who = `A client in ${placeOf(x)}`;
  const name = x.name.replace(/\.$/, '');
  const last = LAST_RESORTS[x.mode ?? ''];
  const chosen = x.route.filter((stop) => stop.state === 'chosen');
  const skipped = x.route.filter((stop) => stop.state === 'skipped');
  if (x.answer.rcode === 'NXDOMAIN') return {state: 'blocked', text: `There is no name ${name}.`};
  if (x.answer.rcode === 'REFUSED') return {state: 'blocked', text: `${name} is not in a zone that gtm serves.`};
  if (x.answer.rcode !== 'NOERROR') return {state: 'down', text: `${who} gets no address for ${name}.`};
  if (!x.answer.records.length) return {state: 'blocked', text: `${name} has no answer of type ${x.type}.`};
  if (lost) return {state: 'down', text: `${who} gets the address of a primary that accepts no writes.`};
  if (last) return {state: 'down', text: `${who} ${last}.`};
  if (x.dnssec?.missing.length) return {state: 'down', text: `${who} gets an answer that lacks a signature.`};
  if (!chosen.length) return {state: 'ok', text: `${who} gets ${listed(x.answer.records.map((record) => record.data))}.`};
  const to = listed(
    chosen.map(({region, share}) => (chosen.length > 1 && share !== null ? `${region} (${percent(share)})` : region)),
    4,
  );
  if (x.verdict?.counted === 'global' && x.verdict.out_of_reach.some((cut) => chosen.some(({region}) => region === cut.region)))
    return {state: 'degraded', text: `${who} goes to ${to}, but may not be able to connect.`};
  const because = listed(skipped.map(({region, why}) => `${region} ${SKIPPED[why ?? ''] ?? `is ${why ?? 'left out'}`}`));
  const nearest = chosen.length === 1 && x.route.length > 1 && x.route[0] === chosen[0] && chosen[0]?.km != null;
  return {state: 'ok', text: `${who} goes to ${to}${because ? `, because ${because}` : nearest ? ', the nearest region' : ''}.`};
}
