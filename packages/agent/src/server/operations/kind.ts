// SPDX-License-Identifier: MPL-2.0
// What a feature declares so that the leader carries out its long work as an operation. `server/operation-kinds.ts`
// lists the kinds, and `test/conformance/operations` interrupts each of them at every step.

import type { OperationProgress, ReplyOf, RequestOf, Requirement, RpcMethod } from '@serai/api';
import type { OperationRow, StateSnapshot, Tx, WatchSet } from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import type { Stamp } from '../core/stamp.ts';

/** What a step is doing, with its bytes and files if it counts them. */
export type StepProgress = Pick<OperationProgress, 'Step'> & Partial<OperationProgress>;

/** An operation as one of its steps sees it. Its functions throw once `signal` is aborted. */
export interface OperationRun<Context, Args, Data> {
  readonly context: Context;
  readonly id: string;
  readonly args: Args;
  /** Returns the record as it is stored now, with the `Data` that steps have saved. */
  readonly stored: () => OperationRow<Args, Data>;
  /** Aborted if the operation is canceled, the step stalls, or this server stops leading. */
  readonly signal: AbortSignal;
  /** Changes the state, and merges what `write` returns into `Data` in the same commit. Save an intent before its effect. */
  readonly save: (write: (tx: Tx, stamp: Stamp) => Partial<Data> | undefined) => Promise<void>;
  /** Stores lines for those who follow the operation. A line that is already stored is skipped. */
  readonly log: (...lines: readonly string[]) => Promise<void>;
  /** Logs lines that commands print to stderr. */
  readonly warn: (...lines: readonly string[]) => Promise<void>;
  /** Warns of what was asked for and is not in effect, if anything. Commands then exit with 2 although it succeeds. */
  readonly warnIncomplete: (...lines: readonly string[]) => Promise<void>;
  /** Shows what is being done with an object, or with undefined that it is finished. Only a change is progress. */
  readonly report: (name: string, progress: StepProgress | undefined) => void;
  /** Awaits something that has its own limit, such as another operation. The step can't stall meanwhile. */
  readonly waitFor: <T>(what: string, work: Promise<T>) => Promise<T>;
  /** Waits until a person reports with `Operation.Resolve` having done `what`. For lockouts, which `attention` shows. */
  readonly needsPerson: (what: string) => Promise<void>;
  /** Resolves with the first result of `look` other than undefined or false. It runs again when what it watches changes. */
  readonly until: <T>(look: (state: StateSnapshot, watch: WatchSet) => T | false | undefined) => Promise<T>;
  /** Calls an RPC method with the permissions that the starter has now, and audits it in the starter's name. */
  readonly call: <M extends RpcMethod>(method: M, args: Partial<RequestOf<M>>) => Promise<ReplyOf<M>>;
}

/** One step. It may run again from its beginning after any part of it, including all of it. To fail, it throws. */
export interface OperationStep<Context, Args, Data> {
  /** Such as `Copy the data`. */
  readonly description: string;
  /** From the beginning of this step on, the operation can't be canceled. A failure still leads to `undo`. */
  readonly isIrreversible?: true;
  /** Milliseconds without `save`, `log` or a changed `report` after which the step fails. Five minutes by default. */
  readonly stallMs?: number;
  run(run: OperationRun<Context, Args, Data>): Promise<void>;
}

/**
 * A kind of operation. `Args` and `Data` are small JSON values without secrets. Other rows should not store that an
 * operation is under way: ask `openOperations`, since a snapshot restore doesn't bring operations back.
 */
export interface OperationKind<Context, Args = unknown, Data = unknown> {
  readonly name: string;
  /** What it takes to see the operation, and to run or cancel it. The namespace is '' for the whole cluster. */
  permissions(namespace: string, args: Args): { readonly read: Requirement; readonly write: Requirement };
  /** A further condition for seeing the operation, if it names objects of several namespaces. */
  isVisibleTo?(guard: AccessGuard, args: Args): boolean;
  /** The operation's name and object in the audit log, if its result is recorded there. */
  auditedAs?(args: Args): { readonly operation: string; readonly object: string };
  /** The steps by their stored names, in order. */
  readonly steps: Readonly<Record<string, OperationStep<Context, Args, Data>>>;
  /**
   * Makes the operation a lockout, which revokes access, and returns the command that repeats it. A lockout can't be
   * canceled, doesn't depend on its starter's token (so its steps don't use `call`), retries after temporary errors,
   * and is a high finding until it has succeeded. A new one replaces an unfinished one of the same object.
   */
  lockoutCommand?(args: Args): string;
  /** The kinds whose operations on the same object are canceled when one of this kind is started. */
  readonly preempts?: readonly string[];
  /** Whether a snapshot restore preserves the rows that it works on. Otherwise that ends it, without `undo`. */
  readonly outlivesSnapshotRestore?: true;
  /**
   * Returns to the state before, after a cancellation or failure. It is repeatable like a step, is tried again if it
   * fails, and must not depend on `call`: the starter may have lost its permissions.
   */
  undo?(run: OperationRun<Context, Args, Data>): Promise<void>;
  /** Whether `undo` stops waiting once the record has `IsUndoCanceled`. */
  readonly hasCancelableUndo?: true;
  /** Runs in the commit that ends the operation with any outcome, even if it never began. It must not throw. */
  onEnd?(tx: Tx, ended: OperationRow<Args, Data>, stamp: Stamp): void;
}
