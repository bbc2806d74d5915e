// SPDX-License-Identifier: Apache-2.0
//
// What stands in a region: its hosts and its primaries. What is not well comes first, so that a limit never hides it.
import type {JSX} from 'preact';
import {hostsIn, hostStandingOf, primariesIn} from '../say/hosts.ts';
import type {Said} from '../say/states.ts';
import {primaryStandingOf} from '../say/verdict.ts';
import {address, count, num} from '../say/words.ts';
import type {Overview} from '../shapes.ts';
import {Sym} from './sym.tsx';

const ROW_MAX = 4; // of hosts, and of primaries

export interface Mark extends Said {
  href: string;
}

const isWell = ({state}: Said): boolean => state === 'up' || state === 'writer';
const rank = (mark: Said): number => (mark.state === 'down' ? 0 : mark.state === 'degraded' ? 1 : isWell(mark) ? 3 : 2);
const worstFirst = (marks: Mark[]): Mark[] => marks.sort((a, b) => rank(a) - rank(b));

const hostMarks = (now: Overview, region: string): Mark[] =>
  worstFirst(
    hostsIn(now, region).map((host) => {
      const {state, text} = hostStandingOf(host);
      return {state, text: `host ${host.name}${state === 'up' ? '' : `: ${text}`}`, href: address('nodes', {node: host.name})};
    }),
  );

const primaryMarks = (now: Overview, region: string): Mark[] =>
  worstFirst(
    primariesIn(now, region).map((group) => {
      const {state, text} = primaryStandingOf(group, now);
      return {state, text: `${group.name}: ${text}`, href: address('data', {group: group.name})};
    }),
  );

export const hasTrouble = (now: Overview, region: string): boolean =>
  ![...hostMarks(now, region), ...primaryMarks(now, region)].every(isWell);

/** At most two short lines for the map: one for the region's hosts, and one for its primaries. */
export function mapMarks(now: Overview, region: string): Said[] {
  const hosts = hostsIn(now, region).map(hostStandingOf);
  const [worst] = hostMarks(now, region);
  const alike = hosts.filter(({state}) => state === worst?.state);
  const some = alike.length < hosts.length ? `${num(alike.length)} of ` : '';
  const word = worst?.state === 'degraded' ? 'without etcd' : worst?.state === 'down' ? 'down' : (alike[0]?.text ?? '');
  const [primary, ...others] = primaryMarks(now, region);
  return [
    ...(worst ? [{...worst, text: `${some}${count(hosts.length, 'host')} ${word}`}] : []),
    ...(primary ? [{...primary, text: primary.text + (others.length ? ` +${num(others.length)}` : '')}] : []),
  ];
}

export function InRegion({now, region}: {now: Overview; region: string}): JSX.Element | null {
  if (!hostsIn(now, region).length && !primariesIn(now, region).length) return null;
  return (
    <ul class="marks">
      {[hostMarks(now, region), primaryMarks(now, region)].flatMap((marks) => [
        ...marks.slice(0, ROW_MAX).map(({state, text, href}) => (
          <li key={href} class={state}>
            <Sym state={state} />
            <a href={href}>{text}</a>
          </li>
        )),
        marks.length > ROW_MAX ? <li key={marks[ROW_MAX]?.href}>and {num(marks.length - ROW_MAX)} more</li> : null,
      ])}
    </ul>
  );
}
