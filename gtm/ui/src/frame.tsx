// SPDX-License-Identifier: Apache-2.0
//
// What is around every view: the menu, the headline in one line, and whether all this is live. A new view is a row in VIEWS.
import type {ComponentChildren, JSX} from 'preact';
import {useEffect, useErrorBoundary, useLayoutEffect, useRef, useState} from 'preact/hooks';
import {type Feed, isShutOut, type Live, refusalOf, signOut, tryAgain, useLive, useNowMs} from './live/live.ts';
import {useAddress} from './parts/hooks.ts';
import {Loading} from './parts/states.tsx';
import {Sym} from './parts/sym.tsx';
import {Age, Cli, Naming, Prose, When} from './parts/text.tsx';
import {WayIn} from './parts/way_in.tsx';
import {markOfDrills} from './say/drills.ts';
import {markOfNodes, missingOf} from './say/nodes.ts';
import {namesOf} from './say/prose.ts';
import {markOfRevisions} from './say/revisions.ts';
import {markOfRoom} from './say/room.ts';
import type {Said} from './say/states.ts';
import {verdictOf} from './say/verdict.ts';
import {address, clock, num, sentence, type View} from './say/words.ts';
import {markOfZones} from './say/zones.ts';
import type {Overview, Session} from './shapes.ts';
import {AuditView} from './views/audit.tsx';
import {CapacityView} from './views/capacity.tsx';
import {DataView} from './views/data.tsx';
import {DrillsView} from './views/drills.tsx';
import {HealthView} from './views/health.tsx';
import {NamesView} from './views/names.tsx';
import {NodesView} from './views/nodes.tsx';
import {OperationsView} from './views/operations.tsx';
import {OverviewView} from './views/overview.tsx';
import {PeopleView} from './views/people.tsx';
import {SearchField, SearchView} from './views/search.tsx';
import {ZonesView} from './views/zones.tsx';

const ENDS_SOON_MS = 15 * 60_000;

const markOf = (...marks: [number | undefined, Said['state'], string][]): Said | null =>
  marks.flatMap(([n, state, word]) => (n ? [{state, text: `${num(n)} ${word}`}] : []))[0] ?? null;
const brokenOf = (now: Overview): string | undefined => now.problems.find((problem) => problem.name === 'AuditBroken')?.detail;
const operationsIn = (now: Overview, state: string): number =>
  now.operations.filter((operation) => operation.state === state).length;

const VIEWS: Record<View, {title: string; draw: (props: {now: Overview}) => JSX.Element; mark?: (now: Overview) => Said | null}> =
  {
    overview: {title: 'Overview', draw: OverviewView},
    names: {title: 'Names', draw: NamesView, mark: ({names}) => markOf([names?.unserved, 'down', 'not served'])},
    zones: {title: 'Zones', draw: ZonesView, mark: markOfZones},
    health: {
      title: 'Health',
      draw: HealthView,
      mark: ({status: {endpoints: e}}) => markOf([e.down, 'down', 'down'], [e.degraded, 'degraded', 'degraded']),
    },
    data: {
      title: 'Databases',
      draw: DataView,
      mark: ({status: {groups: g}}) =>
        markOf([g?.approvals, 'waits', 'waiting'], [g?.down, 'down', 'down'], [g?.degraded, 'degraded', 'degraded']),
    },
    operations: {
      title: 'Operations',
      draw: OperationsView,
      mark: (now) => markOf([operationsIn(now, 'PARKED'), 'waits', 'waiting'], [operationsIn(now, 'RUNNING'), 'run', 'running']),
    },
    drills: {title: 'Drills', draw: DrillsView, mark: markOfDrills},
    capacity: {title: 'Capacity', draw: CapacityView, mark: markOfRoom},
    nodes: {title: 'Hosts', draw: NodesView, mark: markOfNodes},
    people: {title: 'People', draw: PeopleView},
    audit: {
      title: 'Audit',
      draw: AuditView,
      mark: (now) => (brokenOf(now) ? {state: 'down', text: 'broken'} : markOfRevisions(now)),
    },
    search: {title: 'Search', draw: SearchView},
  };

function Facts({now, session}: {now: Overview; session: Session | null}): JSX.Element {
  const {cluster, node} = now.status;
  const [refused, setRefused] = useState('');
  const missing = missingOf(now);
  const away = cluster?.store.link === 'away';
  const nodes =
    cluster?.mode === 'isolated' ? 'unknown' : `${cluster?.nodes.total ?? 1} up${missing ? `, ${missing} missing` : ''}`;
  const facts: [title: string, value: string | null | undefined, warns?: boolean][] = [
    ['This node', node],
    ['Nodes', cluster ? nodes : 'standalone', missing > 0],
    [
      'etcd',
      now.etcd && (away ? 'no quorum seen' : `${now.etcd.up} of ${now.etcd.members} up`),
      away || now.etcd?.up !== now.etcd?.members,
    ],
    ['Leader', cluster && (cluster.leader.node ?? 'none')],
    ['Automation', now.automation.state === 'paused' ? 'paused' : 'on', now.automation.state === 'paused'],
    ['You', session && `${session.name}, ${session.role}`],
  ];
  return (
    <div class="facts">
      <dl>
        {facts.map(([title, value, warns]) =>
          value ? (
            <div key={title}>
              <dt>{title}</dt>
              <dd>
                {warns ? <Sym state="degraded" /> : null}
                {value}
              </dd>
            </div>
          ) : null,
        )}
      </dl>
      {session && session.by !== 'certificate' ? (
        <button
          class="quiet-button"
          type="button"
          onClick={() => void signOut().catch((e: unknown) => setRefused(refusalOf(e).message))}
        >
          Sign out
        </button>
      ) : null}
      {refused ? <p role="alert">{refused}</p> : null}
    </div>
  );
}

