// SPDX-License-Identifier: Apache-2.0
//
// The report of one run, also while it goes on. The whole of it, for auditors, is drawn by gtmctl.
import type {JSX} from 'preact';
import {useRead} from '../live/live.ts';
import {Loaded} from '../parts/states.tsx';
import {Sym} from '../parts/sym.tsx';
import {Table} from '../parts/table.tsx';
import {Cli, Prose, Section, When} from '../parts/text.tsx';
import {actualOf, ms, noteOf, outcomeOf, stateOf, targetOf} from '../say/drills.ts';
import {address, capital, command, count} from '../say/words.ts';
import type {Check, Measure, One, Report} from '../shapes.ts';

const LIVE_MS = 2000;

const labelOf = (ok: boolean | null): string => (ok === null ? 'unknown' : ok ? 'ok' : 'not ok');

function CheckList({checks}: {checks: Check[]}): JSX.Element {
  return (
    <ul class="gates">
      {checks.map(({name, ok, text}, i) => (
        <li key={i}>
          <Sym state={stateOf(ok)} label={labelOf(ok)} />
          <b>{name}</b>
          <span>
            <Prose text={text} />
          </span>
        </li>
      ))}
    </ul>
  );
}

/** Those that are in order are folded away. */
export function Checks({checks}: {checks: Check[]}): JSX.Element {
  const [good, others] = [checks.filter(({ok}) => ok), checks.filter(({ok}) => !ok)];
  return (
    <>
      {others.length ? <CheckList checks={others} /> : null}
      {good.length ? (
        <details>
          <summary>{count(good.length, 'check')} passed</summary>
          <CheckList checks={good} />
        </details>
      ) : null}
    </>
  );
}

function Measures({measures}: {measures: Measure[]}): JSX.Element | null {
  return measures.length ? (
    <Table
      caption="Target and actual"
      class="measures"
      items={measures}
      keyOf={({what}) => what}
      columns={[
        {title: 'Measure', cell: ({what}) => <Prose text={what} />},
        {title: 'Target', class: 'n', cell: targetOf},
        {
          title: 'Actual',
          class: 'n',
          cell: (measure) => (
            <>
              {measure.target === null ? null : <Sym state={stateOf(measure.ok)} label={labelOf(measure.ok)} />}{' '}
              {actualOf(measure)}
            </>
          ),
        },
      ]}
    />
  ) : null;
}

function Timeline({report: {timeline = [], ended, waits}}: {report: Report}): JSX.Element {
  return (
    <ol class="timeline" aria-label="Timeline">
      {timeline.map(({step, took_ms: tookMs, found}, i) => {
        const runs = !ended && i === timeline.length - 1;
        return (
          <li key={i}>
            <b>{step}</b>
            <span class="n">{runs ? <Sym state="run" label="running" /> : ms(tookMs)}</span>
            <span>
              <Prose text={runs ? waits : found} />
            </span>
          </li>
        );
      })}
    </ol>
  );
}

function Notes({report: {notes, sha256}}: {report: Report}): JSX.Element {
  const said = (notes ?? []).map((note) => ({...noteOf(note, sha256), at: note.at}));
  return (
    <div class="notes more">
      {said.map(({state, text, at}, i) => (
        <p key={i} class="gate-line">
          <Sym state={state} />
          <span>
            <When time={at} /> <Prose text={text} />
          </span>
        </p>
      ))}
      {said.some(({state}) => state === 'ok') ? null : (
        <p class="gate-line">{notes ? 'Nobody has signed this report.' : 'Notes and signatures cannot be read.'}</p>
      )}
    </div>
  );
}

function Whole({id, report}: {id: string; report: Report}): JSX.Element {
  const {drill, region, outcome, verdict, began, ended, scheduled, by, reason, not_exercised: leftOut} = report;
  const {state, text} = ended
    ? outcomeOf(outcome)
    : {state: 'run' as const, text: outcome ? 'is restoring the traffic' : 'is running'};
  return (
    <>
      <p class="outcome">
        <Sym state={state} />
        <b>
          <Prose text={`Drill ${drill} ${text}${verdict ? `: ${verdict}` : ''}`} names={[drill]} />
        </b>
      </p>
      <p class="lead">
        Started at <When time={began} /> {scheduled ? 'by its schedule' : `by ${by ?? 'somebody'}`}
        <Prose text={`${region ? `, for ${region}` : ''}${reason ? `: ${reason}` : ''}`} />.{' '}
        {ended ? null : <a href={address('operations', {id})}>Open its operation</a>}
      </p>
      <div class="two even">
        <div>
          <Measures measures={report.measures} />
          <Checks checks={report.checks} />
          {leftOut.length ? (
            <>
              <h3 class="small-head">Not exercised</h3>
              <ul class="left-out">
                {leftOut.map((line, i) => (
                  <li key={i}>
                    <Prose text={capital(line)} />
                  </li>
                ))}
              </ul>
            </>
          ) : null}
        </div>
        <Timeline report={report} />
      </div>
      {ended ? <Notes report={report} /> : null}
      <Cli text={ended ? command('drill', 'report', id, '-o', 'html') : command('drill', 'show')} />
    </>
  );
}

export function RunReport({id, version, live}: {id: string; version: string; live?: boolean}): JSX.Element {
  const read = useRead<One<Report>>(`/drill-reports/${encodeURIComponent(id)}`, version, {everyMs: live ? LIVE_MS : undefined});
  return (
    <Section title={live ? 'Running now' : 'Report'} note={id}>
      <Loaded read={read}>{({item}) => <Whole id={id} report={item} />}</Loaded>
    </Section>
  );
}
