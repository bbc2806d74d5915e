// SPDX-License-Identifier: Apache-2.0
//
// Whether a zone is signed, what its keys wait for, and what a person does next. Pure.
import type {Key, Keys, KeysBrief, KeysNode, Overview, Problem, Signed, Zone} from '../shapes.ts';
import type {Said, State} from './states.ts';
import {capital, command, listed, num, sentence, span, when, withNodes} from './words.ts';

/** Either may lack: keys can come before their zone. */
export interface Held {
  name: string;
  zone?: Zone | undefined;
  keys?: KeysBrief | null | undefined;
}

export const ROLLS: Record<string, string> = {
  preparing: 'is also signed with the new algorithm',
  publishing: 'is publishing its new key',
  switching: 'is switching to its new key',
  retiring: 'is retiring the old algorithm',
};
const FOR_A_PERSON = ['away', 'signers', 'new_ds', 'old_ds'];

export const problemsOf = ({problems}: Overview, name: string): Problem[] =>
  problems.filter(({subject, severity}) => subject === `zone/${name}` && severity !== 'note');

/** The keys' own next step is said once, below. */
export function remarkOf({name, severity, detail, hint, nodes}: Problem): Said {
  const todo = hint && name !== 'ZoneHasNoKeys' && name !== 'ZoneKeysWait' ? ` Next step: ${hint.replace(/\.$/, '')}.` : '';
  return {state: severity === 'critical' ? 'down' : 'degraded', text: sentence(withNodes(detail, nodes)) + todo};
}

export function markOfZones({problems}: Overview): Said | null {
  const own = problems.filter(({subject, severity}) => subject.startsWith('zone/') && severity !== 'note');
  const state = own.some(({severity}) => severity === 'critical') ? 'down' : 'degraded';
  return own.length ? {state, text: `${num(new Set(own.map(({subject}) => subject)).size)} affected`} : null;
}

/** As in "example.com is signed". */
function signing({zone, keys}: Held): Said {
  const moves = keys && (FOR_A_PERSON.includes(keys.wait) || (keys.wait === 'look' && keys.next)) ? 'waits' : 'run';
  if (zone && zone.state !== 'serving') return {state: 'down', text: zone.state === 'expired' ? 'has expired' : 'is not loaded'};
  if (zone?.dnssec === 'incomplete') return {state: 'down', text: 'lacks signatures'};
  if (!keys || keys.state === 'unsigned')
    return zone?.dnssec === 'signed'
      ? {state: 'ok', text: 'is signed'}
      : zone && !zone.dnssec
        ? {state: 'up', text: 'is served without DNSSEC'}
        : {state: 'silent', text: 'is not signed'};
  if (zone && zone.dnssec !== 'signed')
    return keys.state === 'signing'
      ? {state: 'waits', text: 'has keys, and is not signed yet'}
      : {state: 'down', text: 'has keys, but this node does not sign it'};
  if (keys.state === 'signing') return zone ? {state: moves, text: 'is newly signed'} : {state: 'waits', text: 'has keys'};
  if (keys.state === 'withdrawing') return {state: moves, text: 'is being unsigned'};
  if (keys.state !== 'signed') return {state: moves, text: ROLLS[keys.state] ?? `is ${keys.state}`};
  return zone ? {state: 'ok', text: 'is signed'} : {state: 'config', text: 'has keys'};
}

/** A problem of the zone is never under a tick. */
export function standingOf(held: Held, now: Overview): Said {
  const said = signing(held);
  const problems = problemsOf(now, held.name);
  if (said.state === 'down') return said;
  if (problems.some(({name, severity}) => name === 'DomainWouldBreak' && severity === 'critical'))
    return {state: 'down', text: `${said.text}; validating resolvers reject it`};
  if (problems.some(({severity}) => severity === 'critical'))
    return {state: 'down', text: `${said.text}, but has a critical problem`};
  if (problems.length && said.state !== 'waits') return {...said, state: 'degraded'};
  if (said.state === 'ok' && now.problems.some(({name, subject}) => name === 'ParentHasNoDs' && subject === `zone/${held.name}`))
    return {state: 'waits', text: 'is signed, but its parent zone has no DS record'};
  return said;
}

