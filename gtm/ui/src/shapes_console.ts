// SPDX-License-Identifier: Apache-2.0
//
// What the view Hosts, the graphs and the search read of the API's answers; see deploy/openapi.yaml. null is unknown.
type Time = string | null;

export interface ClusterNode {
  name: string;
  region: string;
  state: string;
  mode: string;
  vantage: boolean;
  vantage_why: string | null;
  intent: number | null;
  build: string;
  api: string | null;
  started: Time;
  unseen_by: string[] | null;
  problems: {critical: number; warning: number} | null;
}
export interface NodeList {
  items: ClusterNode[];
  missing?: ClusterNode[];
}

export interface EtcdMember {
  url: string;
  chosen: boolean;
  answers?: boolean | null;
  why?: string | null;
  latency_seconds: number;
  version: string;
  error: string | null;
}
export interface Store {
  link: 'connecting' | 'fresh' | 'away' | 'refused';
  why: string | null;
  endpoints: EtcdMember[];
  members?: {peer_url: string; learner: boolean}[];
}

export interface Certificate {
  kind: string;
  holder: string;
  use: string | null;
  why: string | null;
  expires: Time;
}

export interface Series {
  name: string;
  values: (number | null)[];
}
export interface Trend {
  step_seconds: number;
  until: string;
  series: Series[];
  left_out: number;
  dropped?: boolean;
}

export interface Found {
  kind: string;
  name: string;
  in: string | null;
  detail: string | null;
  type?: string;
}
export interface Search {
  found: Found[];
  more: Partial<Record<string, number>>;
  all_records: boolean;
}
