// SPDX-License-Identifier: Apache-2.0
//
// Would it work? Is it getting better? What comes next, and what stops it?
import type {JSX} from 'preact';
import {useRead, useVersion} from '../live/live.ts';
import {Act, type Deed} from '../parts/act.tsx';
import {go, useAddress} from '../parts/hooks.ts';
import {Empty, Loaded} from '../parts/states.tsx';
import {Sym} from '../parts/sym.tsx';
import {type Column, RowButton, Table} from '../parts/table.tsx';
import {Cli, Prose, Section, When} from '../parts/text.tsx';
import {answerOf, doesOf, leadOf, ms, outcomeOf} from '../say/drills.ts';
import {address, command, UNKNOWN} from '../say/words.ts';
import type {Drill, Many, OperationChange, Overview, Report, Slot} from '../shapes.ts';
import {Calendar, Spark, Trend} from './drills_history.tsx';
import {Checks, RunReport} from './drills_report.tsx';

const RUNS = 30;
const AGAIN_MS = 30_000; // slots pass, and drills fall overdue, without an event

function runDeed({name}: Drill): Deed<Report> {
  return {
    label: `Run ${name} now`,
    word: name,
    cli: command('drill', 'run', name),
    method: 'POST',
    route: '/drills/{drill}/run',
    path: `/drills/${name}/run`,
    body: () => ({}),
    show: (seen) => (
      <>
        <p>
          Dry run{seen.region ? ` for ${seen.region}` : ''}:{' '}
          <Prose
            text={
              seen.verdict ??
              (seen.checks.every(({ok}) => ok)
                ? 'the drill would start'
                : 'the drill would wait until all prechecks have a result')
            }
          />
          .
        </p>
        <Checks checks={seen.checks} />
      </>
    ),
    blocked: (seen) => seen.outcome !== null && seen.outcome !== 'PASS',
    terms: (seen) => seen.region ?? '',
  };
}

/** For that run only, in whichever step it is by then. */
function abortDeed({name, running}: Drill): Deed<OperationChange> {
  return {
    label: `Abort ${name}`,
    word: name,
    cli: command('drill', 'abort'),
    method: 'POST',
    route: '/drills/abort',
    path: '/drills/abort',
    body: () => ({drill: running}),
    show: (seen) => (
      <p>
        Dry run: <Prose text={seen.cost} />.
      </p>
    ),
    blocked: () => false,
    terms: (seen) => seen.cost,
    danger: true,
  };
}

function Last({drill: {runs, running, step}}: {drill: Drill}): JSX.Element {
  const last = runs[0];
  if (!running && !last) return <span>never</span>;
  const {state, text} = running || !last ? {state: 'run' as const, text: `running: ${step ?? ''}`} : outcomeOf(last.outcome);
  return (
    <span>
      <Sym state={state} /> {text} {running || !last ? null : <When time={last.began} />}
    </span>
  );
}

function Next({
  drill: {next, next_region: place, next_level: nextLevel, level, region, held_why: held, overdue, last_pass: passed},
}: {
  drill: Drill;
}): JSX.Element {
  return (
    <span>
      {overdue ? (
        <span class="shown">
          <Sym state="degraded" /> overdue: {passed ? 'last passed ' : 'it has never passed'}
          {passed ? <When time={passed} /> : null}
        </span>
      ) : null}
      {held ? <Sym state="held" label="on hold" /> : null} {next ? <When time={next} /> : null}
      {region === 'next' && place ? <Prose text={`, ${place}`} /> : null}
      {level === 'next' && nextLevel ? `, level ${nextLevel}` : null}
      {held ? <Prose text={`${next ? ': ' : ''}${held}`} /> : null}
    </span>
  );
}

