// SPDX-License-Identifier: Apache-2.0
//
// Hosts and people, as deploy/openapi.yaml has them. null is unknown.
type Time = string | null;

export interface Host {
  name: string;
  region: string;
  address: string | null;
  public_address: string | null;
  role: 'node' | 'witness' | 'agent';
  state: 'up' | 'down' | 'invited' | 'removed' | 'unknown';
  joined: boolean; // false: its node file was written by hand
  node: string | null;
  version: string | null;
  drained: boolean;
  etcd: {healthy: boolean | null; leader: boolean; learner: boolean} | null;
  databases: {group: string; member: string; primary: boolean; log_voter?: boolean}[];
}

export interface Person {
  name: string;
  role: string | null;
  state: 'active' | 'invited' | 'expired' | 'revoked';
  added: Time;
  added_by: string | null;
  revoked: Time;
  revoked_by: string | null;
  expires: Time;
}
