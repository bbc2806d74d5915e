// SPDX-License-Identifier: Apache-2.0
//
// Are all hosts up, and what runs on each? When does the next TLS certificate expire?
import type {JSX} from 'preact';
import {useState} from 'preact/hooks';
import {nowMs, useRead, useVersion} from '../live/live.ts';
import {go, useAddress} from '../parts/hooks.ts';
import {Cell} from '../parts/room.tsx';
import {Loaded, Remark} from '../parts/states.tsx';
import {Sym} from '../parts/sym.tsx';
import {type Column, RowButton, Table} from '../parts/table.tsx';
import {Age, Cli, Folded, Prose, When} from '../parts/text.tsx';
import {commandsOf, roleOf} from '../say/hosts.ts';
import {byUrgency, expiryOf, headingOf, type HostRow, isAboutNodes, memberStandingOf, rowsOf} from '../say/nodes.ts';
import {byRegion} from '../say/places.ts';
import type {Said} from '../say/states.ts';
import {address, capital, count, num, took, UNKNOWN} from '../say/words.ts';
import type {Certificate, Host, Many, NodeList, Overview, Store} from '../shapes.ts';

const NODES_MS = 10_000; // what another node says of itself changes without an event
const CERTIFICATES_MS = 60_000;
const CERTIFICATES_FIRST = 10;
const HOLDERS: Partial<Record<string, string>> = {
  node: 'node',
  ca: 'CA',
  etcd: 'etcd member',
  agent: 'agent',
  database: 'database server',
};

function Standing({state, text, small}: Said & {small?: string | null | false}): JSX.Element {
  return (
    <Cell small={small}>
      <Sym state={state} /> <Prose text={text} />
    </Cell>
  );
}

function EtcdCell({host}: HostRow): JSX.Element {
  if (!host?.etcd) return <span>{UNKNOWN}</span>;
  const {healthy, leader, learner} = host.etcd;
  if (healthy === null) return <Standing state="unknown" text="unknown" />;
  return (
    <Standing
      state={healthy ? 'up' : 'down'}
      text={!healthy ? 'unavailable' : leader ? 'leader' : learner ? 'learner' : 'member'}
    />
  );
}

function Databases({host, standing}: HostRow): JSX.Element {
  return (
    <span>
      {host?.databases.length
        ? host.databases.map((one) => (
            <span key={`${one.group}/${one.member}`} class="on-host">
              <Sym
                state={
                  standing.state === 'unknown' || host.state === 'down' || host.state === 'removed'
                    ? 'unknown'
                    : one.primary
                      ? 'writer'
                      : 'copy'
                }
              />{' '}
              {one.group}: {roleOf(one)}
            </span>
          ))
        : UNKNOWN}
    </span>
  );
}

/** A phone leaves out the columns of the class "nobody". */
function hostColumns({status: {cluster, node: asked}}: Overview, chosen: string | undefined): Column<HostRow>[] {
  const rolesOf = ({host, node}: HostRow): string =>
    [
      host?.role !== 'node' && host?.role,
      node?.name === asked && 'this node',
      node && node.name === cluster?.leader.node && "gtm's leader",
    ]
      .filter(Boolean)
      .join(', ');
  return [
    {
      title: 'Host',
      cell: (row) => (
        <Cell small={rolesOf(row)}>
          <RowButton
            opens
            on={row.name === chosen}
            choose={() => go(address('nodes', {node: row.name === chosen ? null : row.name}))}
          >
            {row.name}
          </RowButton>
        </Cell>
      ),
    },
    {title: 'State', cell: ({standing}) => <Standing {...standing} />},
    {title: 'Region', cell: ({region}) => <Cell>{region}</Cell>},
    {
      title: 'Address',
      class: 'nobody',
      cell: ({host, node}) => (
        <Cell small={host?.public_address && `public: ${host.public_address}`}>{host?.address ?? node?.api ?? UNKNOWN}</Cell>
      ),
    },
    {title: 'etcd', cell: (row) => <EtcdCell {...row} />},
    {title: 'Databases', cell: (row) => <Databases {...row} />},
    {title: 'Version', class: 'nobody', cell: ({host, node}) => <span>{host?.version || node?.build || UNKNOWN}</span>},
    {
      title: 'Uptime',
      class: 'n nobody',
      cell: ({node}) => <span>{node && !node.missing ? <Age since={node.started} short /> : UNKNOWN}</span>,
    },
  ];
}

function HostDetail({host, node}: HostRow): JSX.Element {
  const vote = node?.vantage ? 'votes on health' : `does not vote on health${node?.vantage_why ? ` (${node.vantage_why})` : ''}`;
  const api = node?.api ? ` Its API is at ${node.api}.` : '';
  return (
    <>
      {node && !node.missing ? (
        <p>
          <Prose text={`Node ${node.name} ${node.intent ? `serves revision ${node.intent}, and ` : ''}${vote}.${api}`} />
        </p>
      ) : null}
      {host?.state === 'removed' ? <p>This host was removed, and the cluster refuses it if it starts again.</p> : null}
      {(host ? commandsOf(host) : []).map(([purpose, text]) => (
        <div key={text} class="purpose">
          {capital(purpose)}: <Cli text={text} />
        </div>
      ))}
    </>
  );
}

