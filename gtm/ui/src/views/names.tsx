// SPDX-License-Identifier: Apache-2.0
//
// Where does this client go, and why? Which names are hurt?
import type {JSX} from 'preact';
import {nowMs, type Read, useRead, useVersion} from '../live/live.ts';
import {go, useAddress, useWidth} from '../parts/hooks.ts';
import {Loaded, Remark} from '../parts/states.tsx';
import {Sym} from '../parts/sym.tsx';
import {Pager, RowButton, Table} from '../parts/table.tsx';
import {Cli, Prose, Section} from '../parts/text.tsx';
import {headOf, placeOf, remarksOf, withDrills, withReach} from '../say/explain.ts';
import {downOf} from '../say/verdict.ts';
import {address, command, count, listed, NB, num, percent, percents, query, rate, UNKNOWN} from '../say/words.ts';
import type {Explanation, FollowedPolicy, Many, Name, One, Overview, Region, Stop} from '../shapes.ts';

const PAGE = 50;
const FIGURES_MS = 60_000;
const TYPES = ['A', 'AAAA', 'HTTPS', 'CNAME'];
// Networks that have long belonged to universities and telephone companies.
const EXAMPLES = [
  ['the USA', '12.0.0.0/24'],
  ['Brazil', '200.160.0.0/24'],
  ['Ireland', '134.226.0.0/24'],
  ['Germany', '80.146.0.0/24'],
  ['Singapore', '203.116.0.0/24'],
  ['Japan', '133.11.0.0/24'],
] as const;
const ALL_DOWN: Record<string, string> = {
  fail_open: 'all addresses',
  last_good: 'last good answer',
  fail_closed: 'SERVFAIL',
  backup: 'backup pool',
};

interface Question {
  name: string;
  type: string;
  client: string;
}
type Ask = (changes: Record<string, string | null>) => void;

const valueOf = (form: HTMLFormElement, name: string): string => (form.elements.namedItem(name) as HTMLInputElement).value.trim();

function Form({question, ask}: {question: Question; ask: Ask}): JSX.Element {
  const submit = (event: SubmitEvent): void => {
    const form = event.currentTarget as HTMLFormElement;
    event.preventDefault();
    ask({name: valueOf(form, 'q-name'), type: valueOf(form, 'q-type'), client: valueOf(form, 'q-client')});
  };
  // What is being typed is the browser's: only another question in the address replaces it.
  const fill =
    (value: string) =>
    (input: HTMLInputElement | HTMLSelectElement | null): void => {
      if (input && input.dataset.asked !== value) input.value = input.dataset.asked = value;
    };
  const plain = {autocomplete: 'off', autocapitalize: 'off', spellcheck: false, required: true, maxLength: 300} as const;
  return (
    <form class="ask" onSubmit={submit}>
      <label class="grow">
        <span>Name</span>
        <input name="q-name" ref={fill(question.name)} {...plain} />
      </label>
      <label>
        <span>Type</span>
        <select name="q-type" ref={fill(question.type)}>
          {[...new Set([...TYPES, question.type])].map((type) => (
            <option key={type}>{type}</option>
          ))}
        </select>
      </label>
      <label class="grow">
        <span>Client address or network</span>
        <input name="q-client" ref={fill(question.client)} {...plain} />
      </label>
      <button class="button" type="submit">
        Explain
      </button>
      <p class="examples">
        A client in{' '}
        {EXAMPLES.map(([place, client]) => (
          <button
            key={client}
            type="button"
            class="quiet-button"
            aria-pressed={question.client === client}
            onClick={() => ask({client})}
          >
            {place}
          </button>
        ))}
      </p>
    </form>
  );
}

