// SPDX-License-Identifier: Apache-2.0
//
// Where things stand on the map: the Equal Earth projection (Šavrič, Patterson and Jenny, 2018), the part of the world that is
// shown, arrows, and labels that keep out of each other's way. Pure.
import type {Region} from '../shapes.ts';

export type Point = [number, number];
export interface Box {
  x: number;
  y: number;
  width: number;
  height: number;
}

const LAND_WIDTH = 1000;
const LAND_TOP_DEGREES = 80;
const WORLD: Box = {x: 62, y: 0, width: 900, height: 418};
const A = [1.340264, -0.081106, 0.000893, 0.003796] as const;
const M = Math.sqrt(3) / 2;

function earth(latitude: number, longitude: number): Point {
  const l = (longitude * Math.PI) / 180;
  const p = Math.asin(M * Math.sin((latitude * Math.PI) / 180));
  const q = p * p;
  const s = q * q * q;
  return [
    (l * Math.cos(p)) / (M * (A[0] + 3 * A[1] * q + s * (7 * A[2] + 9 * A[3] * q))),
    p * (A[0] + A[1] * q + s * (A[2] + A[3] * q)),
  ];
}

/** In the units of parts/land.ts. */
export function project(latitude: number, longitude: number): Point {
  const k = LAND_WIDTH / (2 * earth(0, 180)[0]);
  const [x, y] = earth(latitude, longitude);
  return [x * k + LAND_WIDTH / 2, (earth(LAND_TOP_DEGREES, 0)[1] - y) * k];
}

/** The world, or the part of it that has all points with room around them. */
export function frameOf(points: Point[]): Box {
  const xs = points.map(([x]) => x);
  const ys = points.map(([, y]) => y);
  const ratio = WORLD.width / WORLD.height;
  const [left, right, top, bottom] = [Math.min(...xs), Math.max(...xs), Math.min(...ys), Math.max(...ys)];
  const width = Math.max(240, (right - left) * 1.3, (bottom - top) * 1.6 * ratio);
  const margin = 30;
  const inWorld =
    left > WORLD.x + margin && right < WORLD.x + WORLD.width - margin && top > WORLD.y && bottom < WORLD.height - margin;
  if (!points.length || (width > 540 && inWorld)) return WORLD;
  return {x: (left + right - width) / 2, y: (top + bottom - width / ratio) / 2, width, height: width / ratio};
}

/** The one order of rows and columns. Regions without a place come last. */
export const westToEast = (regions: Region[]): Region[] =>
  [...regions].sort((a, b) => (a.longitude ?? 999) - (b.longitude ?? 999) || a.name.localeCompare(b.name));

export function byRegion<T extends {region: string}>(rows: T[], regions: Region[]): T[] {
  const places = new Map(westToEast(regions).map(({name}, i) => [name, i]));
  return [...rows].sort((a, b) => (places.get(a.region) ?? places.size) - (places.get(b.region) ?? places.size));
}

/** From a to b, bent towards the pole, with gaps at both ends; null where there is no room for it. */
export function arrow(a: Point, b: Point, width: number, gaps: Point): {line: string; head: string; middle: Point} | null {
  const dx = b[0] - a[0];
  const dy = b[1] - a[1];
  const bend = dx > 0 ? 0.2 : -0.2;
  const head = 5 + width * 1.15;
  if (Math.hypot(dx, dy) < gaps[0] + gaps[1] + head) return null;
  const c: Point = [(a[0] + b[0]) / 2 + dy * bend, (a[1] + b[1]) / 2 - dx * bend];
  const towards = ([x, y]: Point, by: number): Point => {
    const part = by / Math.hypot(c[0] - x, c[1] - y);
    return [x + (c[0] - x) * part, y + (c[1] - y) * part];
  };
  const s = towards(a, gaps[0]);
  const tip = towards(b, gaps[1]);
  const e = towards(b, gaps[1] + head * 0.9);
  const wx = (e[1] - tip[1]) * 0.69;
  const wy = (tip[0] - e[0]) * 0.69;
  return {
    line: `M${s.join(' ')}Q${c.join(' ')} ${e.join(' ')}`,
    head: `M${tip.join(' ')}L${e[0] + wx} ${e[1] + wy}L${e[0] - wx} ${e[1] - wy}z`,
    middle: [(s[0] + 2 * c[0] + e[0]) / 4, (s[1] + 2 * c[1] + e[1]) / 4],
  };
}

export interface Label {
  at: Point;
  radius: number;
  width: number;
  height: number;
}

const overlap = (a: Box, b: Box): boolean =>
  a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;

/** Below, above, right or left of its point, the first labels first; null for one that fits nowhere. Radius 0: on its point. */
export function placeLabels(labels: Label[], width: number, height: number): (Box | null)[] {
  const taken: Box[] = labels
    .filter(({radius}) => radius > 0)
    .map(({at: [x, y], radius: r}) => ({x: x - r, y: y - r, width: 2 * r, height: 2 * r}));
  return labels.map(({at: [x, y], radius, width: w, height: h}) => {
    const r = radius + 3;
    const centred = Math.min(Math.max(x - w / 2, 0), width - w);
    const corners: Point[] = radius
      ? [
          [centred, y + r],
          [centred, y - r - h],
          [x + r, y - h / 2],
          [x - r - w, y - h / 2],
        ]
      : [
          [centred, y - h / 2],
          [centred, y - h * 1.5],
        ];
    const box = corners
      .map(([left, top]) => ({x: left, y: top, width: w, height: h}))
      .find((b) => b.x >= 0 && b.y >= 0 && b.x + w <= width && b.y + h <= height && !taken.some((other) => overlap(b, other)));
    if (box) taken.push(box);
    return box ?? null;
  });
}