const columnsFor = (chosen: string): Column<Drill>[] => [
  {
    title: 'Drill',
    cell: ({name}) => (
      <RowButton on={name === chosen} choose={() => go(address('drills', {drill: name}))}>
        {name}
      </RowButton>
    ),
  },
  {
    title: 'What it does',
    cell: (drill) => (
      <span>
        <Prose text={doesOf(drill)} /> <span class="note">(level {drill.level})</span>
      </span>
    ),
  },
  {title: 'Last', cell: (drill) => <Last drill={drill} />},
  {
    title: 'Outage',
    class: 'n',
    cell: ({runs: [last]}) => <span>{last ? ms(last.outage_ms) : UNKNOWN}</span>,
    classOf: ({runs: [last]}) => ((last?.outage_ms ?? 0) > (last?.target_ms ?? Infinity) ? 'over-limit' : ''),
  },
  {title: 'Target', class: 'n', cell: ({runs: [last]}) => <span>{last ? ms(last.target_ms) : UNKNOWN}</span>},
  {title: 'Last runs', class: 'sparks', cell: ({runs}) => <Spark runs={runs} />},
  {title: 'Next', class: 'why', cell: (drill) => <Next drill={drill} />},
];

const isWorrying = ({overdue, runs: [last]}: Drill): boolean => overdue || (last !== undefined && last.outcome !== 'PASS');

function Drills({drills, first, version}: {drills: Drill[]; first: Drill; version: string}): JSX.Element {
  const {chosen: asked} = useAddress();
  const slots = useRead<Many<Slot>>('/calendars', version, {everyMs: AGAIN_MS});
  const running = drills.find((drill) => drill.running);
  const worrying = drills.find(isWorrying);
  const chosen = drills.find(({name}) => name === asked('drill')) ?? running ?? worrying ?? first;
  const run = asked('run') ?? chosen.running ?? chosen.runs[0]?.id ?? null;
  const restores = chosen.level === 'restore';
  return (
    <>
      <h1 class="title">
        <Prose text={answerOf(drills)} names={drills.map(({name}) => name)} />
      </h1>
      <p class="lead">
        <Prose text={leadOf(drills, chosen)} />
      </p>
      <Table
        caption="Drills"
        class="groups drills"
        items={drills}
        keyOf={({name}) => name}
        chosen={chosen.name}
        unwell={isWorrying}
        columns={columnsFor(chosen.name)}
      />
      <div class="more">{running ? <Act deed={abortDeed(running)} /> : <Act deed={runDeed(chosen)} />}</div>
      {run && run === running?.running ? <RunReport id={run} version={version} live /> : null}
      <div class="two even">
        <Section
          title={`${restores ? 'Recovery time' : 'Outage'} in each run of ${chosen.name}`}
          names={[chosen.name]}
          note={restores ? 'The time until the restored server took a write.' : 'The longest time without an answer.'}
        >
          <Trend drill={chosen} chosen={run} />
        </Section>
        <Section title="Calendar" note="Days are in UTC.">
          <Loaded read={slots}>{({items}) => <Calendar drills={drills} slots={items} />}</Loaded>
          <Cli text={command('drill', 'calendar')} />
        </Section>
      </div>
      {run && run !== running?.running ? <RunReport id={run} version={version} /> : null}
    </>
  );
}

export function DrillsView({now}: {now: Overview}): JSX.Element {
  const version = useVersion('operations', 'intent', 'audit');
  const read = useRead<Many<Drill>>(`/drills?runs=${RUNS}`, version, {everyMs: AGAIN_MS});
  const line = `drills: [{name: weekly, with: {region: ${now.regions[0]?.name ?? 'next'}}, schedule: "0 10 * * TUE"}]`;
  return (
    <Loaded read={read} whole>
      {({items}) =>
        items[0] ? (
          <Drills drills={items} first={items[0]} version={version} />
        ) : (
          <>
            <Empty
              title="No drills yet"
              text="With this line in cluster.yaml, gtm drains a region every Tuesday, measures what users see, and then restores the traffic."
            />
            <p class="to-add">
              <code>{line}</code>
            </p>
          </>
        )
      }
    </Loaded>
  );
}