function StopMark({stop, x, small}: {stop: Stop; x: number; small: boolean}): JSX.Element {
  const far = stop.km === null || (small && stop.why) ? '' : `${num(stop.km)}${NB}km`;
  const part = stop.share && stop.share < 1 ? percent(stop.share) : '';
  return (
    <g class={`stop ${stop.state}`}>
      {stop.state === 'skipped' ? (
        <>
          <rect x={x - 7} y="45" width="14" height="14" rx="3" />
          <path class="cut" d={`M${x - 3} 49l6 6m0-6l-6 6`} />
        </>
      ) : (
        <circle cx={x} cy="52" r={stop.state === 'chosen' ? 8 : 5} />
      )}
      <text x={x} y="77" class="stop-name">
        {stop.region}
      </text>
      <text x={x} y="93" class="stop-more">
        {[small && part ? '' : far, part, stop.why].filter(Boolean).join(', ')}
      </text>
    </g>
  );
}

/** The way of one client: past what cannot serve it, to the first that can. */
function Way({x}: {x: Explanation}): JSX.Element {
  const [box, width] = useWidth();
  const small = width < 560;
  const edge = small ? 36 : 56;
  const room = Math.max(2, Math.floor((width - 2 * edge) / (small ? 72 : 130)));
  const from = Math.max(0, x.route.findIndex((stop) => stop.state === 'chosen') + 1 - room);
  const stops = x.route.slice(from, from + room);
  const step = Math.min(170, (width - 2 * edge) / stops.length);
  const at = (i: number): number => edge + (i + 1) * step;
  return (
    <div
      class="fit"
      ref={box}
      role="img"
      aria-label={listed(
        x.route.map((stop) => `${stop.region} ${stop.state}`),
        12,
      )}
    >
      {width ? (
        <svg width={width} height="104" aria-hidden="true">
          <line x1={edge} x2={at(stops.length - 1)} y1="52" y2="52" class="rail" />
          {stops.map((stop, i) =>
            stop.state === 'skipped' ? (
              <path key={i} class="try" d={`M${edge + 4} 44Q${(edge + at(i)) / 2} ${Math.max(0, 26 - 12 * i)} ${at(i) - 5} 41`} />
            ) : stop.state === 'chosen' ? (
              <g key={i}>
                <path class="way" d={`M${edge} 42C${edge + step * 0.3} 4 ${at(i) - step * 0.3} 4 ${at(i)} 38`} />
                <path class="way-head" d={`M${at(i)} 43l-5.5 -9h11z`} />
              </g>
            ) : null,
          )}
          <g class="stop client">
            <circle cx={edge} cy="52" r="6" />
            <text x={edge} y="77" class="stop-name">
              {small || placeOf(x).length > 14 ? (x.client.country ?? '?') : placeOf(x)}
            </text>
            <text x={edge} y="93" class="stop-more">
              client
            </text>
          </g>
          {stops.map((stop, i) => (
            <StopMark key={stop.region} stop={stop} x={at(i)} small={small} />
          ))}
        </svg>
      ) : null}
    </div>
  );
}

function Answer({
  read,
  lost,
  regions,
}: {
  read: Read<One<Explanation>>;
  lost: (name: string) => boolean;
  regions: Region[];
}): JSX.Element {
  if (read.error?.status === 400) {
    const example = 'For example: www.example.com, A, 134.226.0.0/24.';
    return (
      <p class="refused" role="alert">
        <Sym state="blocked" />
        <span>
          {read.error.message.replace(/\.$/, '')}. {example}
        </span>
      </p>
    );
  }
  return (
    <Loaded read={read}>
      {({item: x}) => (
        <div class="answer">
          <h2 aria-live="polite">
            <Sym state={headOf(x, lost(x.name)).state} />
            <span>
              <Prose text={headOf(withReach(withDrills(x, regions)), lost(x.name)).text} names={[x.name.replace(/\.$/, '')]} />
            </span>
          </h2>
          {x.route.length ? <Way x={withReach(withDrills(x, regions))} /> : null}
          {remarksOf(x, nowMs()).map((said) => (
            <Remark key={said.text} {...said} />
          ))}
          <ol class="steps">
            {x.stages.map(({text, kind}, i) => (
              <li key={i} class={kind}>
                <Prose text={text} />
              </li>
            ))}
          </ol>
          <p class="wire">
            <b>{x.answer.rcode}</b> {x.answer.extended_error ? <code>{x.answer.extended_error.text}</code> : null}
            <span class="note"> {x.answer.scope === undefined ? '' : `ECS scope /${x.answer.scope}`}</span>
            {x.answer.records.map(({name, ttl_seconds: ttl, type, data}, i) => (
              <code key={i} class="record">
                {name} {ttl} {type} {data}
              </code>
            ))}
          </p>
          <Cli text={command('explain', x.name.replace(/^-/, '\\045'), x.type, '--client', x.client.subnet)} />
        </div>
      )}
    </Loaded>
  );
}

