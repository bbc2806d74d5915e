// SPDX-License-Identifier: Apache-2.0
//
// The move of a primary: its price beside that of waiting, and the deeds that begin one.
import type {JSX} from 'preact';
import {useMemo} from 'preact/hooks';
import {nowMs} from '../live/live.ts';
import {acceptsLoss, approvalCommand, lossOf, riskOf, timeOf} from '../say/plans.ts';
import {command} from '../say/words.ts';
import type {Plan} from '../shapes.ts';
import {type Deed, Gates} from './act.tsx';
import {Sym} from './sym.tsx';
import {Age, Prose} from './text.tsx';

export function Versus({plan}: {plan: Plan}): JSX.Element {
  const outageS = plan.outage_so_far_seconds;
  const sinceMs = useMemo(() => (outageS == null ? null : nowMs() - outageS * 1000), [outageS]);
  return (
    <>
      <dl class="versus">
        <div>
          <dt>{plan.kind === 'switchover' ? 'Switch over' : 'Fail over'}</dt>
          <dd>
            <b>
              <Prose text={timeOf(plan)} />
            </b>
            <span>{lossOf(plan).text}</span>
          </dd>
        </div>
        {plan.kind === 'switchover' ? null : (
          <div>
            <dt>Wait</dt>
            <dd>
              <b>
                no writes
                {sinceMs === null ? (
                  ''
                ) : (
                  <>
                    {' '}
                    for <Age since={sinceMs} />
                  </>
                )}
              </b>
              <span>
                <Prose text={`no data is lost if ${plan.from ?? 'the primary'} comes back`} />
              </span>
            </dd>
          </div>
        )}
      </dl>
      {plan.unfenced ? (
        <p class="gate-line">
          <Sym state="down" label="risk" />
          <b>{riskOf(plan)}</b>
        </p>
      ) : null}
    </>
  );
}

/** The gates that are open in one line, the others each with its why. */
export function GatesInShort({plan}: {plan: Plan}): JSX.Element {
  const open = plan.gates.filter((gate) => gate.state === 'ok').map((gate) => gate.name);
  return (
    <>
      {open.length ? (
        <p class="gate-line">
          <Sym state="ok" />
          <span>Safety checks passed: {open.join(', ')}</span>
        </p>
      ) : null}
      <Gates gates={plan.gates.filter((gate) => gate.state !== 'ok')} />
    </>
  );
}

/** gtmd changes plan_hash with the epoch, a proof, or a fifth more of loss, and refuses a word that names another. */
const BOUND = {
  method: 'POST' as const,
  show: (seen: Plan) => (
    <>
      <Versus plan={seen} />
      <GatesInShort plan={seen} />
    </>
  ),
  blocked: (seen: Plan) => seen.blocked_by.length > 0,
  terms: (seen: Plan) => JSON.stringify([seen.plan_hash, seen.epoch, seen.to, seen.forecast.lossless, seen.forecast.loses]),
};

export function approvalDeed(id: string, offer: Plan): Deed<Plan> {
  return {
    ...BOUND,
    label: `Fail over ${offer.group}`,
    word: offer.group,
    cli: approvalCommand(id, offer),
    route: '/operations/{operation}/approve',
    path: `/operations/${id}/approve`,
    body: (seen) =>
      seen
        ? {plan: seen.plan_hash, epoch: seen.epoch, accept_loss: acceptsLoss(seen)}
        : {accept_loss: Boolean(offer.accepts_loss)},
    danger: !offer.forecast.lossless,
  };
}

/** Neither is forced, and neither accepts a loss: that takes the command line, or an approval. */
export function moveDeed(group: string, kind: 'failover' | 'switchover', to: string | null): Deed<Plan> {
  return {
    ...BOUND,
    label: `${kind === 'failover' ? 'Fail' : 'Switch'} over ${group}${to ? ` to ${to}` : ''}`,
    word: group,
    cli: command(kind, 'run', group, ...(to ? ['--to', to] : []), '--dry-run'),
    route: `/groups/{group}/${kind}`,
    path: `/groups/${group}/${kind}`,
    body: (seen) => ({to, ...(seen ? {plan: seen.plan_hash, epoch: seen.epoch} : {})}),
  };
}
