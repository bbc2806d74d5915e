// SPDX-License-Identifier: Apache-2.0
//
// How far has the newest revision come, and what did its canaries show? What does a node that stepped back keep?
import type {JSX} from 'preact';
import {useRead, useVersion} from '../live/live.ts';
import {Loaded, Remark} from '../parts/states.tsx';
import {Sym} from '../parts/sym.tsx';
import {Age, Cli, Prose, Section, When} from '../parts/text.tsx';
import {KEPT, outcomeOf, runs, stepOf} from '../say/revisions.ts';
import type {Said} from '../say/states.ts';
import {listed} from '../say/words.ts';
import type {Kept, NoRollout, One, Rollout} from '../shapes.ts';

function Row({name, state, text}: Said & {name: string}): JSX.Element {
  return (
    <li>
      <Sym state={state} />
      <b>{name}</b>
      <span>
        <Prose text={text} />
      </span>
    </li>
  );
}

function Steps({rollout}: {rollout: Rollout}): JSX.Element {
  const note = (
    <>
      Started by {rollout.who} at <When time={rollout.began} />
      {runs(rollout) ? (
        <>
          ; at this step for <Age since={rollout.since} />
        </>
      ) : null}
    </>
  );
  return (
    <Section title={`Rollout of revision ${rollout.rev}`} note={note}>
      <div class="rollout">
        <Remark {...outcomeOf(rollout)} />
        <ol class="gates">
          {rollout.steps.map((step) => {
            const {state, text} = stepOf(step, rollout);
            const name = step.step === 'node' ? 'Canary node' : 'Canary region';
            return <Row key={step.step} name={name} state={state} text={`${listed(step.nodes, 6)}: ${text}`} />;
          })}
        </ol>
        {runs(rollout) ? (
          <p class="note why-not">The rollout continues or reverts automatically. To revert it now, run:</p>
        ) : null}
        <Cli text={runs(rollout) ? 'gtmctl rollout abort' : 'gtmctl rollout status'} />
      </div>
    </Section>
  );
}

/** The last roll-out, until there is a newer revision. */
export function RollOut({newest}: {newest: number | undefined}): JSX.Element {
  const read = useRead<One<Rollout | NoRollout>>('/intent/rollout', useVersion('intent'));
  return (
    <Loaded read={read}>
      {({item}) => (item.state !== 'none' && (runs(item) || item.rev >= (newest ?? Infinity)) ? <Steps rollout={item} /> : null)}
    </Loaded>
  );
}

export function Keeps({kept}: {kept: Kept | undefined}): JSX.Element | null {
  return kept?.stepped_back && kept.intents.some(({state}) => state === 'suspect') ? (
    <Section title="Revisions that this node keeps" note="The node does not load a quarantined revision again by itself.">
      <ul class="gates keeps">
        {kept.intents.map(({rev, print, state, in_force: inForce, death}) => (
          <Row
            key={`${rev} ${print}`}
            name={rev ? `Revision ${rev}` : `File ${print.slice(0, 8)}`}
            state={KEPT[state]?.state ?? 'unknown'}
            text={`${inForce ? 'active; ' : ''}${KEPT[state]?.text ?? state}${death ? `: ${death}` : ''}`}
          />
        ))}
      </ul>
    </Section>
  ) : null;
}
