// SPDX-License-Identifier: Apache-2.0
//
// Are all nodes and etcd members up? When does the next TLS certificate expire?
import type {JSX} from 'preact';
import {useState} from 'preact/hooks';
import {nowMs, useRead, useVersion} from '../live/live';
import {useAddress} from '../parts/hooks';
import {Cell} from '../parts/room';
import {Loaded, Remark} from '../parts/states';
import {Sym} from '../parts/sym';
import {type Column, Table} from '../parts/table';
import {Age, Cli, Folded, Prose, Section, When} from '../parts/text';
import {byUrgency, expiryOf, headingOf, isAboutNodes, memberStandingOf, nodeStandingOf} from '../say/nodes';
import {byRegion} from '../say/places';
import type {Said} from '../say/states';
import {count, num, sentence, took, UNKNOWN} from '../say/words';
import type {Many, Overview} from '../shapes';
import type {Certificate, ClusterNode, NodeList, Store} from '../shapes_console';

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

type Row = ClusterNode & {missing: boolean};

function Standing({state, text, small}: Said & {small?: string | null | false}): JSX.Element {
  return (
    <Cell small={small}>
      <Sym state={state} /> <Prose text={text} />
    </Cell>
  );
}

/** A phone leaves out the columns of the class "nobody". */
function nodeColumns({status: {cluster, node: asked}}: Overview): Column<Row>[] {
  const current = !cluster?.store || cluster.store.link === 'fresh';
  const rolesOf = ({name}: Row): string =>
    [name === asked && 'this node', name === cluster?.leader?.node && 'leader'].filter(Boolean).join(', ');
  return [
    {title: 'Node', cell: (node) => <Cell small={rolesOf(node)}>{node.name}</Cell>},
    {title: 'State', cell: (node) => <Standing {...nodeStandingOf(node, node.missing, current)} />},
    {title: 'Region', cell: (node) => <Cell>{node.region}</Cell>},
    {
      title: 'Votes on health',
      class: 'nobody',
      cell: ({missing, vantage, vantage_why: why}) => <Cell small={!missing && why}>{vantage && !missing ? 'yes' : 'no'}</Cell>,
    },
    {title: 'Revision', class: 'nobody', cell: ({intent, missing}) => <span>{intent && !missing ? intent : UNKNOWN}</span>},
    {title: 'Version', class: 'nobody', cell: ({build}) => <span>{build || UNKNOWN}</span>},
    {title: 'API address', class: 'nobody', cell: ({api}) => <span>{api ?? UNKNOWN}</span>},
    {title: 'Uptime', class: 'n', cell: (node) => <span>{node.missing ? UNKNOWN : <Age since={node.started} short />}</span>},
  ];
}

function Etcd({store: {endpoints, members = [], link, why}}: {store: Store}): JSX.Element {
  const learners = members.filter(({learner}) => learner).length;
  return (
    <Section title="etcd members" note="As this node sees them.">
      {link !== 'fresh' && why ? <Remark state="down" text={sentence(why)} /> : null}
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
    </Section>
  );
}

function Certificates({certificates}: {certificates: Certificate[]}): JSX.Element {
  const [all, setAll] = useState(false);
  const sorted = byUrgency(certificates, nowMs());
  if (!sorted.length)
    return (
      <Folded title="TLS certificates" note="None is in use.">
        <p class="note more">No node, etcd member or agent reports a certificate.</p>
      </Folded>
    );
  return (
    <Section title="TLS certificates" note="The first to expire is at the top.">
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
    </Section>
  );
}

export function NodesView({now}: {now: Overview}): JSX.Element {
  const chosen = useAddress().chosen('node');
  const {cluster} = now.status;
  const troubles = now.problems.filter(({name}) => isAboutNodes(name)).map(({name, subject}) => `${name} ${subject}`);
  const version = [useVersion('intent'), cluster?.nodes.total, ...troubles].join(' ');
  const nodes = useRead<NodeList>('/nodes', version, {everyMs: NODES_MS});
  const certificates = useRead<Many<Certificate>>('/certificates', version, {everyMs: CERTIFICATES_MS});
  return (
    <Loaded read={nodes} whole>
      {(list) => {
        const rows = [
          ...list.items.map((one) => ({...one, missing: false})),
          ...(list.missing ?? []).map((one) => ({...one, missing: true})),
        ];
        return (
          <>
            <h1 class="title">{headingOf(list, cluster?.store, certificates.data?.items ?? [], nowMs())}</h1>
            <Table
              caption="Nodes"
              class="groups rooms plain nodes"
              items={byRegion(
                rows.sort((a, b) => a.name.localeCompare(b.name)),
                now.regions,
              )}
              keyOf={({name}) => name}
              chosen={chosen}
              columns={nodeColumns(now)}
            />
            <Cli text="gtmctl node list" />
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
