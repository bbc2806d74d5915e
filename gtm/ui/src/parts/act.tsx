// SPDX-License-Identifier: Apache-2.0
//
// Whatever changes something: a dry run is shown, then a reason and a typed name are asked for, and what is sent is bound to
// the dry run that was shown. Who may not act gets the command. gtmd enforces roles and ui.actions; this only spares the try.
import type {ComponentChildren, JSX} from 'preact';
import {useEffect, useId, useRef, useState} from 'preact/hooks';
import {ask, type Live, refusalOf, useLive, useVersion} from '../live/live.ts';
import type {State} from '../say/states.ts';
import {command, count, listed} from '../say/words.ts';
import type {Gate, One, OrderChange, Role} from '../shapes.ts';
import {Loading, Refused} from './states.tsx';
import {Sym} from './sym.tsx';
import {Cli, Prose} from './text.tsx';

const ROLES: Role[] = ['viewer', 'operator', 'admin', 'breakglass'];
const REASON_BYTES_MAX = 319;
const DRY_RUN_MS = 5000;

export interface Deed<T> {
  label: string; // "Drain eu-west"
  word: string; // to be typed
  cli: string;
  method: 'PUT' | 'POST';
  route: string; // as GET /routes has it, without /api/v1
  path: string;
  about?: string; // the same for it and its opposite, where that has another path
  body: (seen: T | null) => object; // null: for the dry run
  show: (seen: T) => ComponentChildren;
  blocked: (seen: T) => boolean;
  terms: (seen: T) => string; // when they change, the form empties
  danger?: boolean;
}

const GATE_STATES: Record<Gate['state'], State> = {ok: 'ok', warned: 'degraded', overridden: 'degraded', blocked: 'blocked'};

/** rightly: names of gates that are shut on a good day too, and so have no colour. */
export function Gates({gates, rightly}: {gates: Gate[]; rightly?: string[]}): JSX.Element | null {
  return gates.length ? (
    <ul class="gates">
      {gates.map(({name, state, text}, i) => (
        <li key={i} class={state}>
          <Sym state={rightly?.includes(name) && state === 'blocked' ? 'held' : GATE_STATES[state]} label={state} />
          <b>{name}</b>
          <span>
            <Prose text={text} />
          </span>
        </li>
      ))}
    </ul>
  ) : null;
}

/** Why this person gets the command only; "" if they may act. */
function whyNot({session, routes}: Live, {method, route}: {method: string; route: string}): string {
  if (!session?.actions) return 'The web UI is read-only, because ui.actions is off on this node. Run this command instead:';
  const needs = routes.find((row) => row.method === method && row.path === `/api/v1${route}`)?.role ?? 'admin';
  return ROLES.indexOf(session.role) < ROLES.indexOf(needs)
    ? `This needs the role ${needs}, and you (${session.name}) have the role ${session.role}.`
    : '';
}

export const useMayAct = (method: string, route: string): boolean => !whyNot(useLive(), {method, route});

/** Run again while the form is open, so that what it shows stays true. */
function useDryRun<T>(deed: Deed<T>, paused: boolean, round: number): {seen: T | null; error: string | null} {
  const [state, setState] = useState<{seen: T | null; error: string | null}>({seen: null, error: null});
  const version = useVersion('health', 'groups', 'operations', 'intent');
  const body = deed.body(null);
  useEffect(() => {
    let over = false;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const got = (seen: T | null, error: string | null): void => {
      if (over) return;
      setState({seen, error});
      timer = setTimeout(run, DRY_RUN_MS);
    };
    const run = (): void => {
      if (document.hidden) timer = setTimeout(run, 1000);
      else
        ask<One<T>>(`${deed.path}?dryRun=true`, deed.method, body).then(
          ({item}) => got(item, null),
          (e: unknown) => got(null, refusalOf(e).message),
        );
    };
    if (!paused) run();
    return () => {
      over = true;
      clearTimeout(timer);
    };
  }, [deed.path, JSON.stringify(body), version, paused, round]);
  return state;
}

function Field({label, value, set}: {label: string; value: string; set: (value: string) => void}): JSX.Element {
  const id = useId();
  return (
    <label for={id}>
      <span>{label}</span>
      <input
        id={id}
        value={value}
        onInput={(e) => set(e.currentTarget.value)}
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
      />
    </label>
  );
}

/** text: why it was refused, or a warning that came with the yes. */
interface Outcome {
  taken: boolean;
  text: string;
}

