// SPDX-License-Identifier: Apache-2.0
//
// Is there room? The loss table and a simulation as sentences, and the three moments that are drawn of it. Pure.
import type {
  Capacity,
  Days,
  Fit,
  Loss,
  Measured,
  Offer,
  Overview,
  Run,
  Service,
  Stage,
  StageSite,
  Tier,
  Unit,
} from '../shapes.ts';
import {byRegion} from './places.ts';
import type {Said, State} from './states.ts';
import {count, is, listed, NB, num, percent, rate, span} from './words.ts';

export const NOT_KNOWN = 'unknown';
export const FITS: Record<Fit, State> = {fits: 'ok', short: 'down', unknown: 'unknown'};
export const TIERS: Tier[] = ['hot', 'warm', 'burst'];

const ON_TIME_S = 120; // stages come by the minute, so a tier's figures may be so much younger than the tier
const ROUNDING = 0.001; // of the demand: gtmd's shares are whole thousandths
const ROOM_DRAWN = 1.5; // times the greatest load
const ROOM_PROBLEM =
  /^(UsersHaveNoRoom|RegionLossNotCovered|LoadUnknown|Capacity|Fleet|Forecast|Budget|Cost|Mix|Prices|SharedFate|FateUnknown)/;

export const isAboutRoom = (problem: string): boolean => ROOM_PROBLEM.test(problem);

/** Beside the view's name in the menu. */
export function markOfRoom({problems}: Pick<Overview, 'problems'>): Said | null {
  const names = problems.filter(({name, severity}) => isAboutRoom(name) && severity !== 'note').map(({name}) => name);
  if (names.includes('UsersHaveNoRoom')) return {state: 'down', text: 'full'};
  if (names.includes('RegionLossNotCovered')) return {state: 'degraded', text: 'low headroom'};
  return names.length ? {state: 'degraded', text: count(names.length, 'problem')} : null;
}

/** The requests that a region serves. A part of them that is 0 says nothing about the whole. */
export function measuredText(measured: Measured | null): string {
  if (!measured) return NOT_KNOWN;
  const {requests_per_s: whole, at_least: part, in_progress: open} = measured;
  if (part > 0) return `${whole === null ? 'at least ' : ''}${rate(Math.max(part, 0.01))}`;
  return `${whole === null ? NOT_KNOWN : rate(0)}${open > 0 ? `, ${num(open)} in progress` : ''}`;
}

export function amount(n: number | null | undefined, unit: Unit): string {
  return n == null ? NOT_KNOWN : unit === 'requests_per_s' ? rate(n) : String(Number(n.toFixed(2)));
}

export const unitOf = (unit: Unit): string => (unit === 'requests_per_s' ? 'requests per second' : `full ${unit}`);
export const whole = (n: number | null | undefined): string => (n == null ? NOT_KNOWN : num(n));
export const share = (ratio: number | null): string => (ratio === null ? NOT_KNOWN : percent(ratio));

export function money(n: number | null, currency: string | null): string {
  return n === null ? NOT_KNOWN : `${Math.abs(n) < 10 && n !== 0 ? n.toFixed(2) : num(n)}${currency ? NB + currency : ''}`;
}

export function daysOf(until: Days | null): string {
  if (until?.beyond) return 'over a year';
  return until?.days == null ? NOT_KNOWN : until.days ? count(until.days, 'day') : 'already';
}

/** The regions in which nothing of them serves. */
export function outOf(services: Service[]): string[] {
  const sites = services.flatMap((service) => service.sites);
  const serving = new Set(sites.filter((site) => site.serves).map((site) => site.region));
  return [...new Set(sites.map((site) => site.region))].filter((region) => !serving.has(region));
}

/** The region whose loss would hurt most. */
export function worstOf({losses}: Service): string | undefined {
  const rank = ({fit}: Loss): number => ['short', 'unknown', 'fits'].indexOf(fit);
  const level = ({rooms}: Loss): number => rooms.hot.utilisation ?? 0;
  return [...losses].sort((a, b) => rank(a) - rank(b) || level(b) - level(a))[0]?.region;
}

