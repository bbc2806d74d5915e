// SPDX-License-Identifier: Apache-2.0
//
// Rows that do not jump under a pointer. Pure.

export interface Row<T> {
  key: string;
  item: T;
  gone: boolean;
}

/** The rows that are shown, in their places and with today's content; those that have gone are marked, new ones come last. */
export function held<T>(shown: Row<T>[], now: Row<T>[]): Row<T>[] {
  const fresh = new Map(now.map((row) => [row.key, row]));
  const known = new Set(shown.map((row) => row.key));
  const rows = [...shown.map((row) => fresh.get(row.key) ?? {...row, gone: true}), ...now.filter((row) => !known.has(row.key))];
  return rows.length > now.length + 20 ? now : rows; // a pointer may rest on a list for a week
}
