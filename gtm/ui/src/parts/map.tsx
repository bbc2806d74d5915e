// SPDX-License-Identifier: Apache-2.0
//
// The world: regions as large as their share of users, with their hosts and primaries, and arrows where users go.
// The table below it says the same in words.
import type {JSX} from 'preact';
import {arrow, type Box, frameOf, type Label, placeLabels, type Point, project} from '../say/places.ts';
import {listed, NB, percent} from '../say/words.ts';
import type {Said} from '../say/states.ts';
import type {Overview, Region} from '../shapes.ts';
import {useWidth} from './hooks.ts';
import {mapMarks} from './hosts.tsx';
import {LAND} from './land.ts';
import {Sym} from './sym.tsx';

const FLOWS_MAX = 12;
const LABELS_MAX = 40;
const MARKS_MAX = 8; // with more regions, only the marks of what is not well are drawn
const LINE_PX = 15;
const CHAR_PX = 6.8;

interface Spot {
  region: Region;
  at: Point;
  now: number;
  before: number;
  down: boolean;
  marks: Said[];
}

function spotsOf(now: Overview, frame: Box, scale: number): Spot[] {
  const radius = (share: number | null): number => Math.min(1, (scale * frame.width) / 760) * (5 + Math.sqrt(share ?? 0) * 26);
  return now.regions
    .flatMap((region) => {
      if (region.latitude === null || region.longitude === null) return [];
      const [x, y] = project(region.latitude, region.longitude);
      const at: Point = [(x - frame.x) * scale, (y - frame.y) * scale];
      return [
        {
          region,
          at,
          now: Math.max(4, radius(region.users)),
          before: Math.max(4, radius(region.users_before)),
          down: region.health === 'down',
          marks: mapMarks(now, region.name).filter(({state}) => now.regions.length <= MARKS_MAX || state !== 'up'),
        },
      ];
    })
    .sort((a, b) => Number(b.down) - Number(a.down) || Number(hasFault(b)) - Number(hasFault(a)) || b.now - a.now);
}

const isFault = ({state}: Said): boolean => state === 'down' || state === 'degraded';
const hasFault = ({marks}: Spot): boolean => marks.some(isFault);
const isImpaired = (region: Region): boolean => !!region.diversion?.impairment;
const reach = (spot: Spot): number => Math.max(spot.now, spot.before, spot.down ? 11 : 0);
const gain = ({users, users_before}: Region): number => Math.round(((users ?? 0) - (users_before ?? 0)) * 100);
const place = ({x, y, width}: Box): Record<string, string> => ({left: `${x}px`, top: `${y}px`, width: `${width}px`});

const labelAt = (spot: Spot): Label => ({
  at: spot.at,
  radius: reach(spot),
  width: Math.max(9, spot.region.name.length, ...spot.marks.map(({text}) => text.length + 1)) * CHAR_PX,
  height: (2 + spot.marks.length) * LINE_PX,
});

function Node({spot}: {spot: Spot}): JSX.Element {
  const [cx, cy] = spot.at;
  const lost = spot.down || spot.before > spot.now + 0.5;
  return (
    <g class={spot.down ? 'node down' : isImpaired(spot.region) ? 'node impaired' : 'node'}>
      {!spot.down && hasFault(spot) ? (
        <circle
          class={spot.marks.some(({state}) => state === 'down') ? 'fault bad' : 'fault warn'}
          cx={cx}
          cy={cy}
          r={spot.now + 2}
        />
      ) : null}
      {lost ? <circle class="ghost" cx={cx} cy={cy} r={reach(spot)} /> : null}
      {spot.down ? null : <circle class="now" cx={cx} cy={cy} r={spot.now} />}
      {!spot.down && gain(spot.region) > 0 ? <circle class="core" cx={cx} cy={cy} r={spot.before} /> : null}
    </g>
  );
}

