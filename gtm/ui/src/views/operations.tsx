// SPDX-License-Identifier: Apache-2.0
//
// What is being done, how far is it, what waits for me, and what would it cost?
import type {JSX} from 'preact';
import {useNowMs, useRead, useVersion} from '../live/live.ts';
import {Act, type Deed, useMayAct} from '../parts/act.tsx';
import {go, useAddress} from '../parts/hooks.ts';
import {approvalDeed, GatesInShort, Versus} from '../parts/plan.tsx';
import {Empty, Loaded} from '../parts/states.tsx';
import {Sym} from '../parts/sym.tsx';
import {RowButton, Table} from '../parts/table.tsx';
import {Cli, Prose, Section, When} from '../parts/text.tsx';
import {axisOf, OPERATION_STATES, resultOf, titleOf} from '../say/plans.ts';
import {address, capital, command, count, nameOf, span, took} from '../say/words.ts';
import type {Many, One, Operation, OperationChange, Overview, Step, Unreadable, WayOut} from '../shapes.ts';

const LISTED = 50;
const LANES_MAX = 12;
const RUNNING_MS = 5000;
const VERBS = {resume: 'Retry the step', abort: 'Abort the operation', resolve: 'Continue and accept the data loss'};

interface Axis {
  beganMs: number;
  nowMs: number;
  live: boolean;
  at: (seconds: number) => number;
  ticks: number[];
}

function wayDeed({id, kind, subject, to}: Operation, verb: keyof typeof VERBS): Deed<OperationChange> {
  return {
    label: VERBS[verb],
    word: kind === 'drill' && to ? to : nameOf(subject),
    cli: command('operation', verb, id, ...(verb === 'resolve' ? ['--accept-loss'] : [])),
    method: 'POST',
    route: `/operations/{operation}/${verb}`,
    path: `/operations/${id}/${verb}`,
    body: (seen) => (verb === 'resolve' && seen ? {accept_loss: true, step: seen.step} : {}),
    show: (seen) => (
      <p>
        Dry run: <Prose text={seen.cost} />
      </p>
    ),
    blocked: () => false,
    terms: (seen) => (verb === 'resolve' ? `${seen.step} ${seen.cost}` : seen.step),
    danger: verb !== 'resume',
  };
}

function Way({operation, way: {verb, possible, text}}: {operation: Operation; way: WayOut}): JSX.Element | null {
  return verb === 'approve' ? null : (
    <div class="way-out">
      <p class="gate-line">
        <Sym state={possible ? 'moved' : 'aborted'} label={possible ? 'possible' : 'not possible'} />
        <span>
          <b>{verb.replace(/^./, (first) => first.toUpperCase())}:</b> <Prose text={text} />
        </span>
      </p>
      {possible ? <Act deed={wayDeed(operation, verb)} second={Boolean(operation.plan)} /> : null}
    </div>
  );
}

function Decide({operation}: {operation: Operation}): JSX.Element {
  const {id, plan, step, asks_because: because, why} = operation;
  const may = useMayAct('POST', '/operations/{operation}/approve');
  return (
    <section class="decide">
      <h2>
        <Sym state="waits" />
        <span>
          <Prose
            text={
              plan ? `Fail over ${plan.group}${plan.to ? ` to ${plan.to}` : ''}?` : `The operation is blocked at step ${step}`
            }
          />
        </span>
      </h2>
      <p>
        <Prose text={capital(because ?? why ?? '')} />
      </p>
      {plan ? (
        <>
          {may ? null : (
            <>
              <Versus plan={plan} />
              <GatesInShort plan={plan} />
            </>
          )}
          <Act open deed={approvalDeed(id, plan)} />
        </>
      ) : null}
      {operation.ways_out?.map((way) => (
        <Way key={way.verb} operation={operation} way={way} />
      ))}
    </section>
  );
}

