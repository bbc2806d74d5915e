// SPDX-License-Identifier: Apache-2.0
//
// What the page reads of the API's answers; deploy/openapi.yaml has them in full. null is unknown, never zero.

import type {Emergency, Kept, KeptWord, Reach, Rollout} from './shapes_small';
import type {Signed} from './shapes_zones';
import type {Host} from './shapes_hosts';
import type {Kv} from './shapes_kv';
import type {Store} from './shapes_console';

export type Time = string | null;
export type Health = 'unknown' | 'up' | 'degraded' | 'down';
export type Role = 'viewer' | 'operator' | 'admin' | 'breakglass';

export interface One<T> {
  item: T;
}
export interface Many<T> {
  items: T[];
  next?: number | null;
  total?: number;
}

export interface Session {
  name: string;
  role: Role;
  by: 'certificate' | 'link' | 'gtmctl' | 'login';
  ends: Time;
  actions: boolean;
  key?: string;
}
export interface LoginProvider {
  issuer: string | null;
  failure: string | null;
}
export interface LoginRedirect {
  url: string;
  state: string;
  ticket: string;
}
export interface Route {
  method: string;
  path: string;
  role: Role;
}
export interface Resolved {
  name: string;
  by: string | null;
  addresses: {address: string; state: 'new' | 'up' | 'down'; answered: boolean; since: Time}[];
  errors: {family: string; error: string}[];
}
export interface Admin {
  state: string;
  owner: string | null;
  reason: string | null;
  since: Time;
  until: Time;
  emergency?: true;
}
export interface Counts {
  total: number;
  up: number;
  degraded: number;
  down: number;
  unknown: number;
}

export interface Status {
  node: string;
  region: string;
  state: 'starting' | 'serving' | 'stopping';
  started_at: Time;
  revision: number;
  intent: {path: string; loaded_at: Time};
  kept?: Kept;
  endpoints: Counts & {serving: number; overridden: number};
  pools: Counts;
  groups?: Counts & {operations: number; approvals: number};
  zones: number;
  problems: {critical: number; warning: number; note: number};
  cluster?: {
    mode: string;
    why: string;
    leader: {node: string | null} | null;
    nodes: {total: number; fit: number};
    store?: Store;
  } | null;
}

export interface Diversion {
  pool: string;
  region: string;
  cause: string | null;
  impairment: string | null;
  reason: string;
}

export interface Region {
  name: string;
  latitude: number | null;
  longitude: number | null;
  health: Health;
  since: Time;
  why: string | null;
  admin: Admin;
  diversion?: Diversion;
  moved: number;
  endpoints_total: number;
  endpoints_serving: number;
  users: number | null;
  users_before: number | null;
  load: {requests_per_s: number | null; utilisation: number | null};
  measured: Measured | null;
}

export interface Measured {
  requests_per_s: number | null;
  at_least: number;
  in_progress: number;
  why: string | null;
}

export interface Flow {
  from: string;
  to: string;
  share: number;
  why: string;
}
export interface Users {
  questions_per_s: number | null;
  nodes_counted: number;
  nodes_total: number;
  answered: {share: number | null; questions: number; since: Time};
}

export interface Problem {
  name: string;
  title: string;
  severity: 'critical' | 'warning' | 'note';
  subject: string;
  since: Time;
  detail: string;
  hint: string;
  nodes: string[];
  because_of: {name: string; subject: string} | null;
  host?: string; // that is down, removed or drained, and explains it
}

export interface Alert extends Pick<Problem, 'name' | 'subject' | 'severity'> {
  id: string;
  state: 'firing' | 'acknowledged' | 'silenced' | 'resolved';
  acknowledged: {who: string; reason: string | null; time: Time} | null;
  told: string[];
}

export interface Happening {
  id: number;
  time: string;
  type: string;
  subject: string;
  from: string | null;
  to: string | null;
  cause: string;
}

