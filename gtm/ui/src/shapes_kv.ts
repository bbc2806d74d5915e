// SPDX-License-Identifier: Apache-2.0
//
// What is read of a group of keys and values.
export interface KvMember {
  name: string;
  region: string;
  role: 'leader' | 'follower' | 'copy' | 'unknown';
  trouble: string | null;
  round_trip_seconds: number | null;
  bytes: number | null;
  revision: number | null;
  lag_seconds?: number | null;
  dead_letters?: number | null;
  fed_by?: string | null;
  classes?: {prefix: string; revision: number | null; lag_seconds: number | null}[];
}
export interface Kv {
  runs: boolean;
  acks: 'all' | 'majority';
  term: number | null;
  quota_bytes: number;
  members: KvMember[];
}