function StepRow({step, operation, last, axis}: {step: Step; operation: Operation; last: boolean; axis: Axis}): JSX.Element {
  const state = last ? OPERATION_STATES[operation.state] : 'ok';
  const open = last && !operation.ended;
  const fromS = step.began ? (Date.parse(step.began) - axis.beganMs) / 1000 : 0;
  const nowS = (axis.nowMs - axis.beganMs) / 1000;
  const seconds = open ? nowS - fromS : step.seconds;
  const left = axis.at(fromS);
  return (
    <li class={`g-row ${state}`}>
      <span class="g-name">
        <Sym state={state} label={last ? operation.state.toLowerCase() : 'done'} />
        <span>{step.name}</span>
      </span>
      <span class="track" aria-hidden="true">
        {axis.ticks.map((tick) => (
          <i key={tick} class="grid" style={{left: `${axis.at(tick)}%`}} />
        ))}
        {axis.live ? <i class="now" style={{left: `${axis.at(nowS)}%`}} /> : null}
        <i class="span" style={{left: `${left}%`, width: `${Math.max(0.8, axis.at(fromS + seconds) - left)}%`}} />
      </span>
      <span class="g-text">
        <b>{open ? `for ${span(seconds)}` : took(seconds)}</b>{' '}
        <span>
          <Prose text={(open ? operation.waits_for : null) ?? step.found ?? step.does} />
        </span>
      </span>
    </li>
  );
}

function Lane({operation, axis}: {operation: Operation; axis: Axis}): JSX.Element {
  return (
    <section>
      <h3>
        {operation.kind === 'drill' ? operation.to : nameOf(operation.subject)}
        {operation.steps_dropped ? `, after ${count(operation.steps_dropped, 'step')} that the journal has dropped` : ''}
      </h3>
      <ol>
        {operation.steps?.map((step, i, all) => (
          <StepRow key={i} step={step} operation={operation} last={i === all.length - 1} axis={axis} />
        ))}
      </ol>
    </section>
  );
}

function ChildLane({id, axis}: {id: string; axis: Axis}): JSX.Element {
  const read = useRead<One<Operation>>(`/operations/${id}`, useVersion('operations'));
  return <Loaded read={read}>{({item}) => <Lane operation={item} axis={axis} />}</Loaded>;
}

function Gantt({operation}: {operation: Operation}): JSX.Element {
  const nowMs = useNowMs();
  const beganMs = operation.began ? Date.parse(operation.began) : nowMs;
  const live = !operation.ended;
  const seconds = live ? (nowMs - beganMs) / 1000 : operation.seconds;
  const axis = {beganMs, nowMs, live, ...axisOf(seconds)};
  const children = (operation.groups ?? []).flatMap((group) => group.operation ?? []).slice(0, LANES_MAX);
  return (
    <div class="gantt">
      <div class="g-row g-head" aria-hidden="true">
        <span>Step</span>
        <span class="track">
          {axis.ticks
            .filter((tick) => !live || axis.at(seconds) - axis.at(tick) > 14)
            .map((tick) => (
              <i key={tick} class="tick" style={{left: `${axis.at(tick)}%`}}>
                {tick ? took(tick) : '0'}
              </i>
            ))}
          {live ? (
            <i class="now-tag" style={{left: `${axis.at(seconds)}%`}}>
              now
            </i>
          ) : null}
        </span>
        <span />
      </div>
      <Lane operation={operation} axis={axis} />
      {children.map((id) => (
        <ChildLane key={id} id={id} axis={axis} />
      ))}
      <p class="note foot">The axis shows the time since the start. It is logarithmic, so that short steps stay visible.</p>
    </div>
  );
}

