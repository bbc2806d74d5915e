// SPDX-License-Identifier: Apache-2.0
//
// What keeps a failure small: roll-outs, what a node keeps, emergency orders, local verdicts and shared fates.

export interface RolloutStep {
  step: 'node' | 'region';
  region: string;
  nodes: string[];
  found: string | null; // null until it has passed
}
export interface Rollout {
  state: 'asking' | 'node' | 'region' | 'passed' | 'taken_back';
  rev: number;
  base_rev: number;
  who: string;
  began: string;
  since: string;
  wait_seconds: number;
  steps: RolloutStep[];
  proved: boolean;
  why: string | null;
}

export type KeptWord = 'good' | 'probation' | 'kept' | 'suspect';
export interface Kept {
  stepped_back: number;
  intents: {rev: number; print: string; state: KeptWord; in_force: boolean; death: string | null}[];
}

export interface Emergency {
  region: string;
  owner: string;
  until: string;
  state: 'in_force' | 'held';
  why: string | null;
}

export interface Reach {
  counted: 'local' | 'global';
  home: string | null;
  out_of_reach: {pool: string; endpoint: string; region: string}[];
}

export type FateWord = 'takes' | 'unknown' | 'accepted' | 'survives';
export interface Fate {
  names: string[];
  regions: string[];
  verdict: FateWord;
  reason: string | null;
  takes: {level: 'warning' | 'accepted' | 'note'; text: string; mend: string}[];
}
export interface Fates {
  verdict: FateWord;
  counts: Record<FateWord, number>;
  stated: boolean;
  fates: Fate[];
  left_out: number;
  doubts: {level: 'warning' | 'accepted' | 'note'; text: string; mend: string}[];
}
