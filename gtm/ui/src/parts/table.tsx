// SPDX-License-Identifier: Apache-2.0
//
// Tables. A phone lays their rows out as grids, and then browsers forget what a table is: so every part says its role.
import {type ComponentChildren, Fragment, type JSX} from 'preact';
import {useState} from 'preact/hooks';
import {useSteady} from './hooks.ts';

const ROWS_MAX = 200; // a thousand rows take a second to draw
const ROWS_FIRST = 50;

export interface Column<T> {
  title: string;
  class?: string;
  note?: string;
  cell: (item: T) => ComponentChildren;
  classOf?: (item: T) => string;
}
interface Props<T> {
  caption: string;
  class: string;
  columns: Column<T>[]; // the first names the row
  items: T[];
  keyOf: (item: T) => string;
  chosen?: string | null;
  unwell?: (item: T) => boolean; // with this, a long table is drawn in part until the reader asks for all
  detail?: (item: T) => ComponentChildren; // below the chosen row
  head?: (item: T, before: T | undefined) => ComponentChildren; // above a row that begins a group
}

function Cells<T>({columns, item}: {columns: Column<T>[]; item: T}): JSX.Element {
  return (
    <>
      {columns.map((column, i) => {
        const classes = `${column.class ?? ''} ${column.classOf?.(item) ?? ''}`;
        return i ? (
          <td key={column.title} role="cell" class={classes} data-label={column.title}>
            {column.cell(item)}
          </td>
        ) : (
          <th key={column.title} role="rowheader" scope="row" class={classes}>
            {column.cell(item)}
          </th>
        );
      })}
    </>
  );
}

/** Of a long list: the chosen item, and the first ones of those that are unwell and of the others. */
function partOf<T>({items, keyOf, chosen, unwell}: Props<T>): T[] {
  if (!unwell || items.length <= ROWS_MAX) return items;
  const first = new Set([true, false].flatMap((wanted) => items.filter((item) => unwell(item) === wanted).slice(0, ROWS_FIRST)));
  return items.filter((item) => first.has(item) || keyOf(item) === chosen);
}

export function Table<T>(props: Props<T>): JSX.Element {
  const {caption, class: kind, columns, items, keyOf, chosen, detail, head, unwell} = props;
  const [all, setAll] = useState(false);
  const drawn = all ? items : partOf(props);
  const {rows, box} = useSteady(drawn, keyOf);
  const hidden = unwell ? items.filter(unwell).length - drawn.filter(unwell).length : 0;
  const wide = kind.includes('matrix');
  return (
    <div class="scroll" ref={box} {...(wide ? {tabIndex: 0, role: 'region' as const, 'aria-label': caption} : {})}>
      <table role="table" class={kind} style={{'--cells': columns.filter((column) => column.class?.startsWith('cell')).length}}>
        <caption class="sr">{caption}</caption>
        <thead role="rowgroup">
          <tr role="row">
            {columns.map(({title, class: classes, note}) => (
              <th key={title} role="columnheader" scope="col" class={classes}>
                {title}
                {note ? <small>{note}</small> : null}
              </th>
            ))}
          </tr>
        </thead>
        <tbody role="rowgroup">
          {rows.map(({key, item, gone}, i) => {
            const above = head?.(item, rows[i - 1]?.item);
            const below = key === chosen && !gone && detail?.(item);
            return (
              <Fragment key={key}>
                {above ? (
                  <tr role="row" class="group-row">
                    <th role="rowheader" scope="row" colSpan={columns.length}>
                      {above}
                    </th>
                  </tr>
                ) : null}
                <tr role="row" class={gone ? 'gone' : key === chosen ? 'on' : ''}>
                  <Cells columns={columns} item={item} />
                </tr>
                {below ? (
                  <tr role="row" class="detail">
                    <td role="cell" colSpan={columns.length}>
                      {below}
                    </td>
                  </tr>
                ) : null}
              </Fragment>
            );
          })}
        </tbody>
      </table>
      {drawn.length < items.length ? (
        <button class="quiet-button" type="button" onClick={() => setAll(true)}>
          Show all {items.length} rows{hidden ? `; ${hidden} more need attention` : ''}
        </button>
      ) : null}
    </div>
  );
}

/** The first cell of a row that can be chosen, or opened. */
export function RowButton({
  on,
  opens,
  choose,
  children,
}: {
  on: boolean;
  opens?: boolean;
  choose: () => void;
  children: ComponentChildren;
}): JSX.Element {
  return (
    <button class="row-button" type="button" {...{[opens ? 'aria-expanded' : 'aria-pressed']: on}} onClick={choose}>
      {children}
    </button>
  );
}

interface Pages {
  of: string;
  first: boolean;
  next: number | null | undefined;
  at: (after: number | null) => string;
}

/** Lists are read in pages, so that neither gtmd nor the browser works for rows that nobody looks at. */
export function Pager({of, first, next, at}: Pages): JSX.Element | null {
  return first && next == null ? null : (
    <p class="pager">
      {first ? null : <a href={at(null)}>First {of}</a>}
      {next == null ? null : <a href={at(next)}>Next {of}</a>}
    </p>
  );
}
