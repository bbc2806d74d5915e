// SPDX-License-Identifier: Apache-2.0
//
// Where a revision is in force, how far a new one has come, and what a node keeps. Pure.
import type {ClusterNode, KeptWord, Overview, Rollout, RolloutStep} from '../shapes.ts';
import type {Said} from './states.ts';
import {count, listed, span} from './words.ts';

export const KEPT: Partial<Record<KeptWord, Said>> = {
  good: {state: 'ok', text: 'last known good on this node'},
  probation: {state: 'unknown', text: 'unconfirmed on this node'},
  kept: {state: 'config', text: 'kept on this node'},
  suspect: {state: 'down', text: 'quarantined on this node'},
};

export const runs = ({state}: Rollout): boolean => state !== 'passed' && state !== 'taken_back';

/** Of one that runs. */
export function tryOf({rev, state, steps}: Rollout): string {
  const step = steps.find((one) => one.step === state);
  return `revision ${rev} is ${step ? `being tested on ${listed(step.nodes)}` : 'being rolled out'}`;
}

export function onOf(rev: number, nodes: ClusterNode[], rollout?: Rollout): string {
  const behind = nodes.filter((node) => node.intent !== rev);
  const back = behind.length > 0 && behind.every((node) => node.state === 'stepped_back');
  const but = `not on ${listed(behind.map((node) => node.name))}${back ? ', which reverted it' : ''}`;
  const where = !nodes.length
    ? 'the current one'
    : behind.length
      ? `active on ${nodes.length - behind.length} of ${count(nodes.length, 'node')}, ${but}`
      : `active on ${nodes.length === 1 ? 'the only connected node' : `all ${nodes.length} connected nodes`}`;
  return `Revision ${rev} is ${where}${rollout ? `; ${tryOf(rollout)}` : ''}`;
}

export function outcomeOf({state, rev, base_rev: base, proved, why}: Rollout): Said {
  if (state === 'taken_back')
    return {state: 'aborted', text: `The revision was reverted, and revision ${base} stays active: ${why ?? ''}`};
  if (state === 'asking') return {state: 'run', text: `Canary nodes are being chosen. Revision ${base} is active.`};
  if (state !== 'passed')
    return {state: 'run', text: `The canary nodes serve revision ${rev}, and all other nodes serve revision ${base}.`};
  return proved
    ? {state: 'ok', text: 'The rollout passed: no canary node did worse than before.'}
    : {state: 'unknown', text: 'The rollout passed, but only loading was tested: the canary nodes got too few queries.'};
}

/** No single step is green: gtmd says only of the whole rollout whether its canaries had queries. */
export function stepOf({step, found}: RolloutStep, {state, steps, proved, wait_seconds: waitS}: Rollout): Said {
  if (found) return {state: proved ? 'config' : 'unknown', text: found};
  if (step === state) return {state: 'run', text: `monitored for ${span(waitS)}`};
  if (state !== 'taken_back') return {state: 'silent', text: 'next'};
  return steps.find((one) => !one.found)?.step === step
    ? {state: 'aborted', text: 'did not pass'}
    : {state: 'silent', text: 'not started'};
}

/** Beside the view's name in the menu. */
export function markOfRevisions({problems, rollout}: Overview): Said | null {
  if (problems.some(({name}) => name === 'SteppedBack')) return {state: 'down', text: 'reverted'};
  if (rollout) return {state: 'run', text: 'rollout'};
  return problems.some(({name}) => name === 'RevisionTakenBack') ? {state: 'degraded', text: 'reverted'} : null;
}
