// SPDX-License-Identifier: MPL-2.0
// The ledger of one project's database. Each running database acknowledges numbered rows. The next one must start on
// exactly those, unless a restore or purge has asked for others, and only after the previous one has exited.

import { isDeepStrictEqual } from 'node:util';
import type { Process } from '../machine.ts';
import { short } from '../trace.ts';

interface RowsDependencies {
  /** Returns the project's running databases. */
  readonly running: () => readonly Process[];
  /** Whether a fault of this step may have kept a database's agent from the server. */
  readonly wasCutOff: (process: Process) => boolean;
  readonly nextRow: () => number;
  readonly violation: (rule: string, detail: string) => void;
}

interface Request {
  readonly rows: readonly number[];
  /** Whether the operation can still be canceled, and so must not have replaced anything. */
  readonly isEarly: () => boolean;
}

const describe = (rows: readonly number[]): string => `${rows.length} rows up to ${rows.at(-1) ?? 0}`;

export class RowLedger {
  acknowledged: number[] = [];
  /** The directories of databases that were still running when a restore replaced them. */
  readonly diverged = new Set<readonly number[]>();
  readonly #deps: RowsDependencies;
  /** The rows that restores and purges have asked for, by operation. Each allows one start. */
  readonly #requested = new Map<string, Request>();
  #writer: Process | undefined;

  constructor(dependencies: RowsDependencies) {
    this.#deps = dependencies;
  }

  request(operation: string, request: Request): void {
    this.#requested.set(operation, request);
  }

  /** From now on, only the requested rows are correct. */
  fulfill(operation: string): void {
    const rows = this.#requested.get(operation)?.rows;
    if (!rows) return;
    this.#requested.delete(operation);
    const old = this.#writer;
    if (old?.container?.rows && this.#deps.running().includes(old)) {
      if (this.#deps.wasCutOff(old)) this.diverged.add(old.container.rows);
      else
        this.#deps.violation('two-writers', `the data was replaced while alloc ${short(old.allocId)} writes`);
    }
    this.acknowledged = [...rows];
    this.#writer = undefined;
  }

  /** The operation has reported that it changed nothing. */
  withdraw(operation: string): void {
    if (!this.#requested.delete(operation))
      this.#deps.violation(
        'rows',
        `operation ${short(operation)} was undone, but the database has started on its data`,
      );
  }

  /** A failed purge or restore may have had its effect. The rows on the settled disk decide, and no request remains. */
  settle(rows: readonly number[]): void {
    for (const [operation, wanted] of this.#requested)
      if (isDeepStrictEqual(wanted.rows, rows) && !isDeepStrictEqual(this.acknowledged, rows))
        this.fulfill(operation);
    this.#requested.clear();
  }

  accepts(rows: readonly number[]): boolean {
    return [this.acknowledged, ...this.#requested.values().map((each) => each.rows)].some((each) =>
      isDeepStrictEqual(each, rows),
    );
  }

  onStart(process: Process, rows: readonly number[]): void {
    const { running, violation } = this.#deps;
    const [operation] =
      [...this.#requested].findLast(
        ([, wanted]) => !wanted.isEarly() && isDeepStrictEqual(wanted.rows, rows),
      ) ?? [];
    if (operation) this.fulfill(operation);
    const who = `alloc ${short(process.allocId)}`;
    if (this.#writer && running().includes(this.#writer))
      violation('two-writers', `${who} starts while alloc ${short(this.#writer.allocId)} writes`);
    if (!isDeepStrictEqual(rows, this.acknowledged))
      violation(
        rows.length === 0 ? 'empty-start' : 'rows',
        `${who} starts on ${describe(rows)}, but ${describe(this.acknowledged)} were acknowledged`,
      );
    this.#writer = process;
    this.write();
  }

  /** Has each running database acknowledge a row. */
  write(): void {
    for (const process of this.#deps.running()) {
      const row = this.#deps.nextRow();
      process.container?.rows?.push(row);
      if (process === this.#writer) this.acknowledged.push(row);
    }
  }
}
