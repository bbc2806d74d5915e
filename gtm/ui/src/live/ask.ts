// SPDX-License-Identifier: Apache-2.0
//
// Requests to the gtmd that served the page. Every failure is a Refusal in words.
import {visible} from '../say/words.ts';
import type {ProblemDetails} from '../shapes.ts';

const KEY = 'gtm-session-key';
const TIMEOUT_MS = 30_000;

/** status 0: no answer came. code is the API's stable word. */
export class Refusal extends Error {
  readonly status: number;
  readonly code: string;

  constructor(status: number, code: string, detail: string) {
    super(detail);
    this.status = status;
    this.code = code;
  }
}

export function refusalOf(thrown: unknown): Refusal {
  if (thrown instanceof Refusal) return thrown;
  if (thrown instanceof SyntaxError) return new Refusal(0, 'garbled', 'the response did not come from gtmd');
  return new Refusal(0, 'unreachable', 'gtmd does not answer');
}

/** A browser may be set to keep nothing; then the key lasts as long as the tab. */
let keyOfTab = '1';

export function keepKey(key: string): void {
  keyOfTab = key;
  try {
    localStorage.setItem(KEY, key);
  } catch {
    /* keyOfTab */
  }
}

function keptKey(): string {
  try {
    return localStorage.getItem(KEY) ?? keyOfTab;
  } catch {
    return keyOfTab;
  }
}

/** All text from outside passes here. */
export function parse(text: string): unknown {
  return JSON.parse(text, (_, value: unknown) => (typeof value === 'string' ? visible(value) : value));
}

export function problemOf(text: string, status: number): Refusal {
  try {
    const problem = parse(text) as Partial<ProblemDetails>;
    if (problem.code && problem.detail) return new Refusal(problem.status ?? status, problem.code, problem.detail);
  } catch {
    /* a proxy's own page */
  }
  return new Refusal(status, 'garbled', `the response has HTTP status ${status}, and did not come from gtmd`);
}

export async function open(path: string, init: RequestInit, headers: Record<string, string> = {}): Promise<Response> {
  const reply = await fetch(`/api/v1${path}`, {...init, cache: 'no-store', headers: {...headers, 'X-Gtm-Page': keptKey()}});
  if (!reply.ok) throw problemOf(await reply.text(), reply.status);
  return reply;
}

export async function ask<T>(path: string, method = 'GET', body?: object): Promise<T> {
  try {
    const init = {method, signal: AbortSignal.timeout(TIMEOUT_MS), body: body ? JSON.stringify(body) : null};
    const text = await (await open(path, init, body ? {'Content-Type': 'application/json'} : {})).text();
    return parse(text || 'null') as T;
  } catch (thrown) {
    throw refusalOf(thrown);
  }
}
