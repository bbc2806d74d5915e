// SPDX-License-Identifier: Apache-2.0
//
// Logging in with OIDC: to the provider, and back to this node. gtmd keeps nothing in between. The browser keeps each attempt's
// ticket under its state, so a code that it has not asked for is never used.
import type {LoginRedirect, One, Session} from '../shapes.ts';
import {visible} from '../say/words.ts';
import {ask, keepKey, Refusal} from './ask.ts';

const KEY = 'gtm-logins';
const ATTEMPTS_MAX = 8; // tabs that log in at the same time
const ATTEMPT_MS = 3_600_000;

interface Attempt {
  state: string;
  ticket: string;
  view: string;
  beganMs: number;
}

/** Not in sessionStorage: a phone may come back from the provider's app in another tab. */
function attempts(): Attempt[] {
  try {
    return (JSON.parse(localStorage.getItem(KEY) ?? '[]') as Attempt[]).filter(({beganMs}) => Date.now() - beganMs < ATTEMPT_MS);
  } catch {
    return [];
  }
}

function keep(list: Attempt[]): void {
  try {
    localStorage.setItem(KEY, JSON.stringify(list.slice(-ATTEMPTS_MAX)));
  } catch {
    throw new Refusal(0, 'storage', 'this browser keeps no site data, which a login needs: allow it for this address');
  }
}

export async function logIn(): Promise<void> {
  const {url, state, ticket} = (await ask<One<LoginRedirect>>('/login/code', 'POST')).item;
  keep([...attempts(), {state, ticket, view: location.hash, beganMs: Date.now()}]);
  location.assign(url);
}

/** Ends a login if the address is the provider's answer. The code is taken out of the address at once. */
export async function finishLogin(): Promise<boolean> {
  const answer = new URLSearchParams(location.search);
  const [state, code, error] = [answer.get('state'), answer.get('code'), answer.get('error')];
  if (!state || (!code && !error)) return false;
  const attempt = attempts().find((one) => one.state === state);
  history.replaceState(null, '', `/${attempt?.view ?? ''}`);
  dispatchEvent(new HashChangeEvent('hashchange'));
  if (!attempt) throw new Refusal(0, 'state', 'this login was not begun in this browser, or is over: sign in again');
  keep(attempts().filter((one) => one.state !== state));
  if (error)
    throw new Refusal(0, 'denied', visible(`the provider has refused the login: ${answer.get('error_description') ?? error}`));
  const body = {code, state, iss: answer.get('iss'), ticket: attempt.ticket};
  keepKey((await ask<One<Session>>('/login/session', 'POST', body)).item.key ?? '1');
  return true;
}
