// SPDX-License-Identifier: Apache-2.0
//
// Figures, times and lists as people read them. A figure and its unit never part. Times are UTC. Pure.

export const NB = '\u00a0';
export const THIN = '\u202f';
export const UNKNOWN = '–';

// eslint-disable-next-line no-control-regex -- they are what it looks for
const UNSEEN = /[\x00-\x08\x0b-\x1f\x7f-\x9f\u061c\u200b\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]/g;

/** Control characters, and those that turn the text after them round, are spelt out. */
export const visible = (text: string): string =>
  text.replace(UNSEEN, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`);

export const num = (n: number): string => Math.round(n).toLocaleString('en-US');
export const count = (n: number, one: string, many = `${one}s`): string => `${num(n)} ${n === 1 ? one : many}`;
/** Not of what looks like a name. */
export const capital = (text: string): string => text.replace(/^(?!gtm|etcd)[a-z](?=[a-z]*,? )/, (first) => first.toUpperCase());
/** A problem's text, with the nodes that have it unless the text names them. */
export const withNodes = (detail: string, nodes: string[]): string =>
  nodes.every((node) => detail.includes(node)) ? detail : `${detail} (on ${listed(nodes, 8)})`;
export const sentence = (text: string): string => (text ? capital(text).replace(/(?<![.!?])$/, '.') : '');
export const is = (n: number): string => (n === 1 ? 'is' : 'are');

/** Some are never none, and nearly all never all. */
export function percent(share: number): string {
  const whole = Math.round(share * 100);
  return `${whole === 0 && share > 1e-6 ? '<1' : whole === 100 && share < 1 - 1e-6 ? '>99' : whole}${THIN}%`;
}

/** Shares of one whole. The largest takes up the rounding, so that they do not read as 88 % and 13 %. */
export function percents(shares: number[]): string[] {
  const sum = (all: number[]): number => all.reduce((a, b) => a + b, 0);
  const off = Math.round(sum(shares) * 100) - sum(shares.map((share) => Math.round(share * 100)));
  const largest = Math.abs(off) === 1 ? shares.indexOf(Math.max(...shares)) : -1;
  return shares.map((share, i) => percent(i === largest ? (Math.round(share * 100) + off) / 100 : share));
}

/** For counting nines: rounded down. */
export const nines = (share: number): string => `${Math.floor(share * 1e5 + 1e-6) / 1e3}${THIN}%`;

export const rate = (perS: number): string => `${perS > 0 && perS < 9.95 ? perS.toFixed(perS < 0.095 ? 2 : 1) : num(perS)}/s`;

/** An age. */
export function span(seconds: number): string {
  const s = Math.max(0, Math.round(seconds));
  if (s < 60) return `${s}${NB}s`;
  if (s < 600) return `${Math.floor(s / 60)}${NB}min${s % 60 ? `${NB}${s % 60}${NB}s` : ''}`;
  if (s < 7200) return `${Math.round(s / 60)}${NB}min`;
  if (s < 172800) return `${Math.round(s / 3600)}${NB}h`;
  return `${num(s / 86400)}${NB}days`;
}

export const brief = (seconds: number): string => span(seconds < 60 ? seconds : Math.floor(seconds / 60) * 60);

/** Something that was measured. */
export function took(seconds: number): string {
  if (seconds > 0 && seconds < 0.9995) return `${Math.max(1, Math.round(seconds * 1000))}${NB}ms`;
  return seconds < 9.95 ? `${Number(seconds.toFixed(1))}${NB}s` : span(seconds);
}

export function size(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  return `${Number((bytes / 1000 ** power).toFixed(1))}${NB}${['bytes', 'kB', 'MB', 'GB', 'TB'][power] ?? ''}`;
}

export const clock = (ms: number): string => new Date(ms).toISOString().slice(11, 19);

/** The time of day while that is plain, later with its day. */
export function when(ms: number, nowMs: number): string {
  const [, day = '', month = '', year = ''] = new Date(ms).toUTCString().split(' ');
  const ageMs = Math.abs(nowMs - ms);
  if (ageMs < 18 * 3600_000) return clock(ms);
  return `${Number(day)}${NB}${month}${NB}${ageMs < 180 * 86400_000 ? clock(ms).slice(0, 5) : year}`;
}

/** "a, b and c"; of more than `most`, or of a larger total, "a, b and 7 more". */
export function listed(names: string[], most = 3, total = names.length): string {
  const shown = names.slice(0, total > most ? most - 1 : most);
  const all = total > shown.length ? [...shown, `${num(total - shown.length)} more`] : shown;
  return all.length < 2 ? all.join('') : `${all.slice(0, -1).join(', ')} and ${all.at(-1) ?? ''}`;
}

/** To be pasted into a shell, whatever the words hold: a terminal obeys control characters also between quotes. */
export const command = (...words: string[]): string =>
  ['gtmctl', ...words]
    .map((word) =>
      /^[\w@%+=:,./-]+$/.test(word)
        ? word
        : `'${visible(word)
            .replace(/[\t\n]/g, ' ')
            .replaceAll("'", "'\\''")}'`,
    )
    .join(' ');

/** "?a=b&c=d" of those that are given, or "". */
export function query(values: Record<string, string | number | null | undefined>): string {
  const given = Object.entries(values).flatMap(([key, value]) =>
    value == null || value === '' ? [] : [`${key}=${encodeURIComponent(value)}`],
  );
  return given.length ? `?${given.join('&').replaceAll('%2F', '/').replaceAll('%3A', ':')}` : '';
}

export type View =
  | 'overview'
  | 'names'
  | 'zones'
  | 'health'
  | 'data'
  | 'operations'
  | 'drills'
  | 'capacity'
  | 'nodes'
  | 'people'
  | 'audit'
  | 'search';
export const address = (view: View, values: Parameters<typeof query>[0] = {}): string => `#/${view}${query(values)}`;

/** The view that shows more of a subject such as "endpoint/www/www-us"; null if none does. */
export function addressOf(subject: string): string | null {
  const [kind, first, second] = subject.split('/');
  if (kind === 'endpoint') return address('health', {pool: first, endpoint: `${first ?? ''}/${second ?? ''}`});
  if (kind === 'pool') return address('health', {pool: first});
  if (kind === 'region') return address('health');
  if (kind === 'zone') return address('zones', {zone: subject.slice('zone/'.length)});
  if (kind === 'group') return address('data', {group: first});
  if (kind === 'operation') return address('operations', {id: first});
  if (kind === 'shift') return address('operations');
  if (kind === 'drill') return address('drills', {drill: first === 'any' ? null : first});
  if (kind === 'fleet') return address('capacity', {fleet: first});
  if (kind === 'intent') return address('audit', {rev: first});
  if (kind === 'node' || kind === 'host') return address('nodes', {node: first});
  if (kind === 'audit') return address('audit');
  return null;
}

/** "www-us" of "endpoint/www/www-us". */
export const nameOf = (subject: string): string => subject.slice(subject.lastIndexOf('/') + 1);
