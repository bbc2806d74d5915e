// SPDX-License-Identifier: Apache-2.0
//
// Of the view Capacity: a fleet's floors, and an operator's word on them.
import type {JSX} from 'preact';
import {useRef, useState} from 'preact/hooks';
import {nowMs, useRead} from '../live/live.ts';
import {Act, type Deed, useMayAct} from '../parts/act.tsx';
import {Choice, Select} from '../parts/choice.tsx';
import {Cell, FIGURES_MS, ToAdd, useRoomVersion} from '../parts/room.tsx';
import {Loaded} from '../parts/states.tsx';
import {Sym} from '../parts/sym.tsx';
import {type Column, Table} from '../parts/table.tsx';
import {Cli, Folded, Prose, Section, When} from '../parts/text.tsx';
import {byRegion} from '../say/places.ts';
import {NOT_KNOWN, whole} from '../say/room.ts';
import type {Said} from '../say/states.ts';
import {command} from '../say/words.ts';
import type {Fleet, FleetChange, FleetRegion, Many, Overview} from '../shapes.ts';

const MODES: Record<Fleet['mode'], Said> = {
  advice: {state: 'config', text: 'is in dry-run mode, so gtm changes nothing'},
  acting: {state: 'up', text: 'is active, so gtm sets its minimum replicas'},
  paused: {state: 'held', text: 'is paused, so its minimum replicas stay unchanged, even if a region is lost'},
};
const HOURS = ['1', '4', '12', '24'];
const BEGUN_MS = 300_000; // "for an hour" counts from a moment that is at most so old, or each second would change the dry run

function deedOf(fleet: string, verb: string, label: string, body: object = {}, options: string[] = []): Deed<FleetChange> {
  return {
    label,
    word: fleet,
    cli: command('fleet', verb, fleet, ...options),
    method: 'POST',
    route: `/fleets/{fleet}/${verb}`,
    path: `/fleets/${fleet}/${verb}`,
    about: fleet,
    body: () => body,
    show: ({means}) => (
      <p>
        Dry run: <Prose text={means} />
      </p>
    ),
    blocked: () => false, // gtmd refuses the dry run
    terms: ({means}) => means,
  };
}

function Scale({fleet: {name, regions}}: {fleet: Fleet}): JSX.Element {
  const [to, setTo] = useState('min');
  const [min, setMin] = useState('');
  const [region, setRegion] = useState('');
  const [hours, setHours] = useState('1');
  const begunMs = useRef(0);
  if (nowMs() - begunMs.current > BEGUN_MS) begunMs.current = nowMs();
  const until = new Date(begunMs.current + Number(hours) * 3600_000).toISOString().replace(/\.\d+/, '');
  const body = to === 'clear' ? {clear: true} : {...(to === 'max' ? {max: true} : {min: Number(min)}), until};
  const options = [`--${to}`, ...(to === 'min' ? [min.trim()] : []), ...(to === 'clear' ? [] : ['--for', `${hours}h`])];
  const deed = deedOf(
    name,
    'scale',
    `Scale ${name}`,
    region ? {...body, region} : body,
    region ? [...options, '--region', region] : options,
  );
  const ways: [string, string][] = [
    ['min', 'at least'],
    ['max', 'the maximum'],
    ['clear', 'automatic again'],
  ];
  const places = regions.map((one): [string, string] => [one.region, one.region]);
  return (
    <details class="scale">
      <summary>Raise the minimum replicas temporarily</summary>
      <div class="ask">
        <Select label="Minimum" options={ways} value={to} choose={setTo} />
        {to === 'min' ? (
          <label>
            <span>Replicas</span>
            <input inputMode="numeric" size={8} autocomplete="off" value={min} onInput={(e) => setMin(e.currentTarget.value)} />
          </label>
        ) : null}
        <Select label="In" options={[['', 'all regions'], ...places]} value={region} choose={setRegion} />
        {to === 'clear' ? null : <Select label="For" options={HOURS.map((h) => [h, `${h} h`])} value={hours} choose={setHours} />}
      </div>
      {to !== 'min' || /^\d{1,6}$/.test(min.trim()) ? (
        <Act key={deed.cli} deed={deed} /> // another choice begins anew, so that no dry run of the earlier one is confirmed
      ) : (
        <p class="note">Enter a whole number of replicas, such as 30.</p>
      )}
    </details>
  );
}

