// SPDX-License-Identifier: Apache-2.0
//
// What is read of zones, their records and keys, and the signatures of an answer.
type Time = string | null;

export interface Zone {
  name: string;
  state: 'serving' | 'waiting' | 'expired';
  role: 'primary' | 'secondary';
  serial: number;
  refreshed?: Time; // these three are of a secondary
  expires?: Time;
  last_error?: string | null;
  dnssec?: 'signed' | 'incomplete' | 'unsigned'; // left out: nobody wants it signed
  signatures_end?: Time;
}

export interface DnsRecord {
  name: string;
  type: string;
  ttl_seconds: number;
  data: string | null; // null: a dynamic name
  policy: string | null;
}

export interface KeysBrief {
  zone: string;
  state: 'unsigned' | 'signing' | 'signed' | 'preparing' | 'publishing' | 'switching' | 'retiring' | 'withdrawing';
  step: number;
  since: Time;
  wait: 'nothing' | 'server' | 'away' | 'signers' | 'caches' | 'look' | 'new_ds' | 'old_ds' | 'ds_ttl';
  waits_for: string | null;
  until: Time;
  next: string | null;
  wants_ds: boolean;
  ds_ready: boolean;
}
export interface Key {
  tag: number;
  algorithm: string;
  role: 'csk' | 'ksk' | 'zsk';
  phase: 'in use' | 'coming' | 'going';
  job: string;
  made: Time;
  hook: string | null;
  wants_ds: boolean;
  at_parent: 'yes' | 'no' | 'partly' | 'unknown' | null;
}
export interface KeysNode {
  node: string;
  away: boolean;
  step: number;
  whole: boolean;
  first_end: Time;
  serves: string;
}
export interface Keys extends KeysBrief {
  keys: Key[];
  ds: {record: string; tag: number; algorithm: number; algorithm_name: string; digest_type: number}[];
  parent: {tags: number[]; answered: boolean; text: string};
  nodes: KeysNode[];
}

export interface Signed {
  signatures: {name: string; type: string; zone: string; key_tag: number; until: string}[];
  missing: {name: string; type: string}[];
}
