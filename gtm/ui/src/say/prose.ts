// SPDX-License-Identifier: Apache-2.0
//
// Finds the names of things in a sentence, so that "orders is down" can be read. It knows no wording, only the names. Pure.
import type {Overview} from '../shapes.ts';

const TOKENS = /(\b\d[\d.,]{0,12} (?:ms|s|min|h|km|MB|days|%)(?!\w)|\w(?:[\w.-]*\w)?)/;
const HYPHENATED = /^\w{1,12}(?:-\w{1,12}){1,2}$/;

export interface Piece {
  text: string;
  /** name: set apart. whole: never broken across lines. */
  kind: 'plain' | 'name' | 'whole';
}

/** The names that any view may mention. */
export function namesOf(now: Overview): string[] {
  return [
    now.status.node,
    ...[...now.regions, ...now.groups, ...now.elsewhere, ...(now.hosts ?? [])].map(({name}) => name),
    ...now.groups.flatMap(({writer}) => writer ?? []),
    ...now.operations.flatMap(({plan}) => [plan?.from ?? [], plan?.to ?? []].flat()),
    ...(now.names?.hurt ?? []),
  ];
}

/** "www" and "www-us" of "endpoint/www/www-us". A revision's number is no name. */
export const namesIn = (subject: string): string[] =>
  subject
    .split('/')
    .slice(1)
    .filter((part) => !/^\d+$/.test(part));

/** The pieces add up to the text. */
export function piecesOf(text: string, isName: (word: string) => boolean): Piece[] {
  const pieces: Piece[] = [];
  text.split(TOKENS).forEach((part, i) => {
    const kind = i % 2 === 0 ? 'plain' : isName(part) ? 'name' : part.includes(' ') || HYPHENATED.test(part) ? 'whole' : 'plain';
    const last = pieces.at(-1);
    if (kind === 'plain' && last?.kind === 'plain') last.text += part;
    else if (part) pieces.push({text: part, kind});
  });
  return pieces;
}