function Binds({one: {binds, why, trouble, scale}}: {one: FleetRegion}): JSX.Element {
  return (
    <span>
      <b>{binds ?? NOT_KNOWN}</b>
      <Prose text={why && !(scale && binds === 'operator') ? `: ${why}` : ''} />
      {scale ? (
        <small>
          raised by {scale.by ?? 'somebody'} until <When time={scale.until} />
          {scale.reason ? `: ${scale.reason}` : ''}
        </small>
      ) : null}
      {trouble ? (
        <small>
          <Sym state="degraded" /> <Prose text={trouble} />
        </small>
      ) : null}
    </span>
  );
}

const tooLow = ({needed, ceiling}: FleetRegion): boolean => needed !== null && ceiling !== null && needed > ceiling;

const COLUMNS: Column<FleetRegion>[] = [
  {title: 'Region', cell: (one) => <Cell small={!one.serves && 'not serving'}>{one.region}</Cell>},
  {
    title: 'Minimum',
    cell: ({floor, floor_there: there}) => (
      <Cell small={there !== null && there !== floor && `${whole(there)} is set`}>{whole(floor)}</Cell>
    ),
  },
  {title: 'Ready', cell: (one) => <Cell>{whole(one.ready)}</Cell>},
  {
    title: 'Maximum',
    classOf: (one) => (tooLow(one) ? 'over-limit' : ''),
    cell: (one) => (
      <Cell small={[one.ceiling_is, tooLow(one) && `needed ${whole(one.needed)}`].filter(Boolean).join('; ')}>
        {whole(one.ceiling)}
      </Cell>
    ),
  },
  {title: 'Reason for the minimum', class: 'why', cell: (one) => <Binds one={one} />},
];

function OneFleet({fleet, now}: {fleet: Fleet; now: Overview}): JSX.Element {
  const {name, mode, by, reason, since, trouble} = fleet;
  const said = Object.hasOwn(MODES, mode) ? MODES[mode] : undefined;
  const mayScale = useMayAct('POST', '/fleets/{fleet}/scale');
  return (
    <>
      <p class="gate-line mode">
        <Sym state={said?.state} />
        <span>
          <b class="name">{name}</b> {said?.text ?? mode}.{' '}
          {by ? (
            <>
              Set by {by} at <When time={since} />
              {reason ? `: ${reason}` : ''}
            </>
          ) : null}
        </span>
      </p>
      {trouble ? (
        <p class="gate-line">
          <Sym state="degraded" />
          <span>
            <Prose text={trouble} />
          </span>
        </p>
      ) : null}
      <Table
        caption={`Minimum replicas of ${name}`}
        class="matrix groups rooms floors"
        items={byRegion(fleet.regions, now.regions)}
        keyOf={(one) => one.region}
        columns={COLUMNS}
      />
      <Cli text={command('fleet', 'why', name)} />
      <Act deed={mode === 'acting' ? deedOf(name, 'pause', `Pause ${name}`) : deedOf(name, 'start', `Start ${name}`)} />
      {mode !== 'acting' ? null : mayScale ? (
        <Scale fleet={fleet} />
      ) : (
        <Cli text={command('fleet', 'scale', name, '--max', '--dry-run')} />
      )}
    </>
  );
}

export function Fleets(props: {
  pools: string[];
  now: Overview;
  chosen: string | null;
  choose: (fleet: string) => void;
}): JSX.Element {
  const {pools, now, chosen, choose} = props;
  const read = useRead<Many<Fleet>>('/fleets', useRoomVersion(), {everyMs: FIGURES_MS / 3});
  const pool = pools[0] ?? 'www';
  const toAdd = (
    <ToAdd
      text={`Pool ${pool} has no scaling target. This line in cluster.yaml adds one, which stays in dry-run mode until you start it:`}
      line={`fleets: [{name: ${pool}, pool: ${pool}, provider: {kind: kubernetes, namespace: prod, object: deployments/${pool}}}]`}
    />
  );
  if (read.data?.items.length === 0 && !read.error)
    return (
      <Folded title="Scaling targets" note="None is configured.">
        {toAdd}
      </Folded>
    );
  return (
    <Section title="Scaling targets" note="The minimum replicas that keep the headroom.">
      <Loaded read={read}>
        {({items}) => {
          const fleet = items.find(({name}) => name === chosen) ?? items.find((one) => pools.includes(one.pool));
          const names = items.map(({name}): [string, string] => [name, name]);
          return (
            <>
              {items.length > (fleet ? 1 : 0) ? (
                <Choice label="Scaling target" options={names} value={fleet?.name ?? ''} choose={choose} />
              ) : null}
              {fleet ? <OneFleet key={fleet.name} fleet={fleet} now={now} /> : toAdd}
            </>
          );
        }}
      </Loaded>
    </Section>
  );
}