/** The heading. Regions are named only if all pools are at hand. */
export function headingOf(
  {fit, losses, services, left_out: leftOut, survive}: Capacity,
  now: Pick<Overview, 'problems' | 'regions'>,
): Said {
  const rows = byRegion(
    services.flatMap((service) => service.losses),
    now.regions,
  );
  const named = [...new Set(rows.filter((loss) => loss.fit === fit).map((loss) => loss.region))];
  const out = leftOut ? [] : outOf(services);
  const before = out.length ? `${listed(out)} ${is(out.length)} not serving; ` : '';
  const say = (state: State, text: string): Said => ({
    state,
    text: before ? before + text : text.replace(/^./, (first) => first.toUpperCase()),
  });
  const further = out.length ? 'further ' : '';
  if (now.problems.some(({name}) => name === 'UsersHaveNoRoom'))
    return say('down', 'there is not enough capacity for all users now');
  if (fit === 'short') {
    const which =
      leftOut || !named.length
        ? count(losses.short, 'region loss', 'region losses')
        : `the loss of ${listed(named).replace(/ and (?!\d+ more)/, ' or ')}`;
    return say('degraded', `there is not enough headroom for ${which}`);
  }
  if (fit !== 'fits') return say('unknown', `it is unknown whether there is headroom for a ${further}region loss`);
  if (survive === 'none')
    return say('degraded', `there is headroom for a ${further}region loss, but traffic is not rebalanced by capacity`);
  const soon = leftOut
    ? ''
    : rows.every((loss) => loss.rooms.hot.fit === 'fits')
      ? ', at once'
      : ', once warm capacity has started';
  return say('ok', `there is headroom for the loss of any ${further || 'one '}region${soon}`);
}

export interface Moment {
  tier: Tier;
  title: string; // "After 2 min"
  stage: Stage;
}

/** For each tier, the first stage at which users have followed its answers; under a long TTL the last that it has. */
export function momentsOf({stages, ttl_seconds: ttlS}: Run): Moment[] {
  const detectedS = stages.find(({stage}) => stage === 'detected')?.after_seconds ?? 0;
  return TIERS.flatMap((tier) => {
    const its = stages.filter(({room, after_seconds: s}) => room === tier && s >= detectedS);
    const fromS = its[0]?.after_seconds ?? 0;
    const stage = its.find(({after_seconds: s}) => s >= fromS + ttlS - 0.01) ?? its.at(-1);
    if (!stage) return [];
    const s = stage.after_seconds - fromS > ON_TIME_S ? stage.after_seconds : fromS - detectedS;
    return [{tier, title: s < 0.5 ? 'At once' : `After ${span(s)}`, stage}];
  });
}

/** The same without those that look like the one before, as all do where nothing scales. */
export const distinctOf = (moments: Moment[]): Moment[] =>
  moments.filter(({stage}, i) => JSON.stringify(stage.sites) !== JSON.stringify(moments[i - 1]?.stage.sites));

const loadOf = ({own, came}: StageSite): number => (own ?? 0) + (came ?? 0);

/** The share of the demand that has no room. Those whose cached answer still leads to the lost region lack no room. */
export function lackOf({sites, unreached, overload, turned_away: turnedAway}: Stage): number {
  const away = turnedAway ?? 0;
  const stayers = sites.reduce((sum, site) => sum + (site.serves ? 0 : (site.short ?? 0)), 0);
  const homeless = Math.max(0, (unreached ?? 0) - stayers);
  const demand = sites.reduce((sum, site) => sum + loadOf(site), homeless + away);
  const lack = demand > 0 ? ((overload ?? 0) + away + homeless) / demand : 0;
  return lack < ROUNDING ? 0 : lack;
}

