// SPDX-License-Identifier: Apache-2.0
//
// What is in this zone? Is it signed, what do its keys wait for, and what must I do? It only reads: changes take gtmctl.
import type {JSX} from 'preact';
import {useRef} from 'preact/hooks';
import {useLive, useNowMs, useRead, useVersion} from '../live/live.ts';
import {Choice} from '../parts/choice.tsx';
import {go, useAddress} from '../parts/hooks.ts';
import {Empty, Loaded, Loading, Remark} from '../parts/states.tsx';
import {Sym} from '../parts/sym.tsx';
import {Pager, RowButton, Table} from '../parts/table.tsx';
import {Cli, Folded, Prose, Section, When} from '../parts/text.tsx';
import {address, command, count, query, UNKNOWN, visible} from '../say/words.ts';
import {AT_PARENT, type Held, nextOf, parentOf, problemsOf, remarkOf, standingOf, stateOfNode, waitOf} from '../say/zones.ts';
import type {Keys, KeysBrief, Many, One, Overview, Zone} from '../shapes.ts';
import {Records, ZoneFacts} from './zones_records.tsx';

const PAGE = 50;
const KEYS_MAX = 1000;
const LISTS_MS = 15_000;
const KEYS_MS = 5000; // no event tells that another node or the parent has followed

function Wait({keys}: {keys: KeysBrief}): JSX.Element {
  return <Prose text={waitOf(keys, useNowMs())} />;
}

function Head({held, now}: {held: Held; now: Overview}): JSX.Element {
  const {state, text} = standingOf(held, now);
  const {zone, keys} = held;
  return (
    <>
      <h1 class="title zone-head">
        <Sym state={state} />
        <span>
          Zone <span class="name">{held.name}</span> {text}
        </span>
      </h1>
      {zone?.dnssec === 'signed' && zone.signatures_end ? (
        <p class="lead tight">
          Its signatures on this node are valid until <When time={zone.signatures_end} />, and are due for renewal long before
          that.
        </p>
      ) : null}
      {keys?.waits_for ? (
        <p class="lead tight">
          The zone <Wait keys={keys} />.
        </p>
      ) : null}
      {problemsOf(now, held.name).map((problem) => (
        <Remark key={[problem.name, ...problem.nodes].join(' ')} {...remarkOf(problem)} />
      ))}
    </>
  );
}

function Next({held}: {held: Held}): JSX.Element {
  const {text, cli} = nextOf(held);
  return (
    <>
      {text ? <p class="lead tight">{text}</p> : null}
      {cli ? <Cli text={cli} /> : null}
    </>
  );
}

function Ds({keys}: {keys: Keys}): JSX.Element {
  return (
    <Section title="DS record" note={keys.ds.length ? 'Give this to your registrar.' : null}>
      <Remark {...parentOf(keys)} />
      {keys.ds.map(({record, tag, algorithm, algorithm_name: name, digest_type: type}) => (
        <div key={record} class="ds">
          <Cli text={record} record />
          <p class="note">
            key tag {tag}, algorithm {algorithm} ({name}), digest type {type}
          </p>
        </div>
      ))}
      {keys.ds.length ? null : (
        <p class="note more">
          {keys.wants_ds
            ? `The DS record is shown when it is safe to give to the parent zone. The zone waits for ${keys.waits_for ?? 'the next step'}.`
            : 'The parent zone should have no DS record.'}
        </p>
      )}
    </Section>
  );
}

function KeyParts({keys}: {keys: Keys}): JSX.Element {
  return (
    <>
      <Ds keys={keys} />
      <Section title="DNSSEC keys">
        <Table
          caption={`Keys of ${keys.zone}`}
          class="groups keys"
          items={keys.keys}
          keyOf={({tag, algorithm}) => `${tag} ${algorithm}`}
          columns={[
            {title: 'Key', cell: ({role, tag}) => `${role.toUpperCase()} ${tag}`},
            {title: 'Phase', cell: ({phase}) => phase},
            {title: 'Purpose', cell: ({job, hook}) => (hook ? `${job}, through the hook ${hook}` : job)},
            {title: 'DS', cell: ({at_parent: at}) => (at ? AT_PARENT[at] : 'not needed')},
            {title: 'Algorithm', cell: ({algorithm}) => algorithm},
            {title: 'Created', class: 'n', cell: ({made}) => <When time={made} />},
          ]}
        />
      </Section>
      <Section
        title="Signatures on each node"
        note={
          <>
            The keys have been at step {keys.step} since <When time={keys.since} />.
          </>
        }
      >
        <Table
          caption={`What each node serves of ${keys.zone}`}
          class="groups servers"
          items={[...keys.nodes].sort((a, b) => a.node.localeCompare(b.node))}
          keyOf={({node}) => node}
          columns={[
            {
              title: 'Node',
              cell: (node) => (
                <span class="member">
                  <Sym state={stateOfNode(node, keys)} />
                  {node.node}
                </span>
              ),
            },
            {title: 'Step', cell: ({step}) => step || UNKNOWN},
            {title: 'Serves', cell: ({serves}) => serves},
            {title: 'Signed until', class: 'n', cell: ({first_end: end}) => <When time={end} />},
          ]}
        />
        <Cli text={command('zone', 'keys', keys.zone)} />
      </Section>
    </>
  );
}