function Form<T>({deed, told}: {deed: Deed<T>; told: (outcome: Outcome) => void}): JSX.Element {
  const {stale} = useLive();
  const [busy, setBusy] = useState(false);
  const [round, setRound] = useState(0);
  const {seen, error} = useDryRun(deed, stale || busy, round);
  const [reason, setReason] = useState('');
  const [typed, setTyped] = useState({word: '', terms: ''});
  const terms = seen && deed.terms(seen);
  const outdated = typed.word !== '' && terms !== null && typed.terms !== terms;
  const word = outdated ? '' : typed.word;
  const long = new TextEncoder().encode(reason.trim()).length > REASON_BYTES_MAX;
  const blocked = seen !== null && deed.blocked(seen);
  const ready = seen !== null && !blocked && !stale && !busy && !long && reason.trim().length >= 3 && word.trim() === deed.word;
  const send = (event: Event): void => {
    event.preventDefault();
    if (!ready) return;
    setBusy(true);
    ask<One<{warning?: string | null}>>(deed.path, deed.method, {...deed.body(seen), reason: reason.trim()}).then(
      ({item}) => told({taken: true, text: item.warning ?? ''}),
      (thrown: unknown) => {
        const {status, code, message} = refusalOf(thrown);
        const unsure = status === 0 || code === 'garbled' || status >= 500;
        const advice = '. The action may still have succeeded, so check the view Audit before you try again';
        told({taken: false, text: unsure ? message + advice : message});
        setTyped({word: '', terms: ''});
        setRound(round + 1);
        setBusy(false);
      },
    );
  };
  const note = [
    stale && 'Actions are disabled until gtmd answers again.',
    error,
    blocked && 'This action is blocked now.',
    outdated && 'The result of the dry run has changed since you began to type. Read it again.',
    long && `The reason can have at most ${REASON_BYTES_MAX} bytes.`,
  ].find(Boolean);
  return (
    <form class="typed" onSubmit={send} aria-label={deed.label}>
      {seen ? <div class="dry-run">{deed.show(seen)}</div> : error ? null : <Loading />}
      <div role="alert">{note ? <Refused text={note} /> : null}</div>
      {seen && !blocked ? (
        <>
          <Field label="Reason, for the audit chain" value={reason} set={setReason} />
          <Field
            label={`To confirm, type ${deed.word}`}
            value={word}
            set={(value) => setTyped({word: value, terms: terms ?? ''})}
          />
          <button class={deed.danger ? 'button danger' : 'button'} type="submit" disabled={!ready}>
            {deed.label}
          </button>
        </>
      ) : null}
    </form>
  );
}

/**
 * open: the form is there at once, else behind a button. over: nothing is left to do; the focus and the outcome stay.
 * second: an action above it has already said why this person gets only the command.
 */
export function Act<T>({
  deed,
  open,
  over,
  second,
}: {
  deed: Deed<T>;
  open?: boolean;
  over?: boolean;
  second?: boolean;
}): JSX.Element {
  const live = useLive();
  const why = whyNot(live, deed);
  const which = `${deed.path} ${deed.label}`;
  const box = useRef<HTMLDivElement>(null);
  const [opened, setOpened] = useState<string | null>(null);
  // Kept here, not in the form: that goes when the deed was done after all, and has become its opposite.
  const [done, setDone] = useState<(Outcome & {about: string; label: string}) | null>(null);
  const about = deed.about ?? deed.path;
  const just = done?.about === about ? done : null;
  const shown = !over && (open ? !just?.taken : opened === which);
  const told = (outcome: Outcome): void => {
    setDone({...outcome, about, label: deed.label});
    if (!outcome.taken) return;
    setOpened(null);
    box.current?.focus({preventScroll: true}); // the form, which had the focus, goes
  };
  const toggle = (): void => {
    setOpened(shown ? null : which);
    setDone(null);
  };
  return (
    <div class="act" ref={box} tabIndex={-1}>
      {why || open || over ? null : (
        <button class="quiet-button" type="button" aria-expanded={shown} disabled={live.stale && !shown} onClick={toggle}>
          {deed.label}…
        </button>
      )}
      <div role="status">
        {just ? (
          <p class="gate-line">
            <Sym state={!just.taken ? 'blocked' : just.text ? 'degraded' : 'ok'} />
            <span>
              {just.label}: <Prose text={just.text || 'gtmd has accepted the request'} />.
            </span>
          </p>
        ) : null}
      </div>
      {!why && shown ? <Form key={which} deed={deed} told={told} /> : null}
      {why && live.session && !second ? <p class="note why-not">{why}</p> : null}
      {why || shown ? <Cli text={deed.cli} /> : null}
    </div>
  );
}

/** Draining, or withdrawing whatever order there is. of: a region, or a pool and an endpoint. */
export function orderDeed(of: [string] | [string, string], order: string): Deed<OrderChange> {
  const [first, second] = of;
  const name = second ?? first;
  const drains = order === 'auto';
  return {
    label: drains ? `Drain ${name}` : `Clear the override on ${name}`,
    word: name,
    cli: second
      ? command('endpoint', drains ? 'drain' : 'auto', of.join('/'))
      : command('region', drains ? 'drain' : 'undrain', first),
    method: 'PUT',
    route: second ? '/pools/{pool}/endpoints/{endpoint}/admin' : '/regions/{region}/admin',
    path: second ? `/pools/${first}/endpoints/${second}/admin` : `/regions/${first}/admin`,
    body: () => ({state: drains ? 'drain' : 'auto'}),
    show: (seen) => (
      <>
        <p>
          Dry run: {count(seen.serving_after, 'endpoint')} would get traffic, compared with {seen.serving_before} now.{' '}
          <Prose text={seen.warning} />
        </p>
        {seen.effects?.length ? (
          <p>
            This changes the traffic of{' '}
            {listed(
              seen.effects.map(({endpoint}) => endpoint),
              20,
              seen.effects.length + (seen.effects_more ?? 0),
            )}
            .
          </p>
        ) : null}
        {seen.ends_drill ? <p>This aborts {seen.ends_drill}.</p> : null}
        {seen.before.state === 'auto' ? null : (
          <p>
            This ends the override “{seen.before.state}” by {seen.before.owner}
            {seen.before.reason ? `: ${seen.before.reason}` : ''}
          </p>
        )}
        <Gates gates={seen.rules} />
      </>
    ),
    blocked: (seen) => seen.blocked_by.length > 0,
    terms: (seen) =>
      JSON.stringify([seen.before, seen.warning, seen.serving_before, seen.serving_after, seen.rules.map((rule) => rule.state)]),
  };
}
