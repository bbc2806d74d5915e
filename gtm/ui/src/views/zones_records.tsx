// SPDX-License-Identifier: Apache-2.0
//
// Of the view Zones: what a zone is, and its records. gtmd sorts and filters them, and the browser gets one page.
import type {JSX} from 'preact';
import {useRead} from '../live/live.ts';
import {Select} from '../parts/choice.tsx';
import {go, useAddress} from '../parts/hooks.ts';
import {Loaded, Remark} from '../parts/states.tsx';
import {type Column, Pager, Table} from '../parts/table.tsx';
import {Section, When} from '../parts/text.tsx';
import {SEARCH_CHARS_MAX, textOf} from '../say/search.ts';
import {address, count, listed, NB, query, UNKNOWN} from '../say/words.ts';
import type {DnsRecord, RecordList, Zone} from '../shapes.ts';

const PAGE = 25;
const NAME_SERVERS = 8;
const TYPES = ['A', 'AAAA', 'CAA', 'CNAME', 'DS', 'HTTPS', 'MX', 'NS', 'PTR', 'SOA', 'SRV', 'SVCB', 'TLSA', 'TXT'];

const pathOf = ({name}: Zone): string => `/zones/${encodeURIComponent(name)}/records`;
const bare = (name: string): string => name.replace(/(?<=.)\.$/, '');

export function ZoneFacts({zone, version}: {zone: Zone; version: string}): JSX.Element {
  const asked = query({name: '@', type: 'NS', limit: NAME_SERVERS});
  const servers = useRead<RecordList>(zone.state === 'serving' ? pathOf(zone) + asked : null, `${version} ${zone.serial}`).data;
  const names = servers?.items.map(({data}) => bare(data ?? '')) ?? [];
  const facts: [string, JSX.Element | string | false][] = [
    ['Role', zone.role],
    ['Serial', zone.state === 'waiting' ? UNKNOWN : String(zone.serial)],
    ['Name servers', listed(names, NAME_SERVERS, servers?.total) || UNKNOWN],
    ['Last refresh', zone.role === 'secondary' && <When time={zone.refreshed ?? null} />],
    ['Expires', zone.role === 'secondary' && <When time={zone.expires ?? null} />],
  ];
  return (
    <>
      <dl class="zone-facts">
        {facts.map(([title, value]) =>
          value ? (
            <div key={title}>
              <dt>{title}</dt>
              <dd>{value}</dd>
            </div>
          ) : null,
        )}
      </dl>
      {zone.last_error ? <Remark state="degraded" text={`Zone transfer: ${zone.last_error}`} /> : null}
    </>
  );
}

const COLUMNS: Column<DnsRecord>[] = [
  {title: 'Name', cell: ({name}) => bare(name)},
  {title: 'Type', cell: ({type}) => type},
  {
    title: 'TTL',
    class: 'n',
    cell: ({ttl_seconds: ttl, data, policy}) => (data === null && !policy && !ttl ? UNKNOWN : `${ttl}${NB}s`),
  },
  {
    title: 'Data',
    class: 'data',
    cell: ({name, type, data, policy}) =>
      data === null ? (
        <a href={address('names', {name: bare(name), type})}>dynamic name{policy ? `, policy ${policy}` : ''}</a>
      ) : (
        <code>{data}</code>
      ),
  },
];

function Filter({
  search,
  type,
  at,
}: {
  search: string;
  type: string;
  at: (changes: Record<string, string>) => string;
}): JSX.Element {
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    go(at({search: ((event.currentTarget as HTMLFormElement).elements.namedItem('search') as HTMLInputElement).value.trim()}));
  };
  const types = [...new Set(['', ...TYPES, type])].map((one): [string, string] => [one, one || 'all']);
  return (
    <form class="ask" role="search" aria-label="Records" onSubmit={submit}>
      <label class="grow">
        <span>Name or data contains</span>
        <input key={search} name="search" type="search" defaultValue={search} maxLength={SEARCH_CHARS_MAX} autocapitalize="off" />
      </label>
      <Select label="Type" options={types} value={type} choose={(one) => go(at({type: one}))} />
      <button class="button" type="submit">
        Find
      </button>
    </form>
  );
}

export function Records({zone, version}: {zone: Zone; version: string}): JSX.Element {
  const {chosen} = useAddress();
  const here = {zone: zone.name, after: chosen('after'), search: chosen('search'), type: chosen('type')};
  const from = chosen('from');
  const asked = query({order: 'name', search: textOf(here.search ?? ''), type: here.type, after: from, limit: PAGE});
  const read = useRead<RecordList>(pathOf(zone) + asked, `${version} ${zone.serial}`, {keep: true});
  const total = read.error ? undefined : read.data?.total;
  const filtered = Boolean(here.search ?? here.type);
  return (
    <Section
      title="Records"
      note={total === undefined ? null : `${count(total, 'record')}${filtered ? ' found' : ''}, sorted by name.`}
    >
      <Filter search={here.search ?? ''} type={here.type ?? ''} at={(changes) => address('zones', {...here, ...changes})} />
      <Loaded read={read}>
        {({items, next}) => (
          <>
            {items.length ? (
              <Table
                key={`${total ?? ''} ${next ?? ''}`} // another page replaces the rows, even under the pointer
                caption={`Records of ${zone.name}`}
                class="records"
                items={items}
                keyOf={({name, type, data}) => `${name} ${type} ${data ?? ''}`}
                columns={COLUMNS}
              />
            ) : (
              <p class="note more">No record matches.</p>
            )}
            <Pager of="records" first={!from} next={next} at={(to) => address('zones', {...here, from: to})} />
          </>
        )}
      </Loaded>
    </Section>
  );
}
