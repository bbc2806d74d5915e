// SPDX-License-Identifier: Apache-2.0
//
// What a search asks for, and where each result leads. Pure.
import type {Found} from '../shapes.ts';
import {address} from './words.ts';

export const SEARCH_CHARS_MAX = 255;

/** An internationalised name is searched for as DNS has it, with xn--. */
export function textOf(typed: string): string {
  const text = typed.trim();
  if (/^[ -~]*$/.test(text) || /[\s/:@?#\\]/.test(text)) return text;
  try {
    return new URL(`http://${text}`).hostname;
  } catch {
    return text;
  }
}

export const KINDS: Record<string, {title: string; href: (found: Found) => string}> = {
  node: {title: 'Nodes', href: ({name}) => address('nodes', {node: name})},
  region: {title: 'Regions', href: ({name}) => address('overview', {region: name})},
  group: {title: 'Databases', href: ({name}) => address('data', {group: name})},
  member: {title: 'Database servers', href: (found) => address('data', {group: found.in})},
  pool: {title: 'Pools', href: ({name}) => address('health', {pool: name})},
  endpoint: {title: 'Endpoints', href: ({name, in: pool}) => address('health', {pool, endpoint: `${pool ?? ''}/${name}`})},
  zone: {title: 'Zones', href: ({name}) => address('zones', {zone: name})},
  name: {title: 'Dynamic names', href: ({name, type}) => address('names', {name, type, search: name})},
  record: {title: 'DNS records', href: ({name, type, in: zone}) => address('zones', {zone, search: name, type})},
  drill: {title: 'Drills', href: ({name}) => address('drills', {drill: name})},
  fleet: {title: 'Scaling targets', href: ({name}) => address('capacity', {fleet: name})},
};

/** The results of one kind, with those first that are equal to the text. */
export function ofKind(found: Found[], kind: string, text: string): Found[] {
  const wanted = text.toLowerCase().replace(/\.$/, '');
  const equal = ({name, detail}: Found): number => Number(name.toLowerCase() === wanted || detail?.toLowerCase() === wanted);
  return found.filter((one) => one.kind === kind).sort((a, b) => equal(b) - equal(a) || a.name.localeCompare(b.name));
}
