// SPDX-License-Identifier: Apache-2.0
//
// Operations and the price of a plan, in the words of gtmctl. Pure.
import type {Operation, Overview, Plan} from '../shapes.ts';
import type {Said, State} from './states.ts';
import {command, nameOf, size, took} from './words.ts';

export const OPERATION_STATES: Record<Operation['state'], State> = {
  RUNNING: 'run',
  PARKED: 'waits',
  DONE: 'ok',
  ABORTED: 'aborted',
};

export function titleOf({kind, subject, to}: Operation): string {
  const name = nameOf(subject);
  const target = to ? ` to ${to}` : '';
  const titles: Record<string, string> = {
    failover: `Failover of ${name}${target}`,
    switchover: `Switchover of ${name}${target}`,
    shift: `Traffic shift away from ${name}`,
    evacuation: `Evacuation of ${name}`,
    failback: `Failback to ${name}`,
    drill: `Drill ${to ?? name}`,
  };
  return titles[kind] ?? `${kind} of ${name}`;
}

export function resultOf({state, step}: Operation): string {
  if (state === 'PARKED') return step === 'approve' ? 'waiting for approval' : `blocked at step ${step}, waiting for an operator`;
  return {RUNNING: `at step ${step}`, DONE: 'done', ABORTED: 'aborted'}[state];
}

const LONG_OUTAGE_S = 60;

/** Green only for an outage that is known to have met its target. */
export function failoverStateOf({
  outage_seconds: outage,
  rto_seconds: target,
  lossless,
}: Pick<NonNullable<Overview['last_failover']>, 'outage_seconds' | 'rto_seconds' | 'lossless'>): State {
  if (!lossless || (outage ?? 0) > (target ?? LONG_OUTAGE_S)) return 'degraded';
  return outage === null ? 'unknown' : target === null ? 'moved' : 'ok';
}

export function timeOf({to, forecast}: Plan): string {
  if (!to) return 'no standby can take over now';
  return forecast.outage_seconds === null
    ? `writes resume on ${to} after an unknown time`
    : `writes resume on ${to} in about ${took(forecast.outage_seconds)}`;
}

/** Unknown is said, never taken for none. */
export function lossOf({to, forecast: {lossless, loses, keeps_all_else, may_use_rpo, loss_seconds, loss_bytes}}: Plan): Said {
  if (!to) return {state: 'unknown', text: 'the data loss is unknown'};
  if (loses && keeps_all_else) {
    const rest = may_use_rpo
      ? 'up to targets.rpo of writes may be lost too'
      : `every ${lossless ? '' : 'other '}acknowledged write is kept`;
    return {state: 'degraded', text: `it loses ${loses}; ${rest}`};
  }
  if (lossless && may_use_rpo)
    return {state: 'degraded', text: 'no write is lost if all needed data can be read; otherwise up to targets.rpo of writes'};
  if (lossless) return {state: 'ok', text: 'every acknowledged write is kept'};
  const how =
    loss_seconds != null
      ? `: at most those of the primary's last ${took(loss_seconds)}`
      : loss_bytes !== null
        ? `: ${size(loss_bytes)} at the primary's last report, and whatever came since`
        : '; how many is unknown';
  return {state: 'down', text: `acknowledged writes may be lost${how}${loses ? `; it also loses ${loses}` : ''}`};
}

export const riskOf = ({unfenced, from}: Plan): string =>
  unfenced ? `This risks split brain, unless you have confirmed that ${from ?? 'the old primary'} is off.` : '';

/** Who says yes to "no loss" has accepted none. */
export const acceptsLoss = (plan: Plan): boolean =>
  Boolean(plan.accepts_loss) && !(plan.forecast.keeps_all_else ?? plan.forecast.lossless);

export const approvalCommand = (id: string, plan: Plan): string =>
  command(
    'operation',
    'approve',
    id,
    ...(plan.plan_hash ? ['--plan', plan.plan_hash] : []),
    ...(plan.accepts_loss ? ['--accept-loss'] : []),
  );

const TICKS_S = [0, 0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30, 60, 120, 300, 1800, 7200, 86400, 604800];

/** An axis of log(1 + seconds), on which steps of milliseconds and waits of minutes can both be read. at(): 0 to 100. */
export function axisOf(seconds: number): {at: (s: number) => number; ticks: number[]} {
  const end = Math.max(seconds * 1.25, 0.02);
  const at = (s: number): number => (Math.log1p(Math.min(Math.max(s, 0), end)) / Math.log1p(end)) * 100;
  const ticks: number[] = [];
  for (const tick of TICKS_S)
    if (tick < end && at(tick) < 94 && (!ticks.length || at(tick) - at(ticks.at(-1) ?? 0) > 19)) ticks.push(tick);
  return {at, ticks};
}