/** The verdict is gtmd's; the moments only say when, and for how many. split: gtmd does split users by room. */
export function answerOf(run: Run, lost: string[], split: boolean): Said {
  const moments = momentsOf(run);
  const [first] = moments;
  const last = moments.at(-1);
  const without = `Without ${listed(lost)}`;
  if (run.fit === 'unknown' || !first || !last)
    return {state: 'unknown', text: `${without}, it is unknown whether the capacity is enough`};
  const lacks = (moment: Moment): number => lackOf(moment.stage);
  const when = (moment: Moment): string => moment.title.toLowerCase();
  const worst = moments.find(lacks);
  const relief = worst && moments.slice(moments.indexOf(worst)).find((moment) => !lacks(moment));
  if (!worst) {
    if (run.fit === 'short') return {state: 'down', text: `${without}, the other regions do not have enough guaranteed capacity`};
    if (!split) return {state: 'degraded', text: `${without}, the load would fit if traffic were rebalanced by capacity`};
    const moved = run.stages.find(({stage}) => stage === 'followed')?.room === 'hot';
    return {state: 'ok', text: `${without}, the load fits ${moved ? 'at once' : 'by the time its users arrive'}`};
  }
  const lack = `${without}, ${percent(lacks(worst))} of the load does not fit ${worst === first ? 'at first' : when(worst)}`;
  const then = relief
    ? `; it fits ${when(relief)}${relief.tier === 'burst' ? ', if burst capacity is available' : ''}`
    : worst === last
      ? ''
      : `; ${percent(lacks(last))} still does not fit ${when(last)}`;
  return {state: run.fit === 'short' ? 'down' : 'degraded', text: lack + then};
}

export interface Bar {
  own: number;
  came: number;
  room: number;
  short: number;
}

/** Lengths that add up to the greater of load and capacity; null where one is unknown, so that none is drawn as zero. */
export function barOf({own, came, room, short}: StageSite): Bar | null {
  if (own === null || came === null || room === null || short === null) return null;
  const carried = Math.max(0, own + came - short);
  return {own: Math.min(own, carried), came: Math.max(0, carried - own), room, short};
}

/** The length that fills a column. Room up to a far ceiling is cut off, or it would leave nothing to see of the loads. */
export function scaleOf(moments: Moment[]): number {
  const bars = moments.flatMap(({stage}) => stage.sites.flatMap((site) => (site.serves ? (barOf(site) ?? []) : [])));
  const load = Math.max(0, ...bars.map((bar) => bar.own + bar.came + bar.short));
  const all = Math.max(0, ...bars.map((bar) => bar.own + bar.came + bar.short + bar.room));
  return Math.min(all, load * ROOM_DRAWN) || all || 1;
}

export function replicasOf(offer: Pick<Offer, Tier>): string {
  const later = (['warm', 'burst'] as const).filter((tier) => offer[tier]).map((tier) => `${num(offer[tier])} ${tier}`);
  return [`${num(offer.hot)} running`, ...later].join(', ');
}

/** Warm room has no price of its own, so with it there is a range. */
export function priceOf(least: number | null, warmUpTo: number | null, currency: string | null): string {
  return least !== null && warmUpTo ? `${money(least, null)} to ${money(least + warmUpTo, currency)}` : money(least, currency);
}

/** Only what was measured is green, and a chance never. */
export function shownOf({forbidden, fit, shown, chance}: Pick<Offer, 'forbidden' | 'fit' | 'shown' | 'chance'>): Said | null {
  if (forbidden !== null) return {state: 'blocked', text: 'forbidden'};
  if (fit === 'short') return {state: 'blocked', text: 'impossible'};
  if (!shown) return null;
  const words = {
    kept: 'demonstrated',
    never: 'not demonstrated',
    too_slow: 'too slow',
    failing: 'provider requests fail',
    broken: 'missed',
  };
  const state = shown === 'never' ? 'unknown' : shown === 'kept' ? (chance ? 'unknown' : 'ok') : 'degraded';
  return {state, text: `${chance ? 'not guaranteed, ' : ''}${words[shown]}`};
}