function Chosen({operation, busy}: {operation: Operation; busy: boolean}): JSX.Element {
  const {id, state, automatic, by, began, reason, why, loss, groups} = operation;
  const outcome = (
    <Prose
      names={[operation.to]}
      text={`${titleOf(operation)}: ${resultOf(operation)}${state === 'DONE' ? ` in ${took(operation.seconds)}` : ''}`}
    />
  );
  return (
    <>
      <h1 class="title">{busy ? outcome : 'No operation is running'}</h1>
      {busy ? <h2 class="sr">Steps</h2> : <h2 class="last-one">Most recent: {outcome}</h2>}
      <p class="lead">
        Operation <span class="name">{id}</span> was started at <When time={began} />{' '}
        {automatic ? 'automatically' : `by ${by ?? 'somebody'}`}
        {reason ? <Prose text={`: ${reason}`} /> : null}
        {operation.with ? ` (${operation.with})` : ''}.
        {state === 'ABORTED' && why ? (
          <>
            {' '}
            Aborted: <Prose text={why} />.
            {operation.subject.startsWith('region/') ? ' The Overview shows where users are now.' : ''}
          </>
        ) : null}
      </p>
      {operation.kind === 'drill' ? (
        <p class="gate-line">
          <a href={address('drills', {drill: operation.to, run: id})}>Open the drill report</a>
        </p>
      ) : null}
      {loss ? (
        <p class="gate-line">
          <Sym state="down" label="loss" />
          <b>
            <Prose text={loss.text} />
          </b>
        </p>
      ) : null}
      <div class={state === 'PARKED' ? 'op' : ''}>
        {state === 'PARKED' ? <Decide operation={operation} /> : null}
        <div>
          {groups
            ?.filter((group) => group.state !== 'done')
            .map(({group, state: word, text, operation: child}) => (
              <p key={group} class="gate-line">
                <Sym state={word === 'blocked' || word === 'stands' ? 'waits' : operation.ended ? 'held' : 'run'} label={word} />
                <span>
                  <a href={child ? address('operations', {id: child}) : address('data', {group})}>{group}</a>:{' '}
                  <Prose text={text ?? word} />
                </span>
              </p>
            ))}
          <Gantt operation={operation} />
          {state === 'RUNNING' ? <Act deed={wayDeed(operation, 'abort')} /> : null}
          <Cli text={command('operation', 'show', id)} />
        </div>
      </div>
    </>
  );
}

function Journal({operations, chosen}: {operations: Operation[]; chosen: string}): JSX.Element {
  return (
    <Table
      caption="Operations"
      class="earlier"
      items={operations}
      keyOf={(operation) => operation.id}
      chosen={chosen}
      columns={[
        {
          title: 'Operation',
          cell: (operation) => (
            <RowButton on={operation.id === chosen} choose={() => go(address('operations', {id: operation.id}))}>
              <Sym state={OPERATION_STATES[operation.state]} />
              <Prose text={titleOf(operation)} names={[operation.to]} />
            </RowButton>
          ),
        },
        {title: 'Result', cell: resultOf},
        {title: 'Reason', class: 'why hide-s', cell: ({reason}) => <Prose text={reason} />},
        {title: 'By', class: 'hide-s', cell: ({automatic, by}) => (automatic ? 'gtm' : by)},
        {title: 'Started', class: 'n', cell: ({began}) => <When time={began} />},
        {title: 'Duration', class: 'n', cell: ({ended, seconds}) => (ended ? took(seconds) : '')},
      ]}
    />
  );
}

export function OperationsView({now}: {now: Overview}): JSX.Element {
  const asked = useAddress().chosen('id');
  const version = useVersion('operations', 'groups');
  const list = useRead<Many<Operation | Unreadable>>(`/operations?limit=${LISTED}`, version);
  const all = list.data?.items ?? [];
  const operations = all.filter((one) => one.state !== 'UNREADABLE');
  const urgent = now.operations.find((one) => one.plan) ?? now.operations[0];
  const id = asked ?? urgent?.id ?? operations[0]?.id ?? null;
  const open = now.operations.some((one) => one.id === id);
  const one = useRead<One<Operation>>(id && `/operations/${encodeURIComponent(id)}`, version, {
    everyMs: open ? RUNNING_MS : undefined,
    keep: true,
  });
  const trial = now.groups[0]
    ? command('switchover', 'run', now.groups[0].name, '--dry-run')
    : command('traffic', 'shift', now.regions[0]?.name ?? 'REGION', '--dry-run');
  if (id === null) {
    return (
      <Loaded read={list} whole>
        {() => (
          <Empty
            title="No operation is running"
            text={
              all.length
                ? 'The journal has only entries that cannot be read. gtmctl operation list shows them.'
                : 'The journal is empty. This dry run shows what an operation would do:'
            }
            cli={trial}
          />
        )}
      </Loaded>
    );
  }
  return (
    <>
      <Loaded read={one} whole>
        {({item}) => <Chosen operation={item} busy={asked !== null || !item.ended} />}
      </Loaded>
      <Section title="Journal" note="Running operations come first, and then the newest.">
        <Loaded read={list}>{() => <Journal operations={operations} chosen={id} />}</Loaded>
        {all
          .filter((entry) => entry.state === 'UNREADABLE')
          .map((entry) => (
            <p key={entry.id} class="gate-line">
              <Sym state="unknown" />
              <span>
                {entry.id} cannot be read: {entry.why}
              </span>
            </p>
          ))}
      </Section>
    </>
  );
}
