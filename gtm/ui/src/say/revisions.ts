// SPDX-License-Identifier: Apache-2.0
//
// Where a revision is in force, how far a new one has come, and what a node keeps. Pure.
import type {Node, Overview} from '../shapes';
import type {KeptWord, Rollout, RolloutStep} from '../shapes_small';
import type {Said} from './states';
import {count, listed, span} from './words';

export const KEPT: Partial<Record<KeptWord, Said>> = {
  good: {state: 'ok', text: 'good on this node'},
  probation: {state: 'unknown', text: 'on probation on this node'},
  kept: {state: 'config', text: 'kept on this node'},
  suspect: {state: 'down', text: 'a suspect on this node'},
};

export const runs = ({state}: Rollout): boolean => state !== 'passed' && state !== 'taken_back';

/** Of one that runs. */
export function tryOf({rev, state, steps}: Rollout): string {
  const step = steps.find((one) => one.step === state);
  return `revision ${rev} is ${step ? `tried on ${listed(step.nodes)}` : 'on its way'}`;
}

export function onOf(rev: number, nodes: Node[], rollout?: Rollout): string {
  const behind = nodes.filter((node) => node.intent !== rev);
  const back = behind.length > 0 && behind.every((node) => node.state === 'stepped_back');
  const but = `not on ${listed(behind.map((node) => node.name))}${back ? ', which stepped back' : ''}`;
  const where = !nodes.length
    ? 'wanted'
    : behind.length
      ? `in force on ${nodes.length - behind.length} of ${count(nodes.length, 'node')}, ${but}`
      : `in force on ${nodes.length === 1 ? 'the one node' : `all ${nodes.length} nodes`} that etcd hears`;
  return `Revision ${rev} is ${where}${rollout ? `; ${tryOf(rollout)}` : ''}`;
}

export function outcomeOf({state, rev, base_rev: base, proved, why}: Rollout): Said {
  if (state === 'taken_back') return {state: 'aborted', text: `It was taken back, and ${base} stays in force: ${why ?? ''}`};
  if (state === 'asking') return {state: 'run', text: `Canaries are being chosen; ${base} is in force.`};
  if (state !== 'passed') return {state: 'run', text: `Its canaries answer from ${rev}, all other nodes from ${base}.`};
  return proved
    ? {state: 'ok', text: 'It has passed: no canary fared worse.'}
    : {state: 'unknown', text: 'It has passed, but proved nothing: no canary had users.'};
}

/** A step that has passed is green only if its canaries had users, which only its words tell. */
export function stepOf({step, found}: RolloutStep, {state, steps, wait_seconds: waitS}: Rollout): Said {
  if (found) return {state: found.includes('proved nothing') ? 'unknown' : 'ok', text: found};
  if (step === state) return {state: 'run', text: `watched for ${span(waitS)}`};
  if (state !== 'taken_back') return {state: 'silent', text: 'next'};
  return steps.find((one) => !one.found)?.step === step
    ? {state: 'aborted', text: 'did not pass'}
    : {state: 'silent', text: 'not begun'};
}

/** Beside the view's name in the menu. */
export function markOfRevisions({problems, rollout}: Overview): Said | null {
  if (problems.some(({name}) => name === 'SteppedBack')) return {state: 'down', text: 'stepped back'};
  if (rollout) return {state: 'run', text: 'roll-out'};
  return problems.some(({name}) => name === 'RevisionTakenBack') ? {state: 'degraded', text: 'taken back'} : null;
}