function ZoneTable({all, chosen, now, after}: {all: Held[]; chosen: string; now: Overview; after: string | null}): JSX.Element {
  return (
    <Table
      caption="Zones"
      class="groups zones"
      items={all}
      keyOf={({name}) => name}
      chosen={chosen}
      columns={[
        {
          title: 'Zone',
          cell: ({name}) => (
            <RowButton
              on={name === chosen}
              choose={() => {
                go(address('zones', {zone: name, after}));
                scrollTo(0, 0);
              }}
            >
              {name}
            </RowButton>
          ),
        },
        {
          title: 'State',
          cell: (held) => (
            <span class="member">
              <Sym state={standingOf(held, now).state} />
              {standingOf(held, now).text}
              {held.keys?.waits_for ? (
                <small>
                  <Wait keys={held.keys} />
                </small>
              ) : null}
            </span>
          ),
        },
        {title: 'Signed until', class: 'n', cell: ({zone}) => <When time={zone?.signatures_end ?? null} />},
      ]}
    />
  );
}

function Chosen({held, now, version}: {held: Held; now: Overview; version: string}): JSX.Element {
  const searched = useRef(useAddress().chosen('search')).current; // a link to a record shows the records first
  const path = `/zones/${encodeURIComponent(held.name)}`;
  const read = useRead<One<Keys>>(`${path}/keys`, version, {everyMs: KEYS_MS});
  const unlisted = useRead<One<Zone>>(held.zone ? null : path, version); // it may be on another page
  const none = read.error?.status === 404;
  const fresh = {name: held.name, zone: held.zone ?? unlisted.data?.item, keys: none ? null : (read.data?.item ?? held.keys)};
  // A new key would not fit a DS that is there already: the problem says what to do.
  const urgent = problemsOf(now, held.name).some(({name, severity}) => severity === 'critical' || name === 'DomainWouldBreak');
  if (!fresh.zone && unlisted.error?.status !== 404)
    return (
      <Loaded read={unlisted} whole>
        {() => null}
      </Loaded>
    );
  if (none && !fresh.zone) return <h1 class="title">There is no zone {visible(held.name)}</h1>;
  const {zone} = fresh;
  const plain = none && zone && !zone.dnssec && !urgent;
  const records = zone?.state === 'serving' ? <Records zone={zone} version={version} /> : null;
  return (
    <>
      <Head held={fresh} now={now} />
      {read.data || (none && !urgent && !plain) ? <Next held={fresh} /> : null}
      {zone ? <ZoneFacts zone={zone} version={version} /> : null}
      {searched ? records : null}
      {none ? null : <Loaded read={read}>{({item}) => (item.keys.length ? <KeyParts keys={item} /> : null)}</Loaded>}
      {searched ? null : records}
      {plain ? (
        <Folded title="DNSSEC" note="This zone is not signed.">
          <Next held={fresh} />
        </Folded>
      ) : null}
    </>
  );
}

export function ZonesView({now}: {now: Overview}): JSX.Element {
  const {chosen} = useAddress();
  const after = chosen('after');
  const opened = useRef<string | null>(null); // the zone must not change under somebody who waits for its DS
  const told = useLive().feed.events.filter(({subject}) => subject.startsWith('zone/'));
  const troubles = now.problems.filter(({subject}) => subject.startsWith('zone/')).map(({name}) => name);
  const version = [useVersion('intent'), told.at(-1)?.id, ...troubles].join(' ');
  const zones = useRead<Many<Zone>>(`/zones${query({limit: PAGE, after})}`, version, {everyMs: LISTS_MS, keep: true});
  const keys = useRead<Many<KeysBrief>>(`/dnssec${query({limit: KEYS_MAX})}`, version, {everyMs: LISTS_MS});
  if (!keys.data && !keys.error) return <Loading whole />;
  return (
    <Loaded read={zones} whole>
      {({items, next}) => {
        const briefs = keys.data?.items ?? [];
        const all: Held[] = items.map((zone) => ({name: zone.name, zone, keys: briefs.find((one) => one.zone === zone.name)}));
        for (const one of after || next != null ? [] : briefs)
          if (one.state !== 'unsigned' && !all.some(({name}) => name === one.zone)) all.push({name: one.zone, keys: one});
        const first = all.find(({name}) => problemsOf(now, name).length) ?? all.find((one) => one.keys?.waits_for);
        opened.current ??= (first ?? all.find(({zone}) => zone?.dnssec) ?? all[0])?.name ?? null;
        const name = chosen('zone') ?? opened.current;
        if (!name)
          return <Empty title="No zone yet" text="Add a zone to cluster.yaml, and apply the file." cli="gtmctl zone list" />;
        const held = all.find((one) => one.name === name) ?? {name};
        return (
          <div class="zone">
            {all.length > 1 && all.includes(held) ? (
              <Choice
                label="Zone"
                options={all.map((one) => [one.name, one.name])}
                value={name}
                choose={(zone) => go(address('zones', {zone, after}))}
              />
            ) : null}
            <Chosen key={name} held={held} now={now} version={version} />
            {all.length > 1 || after || all[0] !== held ? (
              <Section
                title="All zones"
                note={`${count(Math.max(all.length, now.status.zones), 'zone')}. Select a zone to see its records and keys.`}
              >
                {keys.error ? <Loaded read={keys}>{() => null}</Loaded> : null}
                <ZoneTable all={all} chosen={name} now={now} after={after} />
                <Pager of="zones" first={!after} next={next} at={(to) => address('zones', {zone: name, after: to})} />
              </Section>
            ) : null}
          </div>
        );
      }}
    </Loaded>
  );
}