function Users({name: {state, why, users}}: {name: Name}): JSX.Element {
  if (state === 'unserved')
    return (
      <span class="bad-text">
        <Sym state="down" />
        <span>
          not served: <Prose text={why} />
        </span>
      </span>
    );
  const largest = [...(users ?? [])].sort((a, b) => b.share - a.share);
  const parts = percents(largest.map(({share}) => share));
  return (
    <>
      {largest.length ? (
        <span class="stack">
          <span class="stack-bar" aria-hidden="true">
            {largest.slice(0, 8).map(({region, share}) => (
              <i key={region} style={{width: `${share * 100}%`}} />
            ))}
          </span>
          <span class="stack-text">
            <Prose
              text={listed(
                largest.map(({region}, i) => `${region}${NB}${parts[i] ?? ''}`),
                6,
              )}
            />
          </span>
        </span>
      ) : (
        <span class="note">no recent queries</span>
      )}
      {state === 'degraded' ? (
        <small>
          <Sym state="degraded" label="degraded" /> <Prose text={why} />
        </small>
      ) : null}
    </>
  );
}

function NameTable({names, chosen, ask}: {names: Name[]; chosen: string; ask: Ask}): JSX.Element {
  return (
    <Table
      caption="Dynamic names"
      class="names"
      items={names}
      keyOf={(name) => `${name.name} ${name.types.join(' ')}`}
      chosen={names.filter((name) => name.name === chosen).map((name) => `${name.name} ${name.types.join(' ')}`)[0]}
      columns={[
        {
          title: 'Name',
          cell: ({name, types}) => (
            <RowButton on={name === chosen} choose={() => ask({name, type: types[0] ?? 'A'})}>
              {name}
              <small>{types.join(' ')}</small>
            </RowButton>
          ),
        },
        {
          title: 'Policy',
          cell: ({policy, steer, group, role}) =>
            group ? (
              <>
                <a href={address('data', {group})}>database {group}</a>
                <small>{role}</small>
              </>
            ) : (
              <>
                {policy}
                <small>{steer}</small>
              </>
            ),
        },
        {title: 'Users go to', class: 'wide-cell', cell: (name) => <Users name={name} />},
        {
          title: 'If all are down',
          class: 'hide-m',
          cell: ({group, all_down: all}) => (group ? 'SERVFAIL' : (ALL_DOWN[all ?? ''] ?? all)),
        },
        {title: 'TTL', class: 'n hide-s', cell: ({ttl_seconds: ttl}) => `${ttl}${NB}s`},
        {
          title: 'Queries',
          class: 'n hide-s',
          cell: ({questions_per_s: perS, shared}) => (
            <>
              {perS === null ? UNKNOWN : rate(perS)}
              {shared && shared > 1 ? <small>shared by {count(shared, 'name')}</small> : null}
            </>
          ),
        },
      ]}
    />
  );
}