function Etcd({store: {endpoints, members = [], link, why}}: {store: Store}): JSX.Element {
  const learners = members.filter(({learner}) => learner).length;
  const up = endpoints.filter(({answers}) => answers).length;
  return (
    <Folded
      title="etcd members"
      note={`${up} of ${endpoints.length} answer this node.`}
      open={up < endpoints.length || link !== 'fresh'}
    >
      {link !== 'fresh' && why ? <Remark state="down" text={why.replace(/^etcd: /, '')} /> : null}
      <Table
        caption="etcd members"
        class="groups rooms plain etcd"
        items={endpoints}
        keyOf={({url}) => url}
        columns={[
          {title: 'Member', cell: ({url, chosen}) => <Cell small={chosen && link === 'fresh' && 'in use'}>{url}</Cell>},
          {
            title: 'State',
            cell: (member) => <Standing {...memberStandingOf(member)} small={!member.answers && (member.why ?? member.error)} />,
          },
          {title: 'Version', cell: ({version}) => <span>{version || UNKNOWN}</span>},
          {
            title: 'Latency',
            class: 'n',
            cell: ({answers, latency_seconds: s}) => <span>{answers && s ? took(s) : UNKNOWN}</span>,
          },
        ]}
      />
      {members.length && (learners || members.length !== endpoints.length) ? (
        <p class="note foot">
          etcd itself lists {count(members.length, 'member')}
          {learners ? `, including ${count(learners, 'learner')} without a vote` : ''}. The table shows the addresses in this
          node's file.
        </p>
      ) : null}
    </Folded>
  );
}

function Certificates({certificates}: {certificates: Certificate[]}): JSX.Element {
  const [all, setAll] = useState(false);
  const sorted = byUrgency(certificates, nowMs());
  const first = sorted[0] && expiryOf(sorted[0], nowMs());
  if (!first)
    return (
      <Folded title="TLS certificates" note="None is in use.">
        <p class="note more">No node, etcd member or agent reports a certificate.</p>
      </Folded>
    );
  return (
    <Folded
      title="TLS certificates"
      note={first.state === 'ok' ? `The first expires ${first.text}.` : 'The first to expire is at the top.'}
      open={first.state !== 'ok'}
    >
      <Table
        caption="TLS certificates"
        class="groups rooms plain certificates"
        items={all ? sorted : sorted.slice(0, CERTIFICATES_FIRST)}
        keyOf={({kind, holder, use}) => `${kind} ${holder} ${use ?? ''}`}
        columns={[
          {title: 'Holder', cell: ({holder}) => <Cell>{holder}</Cell>},
          {title: 'Expires', cell: (one) => <Standing {...expiryOf(one, nowMs())} small={one.why} />},
          {title: 'Kind', class: 'nobody', cell: ({kind}) => <span>{HOLDERS[kind] ?? kind}</span>},
          {title: 'Used as', cell: ({use}) => <span>{use ?? UNKNOWN}</span>},
          {title: 'Date', class: 'n nobody', cell: ({expires}) => <When time={expires} />},
        ]}
      />
      {sorted.length > CERTIFICATES_FIRST ? (
        <button class="quiet-button more" type="button" aria-expanded={all} onClick={() => setAll(!all)}>
          {all ? 'Show fewer' : `Show all ${num(sorted.length)}`}
        </button>
      ) : null}
      <Cli text="gtmctl cert list" />
    </Folded>
  );
}

export function NodesView({now}: {now: Overview}): JSX.Element {
  const chosen = useAddress().chosen('node');
  const {cluster} = now.status;
  const troubles = now.problems.filter(({name}) => isAboutNodes(name)).map(({name, subject}) => `${name} ${subject}`);
  const version = [useVersion('intent'), cluster?.nodes.total, ...troubles].join(' ');
  const nodes = useRead<NodeList>('/nodes', version, {everyMs: NODES_MS});
  const hosts = useRead<Many<Host>>(now.hosts ? '/hosts' : null, `${version} ${JSON.stringify(now.hosts)}`, {everyMs: NODES_MS});
  const certificates = useRead<Many<Certificate>>('/certificates', version, {everyMs: CERTIFICATES_MS});
  return (
    <Loaded read={nodes} whole>
      {(list) => {
        const rows = rowsOf(hosts.data?.items ?? now.hosts ?? [], list, cluster?.store);
        const open = rows.find(({name, node}) => name === chosen || node?.name === chosen)?.name;
        return (
          <>
            <h1 class="title">{headingOf(rows, cluster?.store, certificates.data?.items ?? [], nowMs())}</h1>
            <Table
              caption="Hosts"
              class="groups rooms plain nodes"
              items={byRegion(rows, now.regions)}
              keyOf={({name}) => name}
              chosen={open ?? null}
              detail={(row) => <HostDetail {...row} />}
              columns={hostColumns(now, open)}
            />
            <p class="note foot">Select a host to see its commands.</p>
            {cluster?.store ? (
              <Etcd store={cluster.store} />
            ) : (
              <Folded title="etcd members" note="This node is standalone.">
                <p class="note more">
                  A standalone node needs no etcd. Nodes form a cluster when their node files have an etcd section.
                </p>
              </Folded>
            )}
            <Loaded read={certificates}>{({items}) => <Certificates certificates={items} />}</Loaded>
          </>
        );
      }}
    </Loaded>
  );
}
