// SPDX-License-Identifier: Apache-2.0
//
// Under a problem: who has its alert, or the way to say "I am on it".
import type {JSX} from 'preact';
import {useRef} from 'preact/hooks';
import {useRead, useVersion} from '../live/live.ts';
import {command, listed} from '../say/words.ts';
import type {Alert, AlertChange, Alerts, One, Problem} from '../shapes.ts';
import {Act, type Deed, useMayAct} from './act.tsx';
import {Code, When} from './text.tsx';

const EVERY_MS = 10_000; // an alert follows its problem after a wait, and without an event
const ROUTE = '/alerts/{alert}/acknowledge';

/** Nothing is read on a calm day, and only after a change where nobody is told of problems. */
export function useAlerts(problems: Problem[]): (problem: Problem) => Alert | undefined {
  const active = useRef(true);
  const path = problems.some(({severity}) => severity !== 'note') ? '/alerts' : null;
  const version = useVersion('intent', 'audit');
  const read = useRead<One<Alerts>>(path, version, {everyMs: active.current ? EVERY_MS : undefined});
  active.current = read.data?.item.active ?? true;
  const alerts = active.current && !read.error ? (read.data?.item.alerts ?? []) : [];
  return ({name, subject, severity}) =>
    alerts.find((one) => one.state !== 'resolved' && one.name === name && one.subject === subject && one.severity === severity);
}

const deedOf = ({id, name}: Alert): Deed<AlertChange> => ({
  label: 'Acknowledge',
  word: name,
  cli: command('alert', 'ack', id),
  method: 'POST',
  route: ROUTE,
  path: `/alerts/${id}/acknowledge`,
  body: () => ({}),
  show: ({alerts}) => (
    <p>
      Dry run: the alert would not be repeated or escalated until it is resolved. Notified so far:{' '}
      {listed(alerts.flatMap((one) => one.told)) || 'nobody'}.
    </p>
  ),
  blocked: () => false,
  terms: ({alerts}) => alerts.map((one) => one.id).join(' '),
});

export function Acknowledgement({alert}: {alert: Alert | undefined}): JSX.Element | null {
  const may = useMayAct('POST', ROUTE);
  if (!alert) return null;
  const {acknowledged: taken, state} = alert;
  const deed = deedOf(alert);
  return (
    <>
      {taken ? (
        <p class="acknowledged">
          Acknowledged by {taken.who}, <When time={taken.time} />
          {taken.reason ? `: ${taken.reason}` : ''}
        </p>
      ) : state === 'silenced' ? (
        <p>The alert is silenced.</p>
      ) : null}
      {may ? (
        <Act deed={deed} over={state !== 'firing'} />
      ) : state === 'firing' ? (
        <p class="ack">
          To stop the alert's reminders: <Code text={deed.cli} />
        </p>
      ) : null}
    </>
  );
}