function Pages({view, now, chosen}: {view: View; now: Overview | null; chosen: () => void}): JSX.Element {
  return (
    <nav id="pages" aria-label="Views">
      <ul>
        {Object.entries(VIEWS).map(([name, {title, mark}]) => {
          const said = now && mark?.(now);
          return name === 'search' ? null : (
            <li key={name}>
              <a href={`#/${name}`} aria-current={name === view ? 'page' : undefined} onClick={chosen}>
                {title}
                {said ? (
                  <span class="mark">
                    <Sym state={said.state} />
                    {said.text}
                  </span>
                ) : null}
              </a>
            </li>
          );
        })}
      </ul>
    </nav>
  );
}

function Side({
  view,
  live: {
    feed: {overview: now},
    session,
    stale,
  },
}: {
  view: View;
  live: Live;
}): JSX.Element {
  const [open, setOpen] = useState(false);
  const button = useRef<HTMLButtonElement>(null);
  const escape = (event: KeyboardEvent): void => {
    if (event.key !== 'Escape' || !open) return;
    setOpen(false);
    button.current?.focus();
  };
  return (
    <aside id="side" class={`${open ? 'menu-open' : ''} ${stale ? 'is-old' : ''}`} onKeyDown={escape} aria-label="Menu">
      <div class="brand">
        <a href={address('overview')} aria-label="gtm, overview">
          <svg viewBox="0 0 32 32" aria-hidden="true">
            <path d="M6 22 Q16 2 26 22" />
            <circle cx="6" cy="23" r="3.4" />
            <circle cx="26" cy="23" r="3.4" class="to" />
          </svg>
          gtm
        </a>
        <button type="button" id="menu" ref={button} aria-expanded={open} aria-controls="pages" onClick={() => setOpen(!open)}>
          Menu
        </button>
      </div>
      {now ? <SearchField asked={() => setOpen(false)} /> : null}
      <Pages view={view} now={now} chosen={() => setOpen(false)} />
      {now ? <Facts now={now} session={session} /> : null}
    </aside>
  );
}

function Pulse(): JSX.Element {
  return (
    <p class="live">
      <i class="pulse" aria-hidden="true" />
      live, <time>{clock(useNowMs())}</time> UTC
    </p>
  );
}

interface StaleProps {
  feed: Feed;
  now: Overview;
  session: Session | null;
}

/** The node that serves the page may be in the region that is lost: so it says where else to look. */
function Stale({feed: {heardMs, aheadMs, trouble}, now, session}: StaleProps): JSX.Element {
  const others = [...now.elsewhere]
    .sort((a, b) => Number(a.region === now.status.region) - Number(b.region === now.status.region))
    .slice(0, 4);
  const ended = session?.ends && Date.parse(session.ends) <= Date.now() + aheadMs; // then TLS refuses without a word
  const why = isShutOut(trouble)
    ? trouble?.detail
    : ended
      ? `Your ${session.by === 'certificate' ? 'certificate has expired' : 'session has ended'}.`
      : null;
  return (
    <div class="stale">
      <p>
        <b>
          <Sym state="degraded" />
          No update from {now.status.node} for <Age since={heardMs + aheadMs} />. The data below is from <When time={now.now} />.
        </b>
      </p>
      {why ? (
        <WayIn detail={why} />
      ) : (
        <>
          <p>
            {trouble && trouble.code !== 'unreachable' ? <Prose text={`${sentence(trouble.detail)} `} /> : null}
            The web UI keeps trying to reconnect.{' '}
            {(now.status.cluster?.nodes.total ?? 1) > 1
              ? 'The other nodes answer DNS queries without this one.'
              : 'There is no other node, so DNS queries go unanswered if gtmd has stopped.'}
          </p>
          {others.length && session?.by === 'certificate' ? (
            <p>
              Open the web UI of another node:{' '}
              {others.map(({name, api}) => (
                <a key={name} href={`https://${api}/${location.hash}`}>
                  {name}
                </a>
              ))}
            </p>
          ) : others[0] && session?.by === 'login' ? (
            <p>Open the web UI of another node, such as {others[0].name}, and sign in there.</p>
          ) : others[0] ? (
            <p>
              To use another node, such as {others[0].name}, run <code>gtmctl ui</code> with its context.
            </p>
          ) : null}
        </>
      )}
    </div>
  );
}