export interface Gate {
  name: string;
  state: 'ok' | 'warned' | 'overridden' | 'blocked';
  text: string;
}
export interface Plan {
  group: string;
  kind: string;
  epoch: number | null;
  from: string | null;
  to: string | null;
  gates: Gate[];
  blocked_by: string[];
  forecast: {
    outage_seconds: number | null;
    lossless: boolean;
    loses?: string | null;
    keeps_all_else?: boolean;
    may_use_rpo?: boolean;
    loss_bytes: number | null;
    loss_seconds?: number | null;
  };
  failover_needs: string;
  outage_so_far_seconds?: number | null;
  accepts_loss?: boolean;
  unfenced?: boolean;
  plan_hash?: string | null;
}

export interface Step {
  name: string;
  does: string | null;
  began: Time;
  ended: Time;
  seconds: number;
  found: string | null;
}
export interface WayOut {
  verb: 'approve' | 'resume' | 'abort' | 'resolve';
  possible: boolean;
  text: string;
}
export interface Operation {
  id: string;
  state: 'RUNNING' | 'PARKED' | 'DONE' | 'ABORTED';
  kind: string;
  subject: string;
  step: string;
  by: string | null;
  reason: string | null;
  automatic: boolean;
  from: string | null;
  to: string | null;
  with?: string | null;
  why: string | null;
  began: Time;
  ended: Time;
  seconds: number;
  steps?: Step[];
  steps_dropped?: number;
  waits_for?: string | null;
  ways_out?: WayOut[];
  groups?: {group: string; state: string; operation: string | null; text: string | null}[];
  plan?: Plan | null;
  asks_because?: string | null;
  loss?: {text: string} | null;
}
export interface Unreadable {
  id: string;
  state: 'UNREADABLE';
  why: string;
}

export interface GroupGlance {
  name: string;
  health: Health;
  why: string | null;
  writer: string | null;
  region?: string | null; // of its primary, or of the one that was lost
  awaits_approval: boolean;
}
export type Subject = 'health' | 'names' | 'groups' | 'operations' | 'intent' | 'audit';

export interface Overview {
  now: string;
  status: Status;
  regions: Region[];
  flows: Flow[];
  users: Users | null;
  names: {total: number; degraded: number; unserved: number; unserved_writers: number; hurt: string[]} | null; // null while gtmd starts
  problems: Problem[];
  problems_more: number;
  headline?: {
    state: 'ok' | 'run' | 'moved' | 'unknown' | 'degraded' | 'down';
    text: string;
    short: string;
    more?: string | null;
  } | null;
  groups: GroupGlance[];
  hosts?: Host[];
  operations: Operation[];
  last_failover: {
    operation: string;
    group: string;
    ended: Time;
    outage_seconds: number | null;
    rto_seconds: number | null;
    lossless: boolean;
  } | null;
  automation: Admin;
  etcd: {members: number; up: number} | null;
  elsewhere: {name: string; region: string; api: string}[];
  rollout?: Rollout; // while one is on its way
  emergency?: Emergency[];
  versions: Record<Subject, number>;
}

export interface FollowedPolicy {
  name: string;
  steer: string;
  pool: string;
  ttl_seconds: number;
  followed_by: {provider: string; name: string; within_seconds: number};
}

export interface Name {
  name: string;
  types: string[];
  policy: string | null;
  steer: string | null;
  group: string | null;
  role: string | null;
  all_down: string | null;
  ttl_seconds: number | null;
  state: 'served' | 'degraded' | 'unserved';
  why: string | null;
  questions_per_s: number | null;
  users: {region: string; share: number}[] | null;
  shared?: number | null;
}

export interface Stop {
  region: string;
  state: 'skipped' | 'chosen' | 'later';
  why: string | null;
  km: number | null;
  share: number | null;
}
export interface Explanation {
  diversions?: Diversion[];
  name: string;
  type: string;
  revision: number;
  client: {subnet: string; country: string | null; country_name?: string | null};
  answer: {
    rcode: string;
    scope?: number;
    records: {name: string; type: string; ttl_seconds: number; data: string}[];
    extended_error?: {text: string};
  };
  stages: {text: string; kind: 'info' | 'passed' | 'reached'}[];
  route: Stop[];
  verdict?: Reach;
  emergency?: Emergency[];
  dnssec?: Signed;
  steer?: string;
  mode?: string;
}

