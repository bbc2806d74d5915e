// SPDX-License-Identifier: Apache-2.0
//
// Of the Overview: queries, load and replication lag over the last day. A figure that nothing has reported has no graph.
import type {JSX} from 'preact';
import {useRead, useVersion} from '../live/live.ts';
import {Chart} from '../parts/chart.tsx';
import {Loaded} from '../parts/states.tsx';
import {Section} from '../parts/text.tsx';
import {linesOf} from '../say/trends.ts';
import {count, percent, rate, took} from '../say/words.ts';
import type {One, Trend} from '../shapes.ts';

const EVERY_MS = 30_000;

const GRAPHS = [
  {trend: 'steered', title: 'Queries, by the region in the answer', say: rate, least: 1},
  {trend: 'queries', title: 'All DNS queries to this node', say: rate, least: 1},
  {trend: 'load', title: 'Load in requests, by region', say: rate, least: 1},
  {trend: 'utilisation', title: 'Utilisation, by region', say: percent, least: 1},
  {trend: 'lag', title: 'Replication lag, by standby', say: took, least: 0.1},
];

function Graph({trend, ...chart}: (typeof GRAPHS)[number]): JSX.Element | null {
  const read = useRead<One<Trend>>(`/trends/${trend}`, useVersion('intent'), {everyMs: EVERY_MS});
  if (!read.error && !read.data?.item.series.length) return null;
  return (
    <div class={read.data ? 'graph' : 'graph unread'}>
      <h3>{chart.title}</h3>
      <Loaded read={read}>
        {({item}) => (
          <>
            <Chart {...chart} {...linesOf(item)} />
            {item.left_out ? <p class="note foot">Not drawn: {count(item.left_out, 'more line')} with lower peaks.</p> : null}
            {item.dropped ? (
              <p class="note foot">Some lines were not recorded, because this graph has more than a node keeps.</p>
            ) : null}
          </>
        )}
      </Loaded>
    </div>
  );
}

export function Trends(): JSX.Element {
  return (
    <Section title="Last 24 hours" note="The peak of every 5 minutes, since this node started.">
      <div class="graphs">
        {GRAPHS.map((graph) => (
          <Graph key={graph.trend} {...graph} />
        ))}
      </div>
    </Section>
  );
}