function Pin({spot: {region, down, marks}, box}: {spot: Spot; box: Box}): JSX.Element {
  return (
    <span class={down ? 'pin down' : 'pin'} style={place(box)}>
      <b>{region.name}</b>
      <span>
        {down ? 'down' : isImpaired(region) ? <b class="warn">impaired</b> : region.users === null ? '' : percent(region.users)}
        {!down && gain(region) > 0 ? (
          <i>
            {NB}+{gain(region)}
          </i>
        ) : null}
      </span>
      {marks.map(({state, text}) => (
        <small key={text} class={state}>
          <Sym state={state} /> {text}
        </small>
      ))}
    </span>
  );
}

function Drawing({now, frame, width}: {now: Overview; frame: Box; width: number}): JSX.Element {
  const scale = width / frame.width;
  const height = frame.height * scale;
  const spots = spotsOf(now, frame, scale);
  const named = spots.slice(0, LABELS_MAX);
  const arrows = now.flows.slice(0, FLOWS_MAX).flatMap((flow) => {
    const [from, to] = [flow.from, flow.to].map((name) => spots.find((spot) => spot.region.name === name));
    const thick = 1.4 + Math.min(flow.share, 0.5) * 12;
    const drawn = from && to && arrow(from.at, to.at, thick, [reach(from) + 3, reach(to) + 3]);
    return drawn ? [{...drawn, thick, text: percent(flow.share)}] : [];
  });
  const labels = [...named.map(labelAt), ...arrows.map(({middle}): Label => ({at: middle, radius: 0, width: 42, height: 16}))];
  let boxes = placeLabels(labels, width, height);
  // Where regions are close together, their names matter more than their marks, which the table has too.
  if (boxes.slice(0, named.length).includes(null)) {
    named.forEach((spot, i) => (labels[i] = labelAt(Object.assign(spot, {marks: spot.marks.filter(isFault)}))));
    boxes = placeLabels(labels, width, height);
  }
  return (
    <div aria-hidden="true">
      <svg width={width} height={height}>
        <path class="land" d={LAND} transform={`scale(${scale}) translate(${-frame.x} ${-frame.y})`} />
        {arrows.map((drawn, i) => (
          <g key={i}>
            <path class="flow" d={drawn.line} stroke-width={drawn.thick} />
            <path class="flow-head" d={drawn.head} />
          </g>
        ))}
        {spots.map((spot) => (
          <Node key={spot.region.name} spot={spot} />
        ))}
      </svg>
      {spots
        .filter((spot) => spot.down)
        .map(({region, at: [x, y]}) => (
          <span key={region.name} class="pin-mark" style={place({x: x - 7, y: y - 7, width: 14, height: 14})}>
            <Sym state="down" />
          </span>
        ))}
      {boxes.map((box, i) => {
        const spot = named[i];
        return (
          box &&
          (spot ? (
            <Pin key={i} spot={spot} box={box} />
          ) : (
            <span key={i} class="flow-label" style={place(box)}>
              {arrows[i - named.length]?.text}
            </span>
          ))
        );
      })}
    </div>
  );
}

function labelOf({regions, flows}: Overview): string {
  const out = regions.filter((region) => region.health === 'down').map((region) => region.name);
  const impaired = regions.filter(isImpaired).map((region) => `${region.name} is impaired.`);
  const moves = flows.slice(0, FLOWS_MAX).map((flow) => `${percent(flow.share)} of users go from ${flow.from} to ${flow.to}.`);
  return ['Map.', out.length ? `Down: ${listed(out, 5)}.` : 'No region is down.', ...impaired, ...moves].join(' ');
}

export function WorldMap({now}: {now: Overview}): JSX.Element {
  const [box, width] = useWidth();
  const frame = frameOf(
    now.regions.flatMap(({latitude, longitude}) =>
      latitude === null || longitude === null ? [] : [project(latitude, longitude)],
    ),
  );
  return (
    <div class="map" ref={box} role="img" aria-label={labelOf(now)}>
      {width ? <Drawing now={now} frame={frame} width={width} /> : null}
    </div>
  );
}