export interface Vantage {
  region: string;
  nodes: number | null;
  fit: number | null;
  why: string | null;
}
export interface Vote {
  region: string;
  vote: Health | 'silent';
  evidence: string | null;
  latency_seconds: number | null;
}
export interface Votes {
  pool: string;
  endpoint: string;
  region: string;
  health: Health;
  effective_admin: string;
  admin: Admin;
  serves: boolean;
  since: Time;
  verdict: string | null;
  why: string | null;
  agree: number | null;
  needs: number | null;
  of: number | null;
  checks: string[];
  votes: Vote[];
  history: ({down: number; degraded: number} | null)[];
}
export interface Pool {
  name: string;
  health: Health;
  endpoints_total: number;
  endpoints_serving: number;
  unwell: number;
}
export interface OrderChange {
  before: Admin;
  serving_before: number;
  serving_after: number;
  effects?: {endpoint: string}[];
  effects_more?: number;
  ends_drill?: string | null;
  rules: Gate[];
  blocked_by: string[];
  warning: string | null;
}

export interface Member {
  name: string;
  region: string;
  agent: 'heard' | 'silent' | 'never' | 'unknown';
  role: 'primary' | 'standby' | 'stopped' | 'starting' | 'empty' | 'unknown';
  voter: boolean;
  holds?: 'database' | 'log';
  lag_seconds: number | null;
  doing: string | null;
  percent: number | null;
  trouble: string | null;
  maintenance?: boolean;
  delay?: Delay | null;
  lost_rows?: {rows: number; omissions: number} | null;
}
export interface Delay {
  state: 'unavailable' | 'delaying' | 'held' | 'replaying' | 'stopped';
  why: string | null;
  seconds: number;
  replayed: Time;
  before: number | null;
}
export interface Suspect {
  xid: number;
  committed: Time;
  harm: string;
  database: string | null;
  tables: string | null;
  commits_since: number;
}
export interface Undo {
  member: string | null;
  means: string | null;
  delay: Delay;
  search: {suspects: Suspect[]} | null;
}
export interface Group extends GroupGlance {
  epoch: number | null;
  mode?: 'synchronous' | 'asynchronous' | null;
  operation: string | null;
  members: Member[];
  poolers?: {
    name: string;
    member: string | null;
    paused: boolean;
    trouble: string | null;
    advice?: string | null;
    listen?: string | null;
  }[];
  kv?: Kv;
  targets?: {rpo_seconds: number | null; rto_seconds: number | null};
  failover_prefer?: 'furthest' | 'same_region' | null;
  failover_other_regions?: 'allow' | 'approve' | null;
  sync_standbys?: 'other_regions' | 'same_region' | null;
  exposure_seconds?: number | null;
  last?: {outage_seconds: number | null};
  loss?: {text: string} | null;
  lineage?: {epoch: number; member: string | null; since: Time; operation: string | null}[];
}
export interface Lag {
  step_seconds: number;
  until: string;
  members: {name: string; lag_seconds: (number | null)[]}[];
}

export interface Intent {
  current_rev: number;
  served_rev: number;
  problem: string | null;
}
export interface Revision {
  rev: number;
  parent: number | null;
  time: Time;
  who: string | null;
  reason: string | null;
  current?: boolean;
  taken_back?: string | null;
  here?: KeptWord | null;
}
export interface Node {
  name: string;
  intent: number | null;
  state: string;
}
export interface Diff {
  changed: boolean;
  objects: {
    kind: string;
    name: string;
    change: string;
    fields?: {path: string; before: string | null; after: string | null}[];
    fields_more?: number;
  }[];
  objects_more: number;
  files: {name: string; lines?: {sign: ' ' | '+' | '-'; number: number; text: string}[]; lines_more?: number}[];
}
export interface IntentChange {
  changed: boolean;
  base_rev: number;
  rev: number | null;
  diff: Diff;
  mass_delete: string[];
}
export interface Entry {
  seq: number;
  at: Time;
  damaged?: boolean; // then it has none of what follows
  who?: string | null;
  role?: string | null;
  verb?: string;
  subject?: string | null;
  why?: string | null;
}
export interface Chain {
  sound: boolean;
  first: number;
  last: number;
  hash: string | null;
  error: string | null;
  checked: Time;
}