function Followed(): JSX.Element | null {
  const followed = useRead<Many<FollowedPolicy>>(`/policies${query({limit: PAGE, followed: 'true'})}`, useVersion('intent')).data;
  if (!followed?.items.length) return null;
  return (
    <Section
      title="Names at DNS providers"
      note={`These providers answer by themselves, and poll the status endpoints.${followed.next ? ' For the rest, run gtmctl policy list.' : ''}`}
    >
      <Table
        caption="Names at DNS providers"
        class="names"
        items={followed.items}
        keyOf={(policy) => policy.name}
        columns={[
          {title: 'Name', cell: ({followed_by: by}) => by.name},
          {title: 'Provider', cell: ({followed_by: by}) => by.provider},
          {
            title: 'Policy',
            cell: ({name, steer, pool}) => (
              <>
                {name}
                <small>
                  {steer}, pool {pool}
                </small>
              </>
            ),
          },
          {title: 'Follows within', class: 'n hide-s', cell: ({followed_by: by}) => `${by.within_seconds}${NB}s`},
          {title: 'TTL', class: 'n hide-s', cell: ({ttl_seconds: ttl}) => `${ttl}${NB}s`},
        ]}
      />
    </Section>
  );
}

function Search({search, ask}: {search: string; ask: Ask}): JSX.Element {
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    ask({search: valueOf(event.currentTarget as HTMLFormElement, 'search'), after: null});
  };
  return (
    <form class="ask" role="search" aria-label="Dynamic names" onSubmit={submit}>
      <label class="grow">
        <span>Part of a name</span>
        <input key={search} name="search" type="search" defaultValue={search} maxLength={253} />
      </label>
      <button class="button" type="submit">
        Find
      </button>
    </form>
  );
}

function Head({total}: {total: number}): JSX.Element {
  return (
    <>
      <h1 class="title">{total ? 'Where does a client go, and why?' : 'No dynamic name yet'}</h1>
      {total ? null : (
        <p class="lead">Add a name with a policy to a zone in cluster.yaml. This view also explains static names.</p>
      )}
    </>
  );
}

export function NamesView({now}: {now: Overview}): JSX.Element {
  const {chosen} = useAddress();
  const version = useVersion('names', 'intent');
  const total = now.names?.total ?? 0;
  const search = chosen('search');
  const after = chosen('after');
  const names = useRead<Many<Name>>(`/names${query({limit: PAGE, after, search})}`, version, {everyMs: FIGURES_MS, keep: true});
  const down = downOf(now);
  const lost =
    names.data?.items.filter(({group, role, state}) => role === 'writer' && state !== 'unserved' && down.includes(group ?? '')) ??
    [];
  const first = names.data?.items.find(({name}) => !name.startsWith('*'));
  const question = {
    name: chosen('name') ?? first?.name ?? '',
    type: chosen('type') ?? first?.types[0] ?? 'A',
    client: chosen('client') ?? EXAMPLES[2][1],
  };
  const answer = useRead<One<Explanation>>(
    question.name ? `/explain${query({...question})}` : null,
    `${version} ${now.status.revision}`,
    {keep: true},
  );
  const ask: Ask = (changes) => go(address('names', {...question, search, after, ...changes}));
  const page = (to: number | null): string => address('names', {...question, search, after: to});
  return (
    <>
      <Head total={total} />
      <Form question={question} ask={ask} />
      {question.name ? (
        <Answer read={answer} regions={now.regions} lost={(name) => lost.some((one) => `${one.name}.` === name)} />
      ) : null}
      {total ? (
        <Section title="Dynamic names" note={`${count(total, 'name')}, with affected ones first. Select a name to explain it.`}>
          {total > PAGE || search ? <Search search={search ?? ''} ask={ask} /> : null}
          <Loaded read={names}>
            {({items, next}) => (
              <>
                {items.length ? (
                  <NameTable
                    names={items.map((name) =>
                      lost.includes(name) ? {...name, state: 'unserved', why: 'its primary accepts no writes'} : name,
                    )}
                    chosen={question.name}
                    ask={ask}
                  />
                ) : (
                  <p class="note more">No name matches.</p>
                )}
                <Pager of="names" first={!after} next={next} at={page} />
              </>
            )}
          </Loaded>
        </Section>
      ) : null}
      <Followed />
    </>
  );
}