function Bar({view, live, now}: {view: View; live: Live; now: Overview}): JSX.Element {
  const verdict = verdictOf(now);
  const broken = brokenOf(now);
  const ends = live.session?.ends;
  const soon = ends && Date.parse(ends) - Date.parse(now.now) < ENDS_SOON_MS;
  return (
    <header id="bar">
      <div class="line">
        <p class={live.stale ? 'now-line is-old' : 'now-line'}>
          {view === 'overview' ? null : (
            <>
              <Sym state={verdict.state} />
              <a href={address('overview')}>
                <Prose text={verdict.text} />
              </a>
            </>
          )}
        </p>
        {live.stale ? null : <Pulse />}
      </div>
      {live.stale ? <Stale feed={live.feed} now={now} session={live.session} /> : null}
      {soon && !live.stale ? (
        <p class="chain">
          <Sym state="degraded" />
          <span>
            Your {live.session?.by === 'certificate' ? 'certificate' : 'session'} expires at <When time={ends} />.
          </span>
        </p>
      ) : null}
      {broken && view !== 'audit' ? (
        <p class="chain broken">
          <Sym state="down" />
          <a href={address('audit')}>The audit chain is broken: {broken}</a>
        </p>
      ) : null}
    </header>
  );
}

/** Before anything has come. */
function Outside({
  live: {
    feed: {trouble},
    linkRefused,
  },
}: {
  live: Live;
}): JSX.Element {
  if (!trouble) return <Loading whole />;
  return (
    <div class="blank failed">
      <h1>
        <Sym state="blocked" />
        {isShutOut(trouble) ? 'You are not signed in' : 'The web UI cannot reach gtmd'}
      </h1>
      {isShutOut(trouble) ? (
        <WayIn detail={linkRefused ?? trouble.detail} />
      ) : (
        <>
          <p>
            <Prose text={sentence(trouble.detail)} /> The web UI keeps trying.
          </p>
          <p>
            <button class="button" type="button" onClick={tryAgain}>
              Try again
            </button>
          </p>
        </>
      )}
    </div>
  );
}

/** A view that cannot draw what came, of a later version perhaps, takes neither the verdict nor the menu with it. */
function Guarded({children, round}: {children: ComponentChildren; round: unknown}): JSX.Element {
  const [error, reset] = useErrorBoundary((thrown) => console.error(thrown)) as [unknown, () => void];
  useEffect(() => (error ? reset() : undefined), [round]);
  return error ? (
    <div class="blank failed">
      <h1>
        <Sym state="blocked" />
        This view could not be drawn
      </h1>
      <p>{error instanceof Error ? `${error.message}. ` : ''}If gtmd was upgraded, reload the page.</p>
      <p>
        <button class="button" type="button" onClick={() => location.reload()}>
          Reload
        </button>
      </p>
      <Cli text="gtmctl status" />
    </div>
  ) : (
    <>{children}</>
  );
}

function Page({live}: {live: Live}): JSX.Element {
  const now = live.feed.overview;
  const asked = useAddress().view;
  const view = Object.hasOwn(VIEWS, asked) ? (asked as View) : 'overview';
  const main = useRef<HTMLElement>(null);
  const before = useRef(view);
  const verdict = now && verdictOf(now);
  const Draw = VIEWS[view].draw;
  const state = !verdict ? '' : live.stale ? 'no update from gtmd' : verdict.short;
  useLayoutEffect(() => {
    document.title = [state, view === 'overview' ? '' : VIEWS[view].title, 'gtm'].filter(Boolean).join(' – ');
  }, [state, view]);
  useEffect(() => {
    if (before.current !== view) {
      scrollTo(0, 0);
      main.current?.focus({preventScroll: true});
    }
    before.current = view;
  }, [view]);
  const skip = (event: Event): void => {
    event.preventDefault();
    main.current?.focus();
  };
  return (
    <>
      <a class="skip" href="#main" onClick={skip}>
        Skip to content
      </a>
      <Side view={view} live={live} />
      <div id="page">
        {now ? <Bar view={view} live={live} now={now} /> : null}
        <main id="main" ref={main} tabIndex={-1} class={now && live.stale ? 'is-stale' : ''}>
          {/* Without the shares, which change all the time. */}
          <p class="sr" role="status" id="announced">
            {live.stale ? state : verdict?.text.replace(/; [^;]*%[^;]*/g, '')}
          </p>
          {now ? (
            <Guarded key={view} round={now}>
              <Draw now={now} />
            </Guarded>
          ) : (
            <Outside live={live} />
          )}
        </main>
      </div>
    </>
  );
}

export function Frame(): JSX.Element {
  const live = useLive();
  return (
    <Naming names={live.feed.overview ? namesOf(live.feed.overview) : []}>
      <Page live={live} />
    </Naming>
  );
}
