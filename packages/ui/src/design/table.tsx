// SPDX-License-Identifier: MPL-2.0
// A table whose rows are links. Sorting, filtering and paging is the server's work: the table only asks for it.

import type { ComponentChildren, HTMLAttributes, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { designTexts as texts } from '../strings/design.ts';
import { Button } from './button.tsx';
import { Icon } from './icon.tsx';
import { holdOrder } from './steady.ts';

export interface Column<T> {
  readonly key: string;
  readonly title: string;
  readonly cell: (row: T) => ComponentChildren;
  /** The server can sort by it, under this name. */
  readonly sort?: string;
  /** numbers: to the right */
  readonly end?: boolean;
  /** left out on a narrow screen */
  readonly wide?: boolean;
}

export interface Sort {
  readonly by: string;
  readonly reverse: boolean;
}

interface TableProps<T> {
  /** what the table lists, for screen readers */
  readonly label: string;
  readonly columns: readonly Column<T>[];
  readonly rows: readonly T[];
  readonly keyOf: (row: T) => string;
  /** where the row leads; the first column carries the link */
  readonly href?: (row: T) => string | undefined;
  readonly sort?: Sort | undefined;
  readonly onSort?: (sort: Sort) => void;
  /** Another list than before (filter, page): the order is not held. */
  readonly list?: string;
  /** instead of rows when there are none */
  readonly empty?: ComponentChildren;
}

export function Table<T>(props: TableProps<T>): JSX.Element {
  const { rows, held, show, hold } = useSteadyRows(props);
  if (rows.length === 0 && props.empty !== undefined) return <>{props.empty}</>;
  return (
    <div class="table-room">
      {held > 0 && (
        <div class="held">
          <Button small kind="main" onClick={show}>
            {texts.changesHeld(held)}
          </Button>
        </div>
      )}
      <table class="table" aria-label={props.label}>
        <thead>
          <tr>
            {props.columns.map((column) => (
              <Head key={column.key} column={column} sort={props.sort} onSort={props.onSort} />
            ))}
          </tr>
        </thead>
        <tbody {...hold}>
          {rows.map((row) => (
            <Row key={props.keyOf(row)} row={row} columns={props.columns} href={props.href?.(row)} />
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Head<T>(props: {
  readonly column: Column<T>;
  readonly sort: Sort | undefined;
  readonly onSort: ((sort: Sort) => void) | undefined;
}): JSX.Element {
  const { column, sort, onSort } = props;
  const isSorted = column.sort !== undefined && sort?.by === column.sort;
  const direction = sort?.reverse ? 'descending' : 'ascending';
  // A heading without words is none.
  if (column.title === '') return <td class={cellClass(column)} />;
  return (
    <th scope="col" class={cellClass(column)} aria-sort={isSorted ? direction : undefined}>
      {column.sort === undefined || !onSort ? (
        column.title
      ) : (
        <button
          type="button"
          title={texts.sortBy(column.title)}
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

interface SteadyRows<T> {
  readonly rows: readonly T[];
  readonly held: number;
  readonly show: () => void;
  /** for the part whose rows must not move under the pointer */
  readonly hold: HTMLAttributes<HTMLTableSectionElement>;
}

/** Rows keep their order while the pointer or the focus is among them. */
function useSteadyRows<T>({ rows, keyOf, list }: TableProps<T>): SteadyRows<T> {
  const [aimed, setAimed] = useState(false);
  const shown = useRef<{ readonly list: string | undefined; readonly rows: readonly T[] }>({ list, rows });
  const isSame = shown.current.list === list && shown.current.rows.length > 0;
  const steady = aimed && isSame ? holdOrder(shown.current.rows, rows, keyOf) : { rows, held: 0 };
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
  /** undefined: there is no such page */
  readonly first?: (() => void) | undefined;
  readonly previous?: (() => void) | undefined;
  readonly next?: (() => void) | undefined;
  readonly children?: ComponentChildren;
}

export function Pager({ first, previous, next, children }: PagerProps): JSX.Element | null {
  if (!first && !previous && !next && children === undefined) return null;
  return (
    <nav class="pager" aria-label={texts.next}>
      <span class="muted">{children}</span>
      {first && (
        <Button small kind="quiet" onClick={first}>
          {texts.first}
        </Button>
      )}
      {(previous ?? next) && (
        <>
          <Button small icon="left" label={texts.previous} busy={false} {...onlyWith(previous)} />
          <Button small icon="right" label={texts.next} {...onlyWith(next)} />
        </>
      )}
    </nav>
  );
}

const onlyWith = (click: (() => void) | undefined): { onClick: () => void } | { refused: string } =>
  click ? { onClick: click } : { refused: texts.noRows };
