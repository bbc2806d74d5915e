// SPDX-License-Identifier: Apache-2.0
//
// Of the Overview: the decisions that wait, then one item for each cause with its consequences folded, then suggestions.
import type {ComponentChildren, JSX} from 'preact';
import {Acknowledgement, useAlerts} from '../parts/alert.tsx';
import {useSteady} from '../parts/hooks.ts';
import {Versus} from '../parts/plan.tsx';
import {Sym} from '../parts/sym.tsx';
import {Age, Cli, Folded, Hint, Linked, Prose} from '../parts/text.tsx';
import {isAboutNodes} from '../say/nodes.ts';
import {titleOf} from '../say/plans.ts';
import {namesIn} from '../say/prose.ts';
import {isAboutRoom} from '../say/room.ts';
import type {State} from '../say/states.ts';
import {type Cause, causesOf, isSuggestion, merged} from '../say/verdict.ts';
import {address, addressOf, capital, count, num, withNodes} from '../say/words.ts';
import type {Alert, Operation, Overview, Problem} from '../shapes.ts';

const SEVERITIES: Record<Problem['severity'], State> = {critical: 'down', warning: 'degraded', note: 'config'};

type AlertOf = (problem: Problem) => Alert | undefined;

function Decision({operation, children}: {operation: Operation; children: ComponentChildren}): JSX.Element {
  const {id, plan, asks_because: because, why, step} = operation;
  return (
    <section class="decide">
      <h2>
        <Sym state="waits" />
        <span>
          <Prose
            text={`Decision needed: ${plan ? `database ${plan.group} accepts no writes` : `"${titleOf(operation)}" is blocked at step ${step}`}`}
          />
        </span>
      </h2>
      <p>
        <Prose text={capital(because ?? why ?? '')} />
      </p>
      {plan ? <Versus plan={plan} /> : null}
      <p class="acts">
        <a class="button" href={address('operations', {id})}>
          Review and decide
        </a>
      </p>
      {children}
    </section>
  );
}

function placeOf({name, subject}: Problem): string | null {
  const [kind, first] = subject.split('/');
  if (name === 'OutOfReach' || name === 'VantagesDisagree') return address('health'); // the subject is a region's bare name
  if (isAboutNodes(name) && kind !== 'node') return address('nodes');
  return isAboutRoom(name) && kind !== 'fleet' ? address('capacity', {pool: kind === 'pool' ? first : null}) : addressOf(subject);
}

function Details({problem, alert}: {problem: Problem; alert?: Alert | undefined}): JSX.Element {
  const names = [...namesIn(problem.subject), ...problem.nodes];
  return (
    <>
      <p>
        <Prose text={withNodes(problem.detail, problem.nodes)} names={names} />
      </p>
      <Hint text={problem.hint} names={names} />
      <Acknowledgement alert={alert} />
    </>
  );
}

function List({problems, alertOf}: {problems: Problem[]; alertOf: AlertOf}): JSX.Element {
  return (
    <ul class="lesser">
      {problems.map((problem, i) => (
        <li key={i}>
          <b>
            <Prose text={problem.title} names={namesIn(problem.subject)} />
          </b>
          <Details problem={problem} alert={alertOf(problem)} />
        </li>
      ))}
    </ul>
  );
}

function Follows({problems, alertOf}: {problems: Problem[]; alertOf: AlertOf}): JSX.Element | null {
  const critical = problems.filter(({severity}) => severity === 'critical').map(({title}) => title);
  return problems.length ? (
    <details class="follows">
      <summary>
        Caused by this: {count(problems.length, 'problem')}
        {critical[0] ? <Prose text={`, including "${critical[0]}"`} /> : null}
      </summary>
      <List problems={problems} alertOf={alertOf} />
    </details>
  ) : null;
}

export function Problems({now, decisions = []}: {now: Overview; decisions?: Operation[]}): JSX.Element {
  const alertOf = useAlerts(now.problems);
  const problems = merged(now.problems);
  const causes = causesOf({...now, problems});
  const asks = ({problem}: Cause, {subject}: Operation): boolean =>
    problem.name === 'ApprovalWaits' && subject === problem.subject;
  const suggestions = problems.filter(isSuggestion);
  const {rows, box} = useSteady(
    causes.filter((cause) => !isSuggestion(cause.problem) && !decisions.some((operation) => asks(cause, operation))),
    ({problem}) => [problem.name, problem.subject, ...problem.nodes].join(' '),
  );
  return (
    <>
      {decisions.map((operation) => (
        <Decision key={operation.id} operation={operation}>
          <Follows
            problems={causes.filter((cause) => asks(cause, operation)).flatMap(({follows}) => follows)}
            alertOf={alertOf}
          />
        </Decision>
      ))}
      {rows.length ? (
        <>
          <h2 class="sr">Problems</h2>
          <ol class="problems" ref={box}>
            {rows.map(({key, gone, item: {problem, follows}}) => (
              <li key={key} class={gone ? 'gone' : ''}>
                <Sym state={gone ? 'ok' : SEVERITIES[problem.severity]} label={gone ? 'resolved' : problem.severity} />
                <div>
                  <h3>
                    <Linked href={placeOf(problem)}>
                      <span>
                        <Prose text={problem.title} names={namesIn(problem.subject)} />
                      </span>
                    </Linked>
                    <span class="age">{gone ? 'resolved' : problem.since ? <Age since={problem.since} short /> : null}</span>
                  </h3>
                  <Details problem={problem} alert={gone ? undefined : alertOf(problem)} />
                  <Follows problems={follows} alertOf={alertOf} />
                </div>
              </li>
            ))}
          </ol>
        </>
      ) : null}
      {now.problems_more ? (
        <>
          <p class="note more">and {num(now.problems_more)} more</p>
          <Cli text="gtmctl problems" />
        </>
      ) : null}
      {suggestions.length ? (
        <Folded title="Suggestions" note={`${count(suggestions.length, 'way')} to improve this setup`}>
          <List problems={suggestions} alertOf={alertOf} />
        </Folded>
      ) : null}
    </>
  );
}
