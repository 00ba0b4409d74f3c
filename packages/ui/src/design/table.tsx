// SPDX-License-Identifier: MPL-2.0
// A data table with linked rows. The server does the sorting, filtering and pagination.

import type { ComponentChildren, HTMLAttributes, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { designStrings as strings } from '../strings/design.ts';
import { Button } from './button.tsx';
import { Icon } from './icon.tsx';
import { hasJustActed } from './notice.tsx';
import { holdOrder } from './stable-rows.ts';

/** The definition of one column of a web UI data table. */
export interface Column<T> {
  readonly key: string;
  readonly title: string;
  readonly cell: (row: T) => ComponentChildren;
  /** The server's sort key for this column, if it is sortable. */
  readonly sort?: string;
  /** Aligns the column to the right, for numbers. */
  readonly end?: boolean;
  /** Hides the column on narrow screens. */
  readonly wide?: boolean;
}

/** The sort key and direction of a web UI data table. */
export interface Sort {
  readonly by: string;
  readonly reverse: boolean;
}

interface TableProps<T> {
  /** Accessible name of the table. */
  readonly label: string;
  readonly columns: readonly Column<T>[];
  readonly rows: readonly T[];
  readonly keyOf: (row: T) => string;
  /** The row's link, which is rendered in the first column. */
  readonly href?: (row: T) => string | undefined;
  /** Adds a namespace column. On narrow screens, the namespace is shown in the first column instead. */
  readonly namespaceOf?: ((row: T) => string) | undefined;
  readonly sort?: Sort | undefined;
  readonly onSort?: (sort: Sort) => void;
  /** Identifies the filter and page. When it changes, the previous row order is discarded. */
  readonly list?: string;
  /** Shown when there are no rows. */
  readonly empty?: ComponentChildren;
}

/** A data table whose rows keep their order while the pointer or the focus is on them. */
export function Table<T>(props: TableProps<T>): JSX.Element {
  const { rows, held, show, hold } = useStableRows(props);
  const columns = withNamespace(props);
  if (rows.length === 0 && props.empty !== undefined) return <>{props.empty}</>;
  return (
    <div class="table-room">
      {held > 0 && (
        <div class="held">
          <Button small kind="main" onClick={show}>
            {strings.showChanges(held)}
          </Button>
        </div>
      )}
      <table class="table" aria-label={props.label}>
        <thead>
          <tr>
            {columns.map((column) => (
              <Head key={column.key} column={column} sort={props.sort} onSort={props.onSort} />
            ))}
          </tr>
        </thead>
        <tbody {...hold}>
          {rows.map((row) => (
            <Row key={props.keyOf(row)} row={row} columns={columns} href={props.href?.(row)} />
          ))}
        </tbody>
      </table>
    </div>
  );
}

function withNamespace<T>({ columns, namespaceOf }: TableProps<T>): readonly Column<T>[] {
  const [first, ...rest] = columns;
  if (!first || !namespaceOf) return columns;
  const cell = (row: T): JSX.Element => (
    <>
      {first.cell(row)}
      <small class="muted if-narrow">{namespaceOf(row)}</small>
    </>
  );
  const own = { key: 'namespace', title: strings.namespace, cell: namespaceOf, wide: true };
  return [{ ...first, cell }, ...(rest.some(({ key }) => key === own.key) ? [] : [own]), ...rest];
}

function Head<T>(props: {
  readonly column: Column<T>;
  readonly sort: Sort | undefined;
  readonly onSort: ((sort: Sort) => void) | undefined;
}): JSX.Element {
  const { column, sort, onSort } = props;
  const isSorted = column.sort !== undefined && sort?.by === column.sort;
  const direction = sort?.reverse ? 'descending' : 'ascending';
  // An empty header cell is not accessible, so use a data cell.
  if (column.title === '') return <td class={cellClass(column)} />;
  return (
    <th scope="col" class={cellClass(column)} aria-sort={isSorted ? direction : undefined}>
      {column.sort === undefined || !onSort ? (
        column.title
      ) : (
        <button
          type="button"
          title={strings.sortBy(column.title)}
          onClick={() => onSort({ by: column.sort ?? '', reverse: isSorted && !sort?.reverse })}
        >
          {column.title}
          {isSorted && <Icon name={sort?.reverse ? 'down' : 'up'} size={12} />}
        </button>
      )}
    </th>
  );
}

const cellClass = <T,>({ end, wide }: Column<T>): string | undefined =>
  [end && 'end', wide && 'if-wide'].filter(Boolean).join(' ') || undefined;

function Row<T>(props: {
  readonly row: T;
  readonly columns: readonly Column<T>[];
  readonly href: string | undefined;
}): JSX.Element {
  const { row, columns, href } = props;
  return (
    <tr>
      {columns.map((column, i) => (
        <td key={column.key} class={cellClass(column)}>
          {i === 0 && href !== undefined ? (
            <a class="row-link" href={href}>
              {column.cell(row)}
            </a>
          ) : (
            column.cell(row)
          )}
        </td>
      ))}
    </tr>
  );
}

interface StableRowsState<T> {
  readonly rows: readonly T[];
  readonly held: number;
  readonly show: () => void;
  /** Event handlers for the table body that detect the pointer and the focus. */
  readonly hold: HTMLAttributes<HTMLTableSectionElement>;
}

/** Rows keep their order while the pointer or the focus is among them, except for the user's own changes. */
function useStableRows<T>({ rows, keyOf, list }: TableProps<T>): StableRowsState<T> {
  const [aimed, setAimed] = useState(false);
  const shown = useRef<{ readonly list: string | undefined; readonly rows: readonly T[] }>({ list, rows });
  const isSame = shown.current.list === list && shown.current.rows.length > 0;
  const steady =
    aimed && isSame && !hasJustActed() ? holdOrder(shown.current.rows, rows, keyOf) : { rows, held: 0 };
  useEffect(() => {
    shown.current = { list, rows: steady.rows };
  });
  return {
    ...steady,
    show: () => {
      shown.current = { list, rows };
      setAimed(false);
    },
    hold: {
      onPointerEnter: (event) => setAimed(event.pointerType === 'mouse'),
      onPointerLeave: () => setAimed(false),
      onFocusIn: () => setAimed(true),
      onFocusOut: () => setAimed(false),
    },
  };
}

interface PagerProps {
  /** Each handler is undefined if that page doesn't exist. */
  readonly first?: (() => void) | undefined;
  readonly previous?: (() => void) | undefined;
  readonly next?: (() => void) | undefined;
  readonly children?: ComponentChildren;
}

/** Pagination buttons for the first, previous and next page. */
export function Pager({ first, previous, next, children }: PagerProps): JSX.Element | null {
  if (!first && !previous && !next && children === undefined) return null;
  return (
    <nav class="pager" aria-label={strings.next}>
      <span class="muted">{children}</span>
      {first && (
        <Button small kind="quiet" onClick={first}>
          {strings.first}
        </Button>
      )}
      {(previous ?? next) && (
        <>
          <Button
            small
            repeatable
            icon="left"
            label={strings.previous}
            busy={false}
            {...onlyWith(previous)}
          />
          <Button small repeatable icon="right" label={strings.next} {...onlyWith(next)} />
        </>
      )}
    </nav>
  );
}

const onlyWith = (click: (() => void) | undefined): { onClick: () => void } | { disabledReason: string } =>
  click ? { onClick: click } : { disabledReason: strings.noRows };