export function waitOf({waits_for: what, until, wait}: KeysBrief, nowMs: number): string {
  const endMs = until ? Date.parse(until) : null;
  const end = endMs && `${wait === 'away' ? 'at most ' : ''}until ${when(endMs, nowMs)} (${span((endMs - nowMs) / 1000)})`;
  return what ? `waits for ${what}${end ? `, ${end}` : ''}` : '';
}

/** gtmd's sentence names its commands; the last of them is to be copied. */
export function nextOf({name, zone, keys}: Held): {text: string; cli: string} {
  if (!keys || (keys.state === 'unsigned' && !keys.next)) {
    if (zone?.dnssec === 'unsigned')
      return {
        text: 'Next step: create the keys of the zone. If the parent zone has a DS record, add --import with the key that it names.',
        cli: command('zone', 'sign', name),
      };
    if (zone?.dnssec) return {text: '', cli: ''};
    return {
      text: 'To sign the zone, add dnssec: {sign: true} to it in cluster.yaml, and create its keys.',
      cli: command('zone', 'sign', name),
    };
  }
  const next = keys.next ?? '';
  const last = [...next.matchAll(/gtmctl ((?:zone|node) \w+ \S*[^\s.,:;`)](?: --[\w-]+)*|\w+)/g)].at(-1);
  const before = last && next.endsWith(last[0]) ? next.slice(0, last.index).trim() : next;
  const rest = before === '' || before.endsWith(':') ? before : next; // a command in the middle of a sentence stays there
  return {
    text: rest ? `Next step: ${rest.replace(/(?<![.:])$/, '.')}` : '',
    cli: last?.[1] ? command(...last[1].split(' ')) : '',
  };
}

export function parentOf({parent, keys, wants_ds: wanted, state}: Keys): Said {
  const text = sentence(`the parent ${parent.text}`);
  if (!parent.answered) return {state: 'unknown', text};
  if (!wanted) return {state: !parent.tags.length ? 'ok' : state === 'unsigned' ? 'down' : 'waits', text};
  const right = keys.every((key) => key.at_parent === null || key.at_parent === (key.wants_ds ? 'yes' : 'no'));
  const ours = keys.some((key) => key.at_parent === 'yes' || key.at_parent === 'partly');
  return {state: !ours ? (parent.tags.length ? 'degraded' : 'waits') : right ? 'ok' : 'waits', text};
}

export const AT_PARENT: Record<NonNullable<Key['at_parent']>, string> = {
  yes: 'in the parent zone',
  partly: 'on some servers of the parent zone',
  no: 'not in the parent zone',
  unknown: 'unknown',
};

export function stateOfNode({away, step, whole}: KeysNode, keys: Keys): State {
  if (away) return 'unknown';
  if (step === keys.step) return whole ? 'ok' : 'down';
  return step || keys.state === 'signing' ? 'run' : 'down';
}

const setsOf = (sets: Signed['missing']): string => listed(sets.map(({name, type}) => `${name.replace(/\.$/, '')} ${type}`));

/** Who has signed an answer, zone by zone, and what it lacks. */
export function signersOf({signatures, missing}: Signed, nowMs: number): Said[] {
  const lines = [...new Set(signatures.map(({zone}) => zone))].map((zone): Said => {
    const own = signatures.filter((one) => one.zone === zone);
    const tags = [...new Set(own.map(({key_tag: tag}) => String(tag)))];
    // gtmd writes null for a signature whose expiration field is 0.
    const endMs = Math.min(...own.map(({until}) => (until === null ? 0 : Date.parse(until))));
    const by = `signed by ${tags.length > 1 ? 'the keys' : 'key'} ${listed(tags, 4)} of ${zone.replace(/(?<=.)\.$/, '')}`;
    return endMs > nowMs
      ? {state: 'ok', text: `${capital(by)}, until ${when(endMs, nowMs)}.`}
      : {state: 'down', text: `The answer was ${by}, but the signature expired at ${when(endMs, nowMs)}.`};
  });
  const lacks: Said = {state: 'down', text: `No signature for ${setsOf(missing)}: validating resolvers reject this answer.`};
  return missing.length ? [lacks, ...lines] : lines;
}
