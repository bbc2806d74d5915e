// SPDX-License-Identifier: Apache-2.0
// A calm day of three regions, for tests to spoil.
import type {Host, Overview, Problem, Region} from '../../gtm/ui/src/shapes.ts';

const AUTO = {state: 'auto', owner: null, reason: null, since: null, until: null};

export function region(name: string, longitude: number | null, more: Partial<Region> = {}): Region {
  return {
    name,
    latitude: longitude === null ? null : 40,
    longitude,
    health: 'up',
    since: null,
    why: null,
    admin: AUTO,
    moved: 0,
    endpoints_total: 1,
    endpoints_serving: 1,
    users: 1 / 3,
    users_before: 1 / 3,
    load: {requests_per_s: null, utilisation: null},
    measured: null,
    ...more,
  };
}

export function problem(name: string, subject: string, more: Partial<Problem> = {}): Problem {
  return {
    name,
    title: `${name} of ${subject}`,
    severity: 'warning',
    subject,
    since: null,
    detail: '',
    hint: '',
    nodes: [],
    because_of: null,
    ...more,
  };
}

export function host(name: string, more: Partial<Host> = {}): Host {
  const usual = {address: null, public_address: null, version: null, drained: false, etcd: null, databases: [], joined: true};
  return {...usual, name, region: name, role: 'node', state: 'up', node: `gtm-${name}`, ...more};
}

export function calm(): Overview {
  return {
    now: '2026-12-15T11:02:31.000Z',
    status: {
      node: 'gtm-1',
      region: 'us-east',
      state: 'serving',
      started_at: null,
      revision: 7,
      intent: {path: '', loaded_at: null},
      endpoints: {total: 3, serving: 3, up: 3, degraded: 0, down: 0, unknown: 0, overridden: 0},
      pools: {total: 1, up: 1, degraded: 0, down: 0, unknown: 0},
      zones: 1,
      problems: {critical: 0, warning: 0, note: 0},
    },
    regions: [region('us-east', -77), region('eu-west', -6), region('ap-south', 104)],
    flows: [],
    users: null,
    names: {total: 1, degraded: 0, unserved: 0, unserved_writers: 0, hurt: []},
    problems: [],
    problems_more: 0,
    groups: [],
    operations: [],
    last_failover: null,
    automation: AUTO,
    etcd: null,
    elsewhere: [],
    versions: {health: 1, names: 1, groups: 1, operations: 1, intent: 1, audit: 1},
  };
}

/** Spaces that do not break are spaces. */
export const plain = (text: string): string => text.replace(/[\u00a0\u202f]/g, ' ');

/** 0 to 1, the same for the same seed. */
export function chance(seed: number): () => number {
  return () => (seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0) / 2 ** 32;
}
