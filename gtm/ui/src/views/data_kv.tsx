// SPDX-License-Identifier: Apache-2.0
//
// A group of keys and values in the view Databases: its etcd elects by itself, so there is nothing to decide.
import type {JSX} from 'preact';
import {Table} from '../parts/table.tsx';
import {Cli, Folded, Prose, Section} from '../parts/text.tsx';
import type {Said} from '../say/states.ts';
import {capital, command, count, num, size, took, UNKNOWN, visible} from '../say/words.ts';
import type {Group, Kv, KvMember} from '../shapes.ts';

const or = (value: number | null | undefined, say: (n: number) => string): string => (value == null ? UNKNOWN : say(value));
const behind = (s: number | null | undefined): string => (s == null ? 'lag unknown' : s ? `${took(s)} behind` : 'no lag');

/** Its shape, and the line below its name. */
export function kvStandingOf(member: KvMember, kv: Kv): Said & {word: string} {
  if (!kv.runs) return {state: 'unknown', word: 'unknown', text: 'not monitored by this node'};
  if (member.round_trip_seconds === null) return {state: 'down', word: 'lost', text: 'does not answer'};
  if (member.trouble) return {state: 'degraded', word: 'unhealthy', text: 'cannot be used'};
  if (member.role === 'leader') return {state: 'writer', word: 'leader', text: `leader of term ${or(kv.term, num)}`};
  if (member.role !== 'copy') return {state: 'voter', word: 'voting member', text: 'follower'};
  return {state: 'copy', word: 'asynchronous copy', text: behind(member.lag_seconds)};
}

function Copy({group, copy}: {group: Group; copy: KvMember}): JSX.Element {
  const classes = copy.classes ?? [];
  return (
    <>
      <h3 class="small-head">
        {copy.name}: {copy.fed_by ? `replicated by ${copy.fed_by}` : 'not being replicated'}
        {copy.dead_letters ? `; it has refused ${count(copy.dead_letters, 'key')}` : ''}
      </h3>
      <Table
        caption={`Classes of ${copy.name}, the most urgent first`}
        class="matrix groups"
        items={classes}
        keyOf={(one) => `/${one.prefix}`}
        columns={[
          {title: 'Keys', cell: ({prefix}) => (prefix ? visible(prefix) : classes.length > 1 ? 'all others' : 'all')},
          {title: 'Revision', class: 'n', cell: (one) => or(one.revision, num)},
          {title: 'Lag', class: 'n', cell: (one) => behind(one.lag_seconds)},
        ]}
      />
      {copy.dead_letters ? <Cli text={command('kv', 'dead', group.name, copy.name)} /> : null}
    </>
  );
}

export function KvParts({group, kv}: {group: Group; kv: Kv}): JSX.Element {
  const copies = kv.members.filter(({role}) => role === 'copy');
  return (
    <>
      <Section title={`Key-value store ${group.name}`}>
        {group.why ? (
          <p class="lead tight">
            <Prose text={capital(group.why)} />
          </p>
        ) : null}
        <p class="lead tight">
          The etcd of this store elects its own leader. A write waits for a majority
          {kv.acks === 'all' ? ', then up to a second for every region' : ''}. The quota is {size(kv.quota_bytes)}.
        </p>
        <Table
          caption={`Members of ${group.name}`}
          class="matrix groups"
          items={kv.members}
          keyOf={(member) => member.name}
          columns={[
            {title: 'Member', cell: (member) => member.name},
            {title: 'Revision', class: 'n', cell: (member) => or(member.revision, num)},
            {title: 'Size', class: 'n', cell: (member) => or(member.bytes, size)},
            {title: 'Round trip', class: 'n', cell: (member) => or(member.round_trip_seconds, took)},
          ]}
        />
        <Cli text={command('replication', 'show', group.name)} />
      </Section>
      {copies.length ? (
        <Section title={`Asynchronous copies of ${group.name}`}>
          {copies.map((copy) => (
            <Copy key={copy.name} group={group} copy={copy} />
          ))}
        </Section>
      ) : (
        <Folded title="Asynchronous copies" note="There are none.">
          <p class="note more">To add one, give a member async: true.</p>
        </Folded>
      )}
    </>
  );
}
