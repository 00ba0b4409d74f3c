// SPDX-License-Identifier: MPL-2.0
// The rows of operations.

import type { Operation } from '@serai/api';
import type { WorkloadClaims } from '#acl';

/** Identifies a caller without its secret, so that its permissions can be looked up later. */
export type CallerReference =
  | { readonly Kind: 'anonymous' }
  | { readonly Kind: 'token'; readonly ID: string }
  | { readonly Kind: 'workload'; readonly ID: string; readonly Claims: Required<WorkloadClaims> };

/** An operation as it is stored. It holds no secret. */
export interface OperationRow<Args = unknown, Data = unknown>
  extends Omit<Operation, 'Cause' | 'WaitingFor' | 'Advice' | 'Progress'> {
  readonly CreateIndex: number;
  readonly Args: Args;
  /** What its steps have saved. The API shows only the `Cause`. */
  readonly Data: Partial<Data> & Pick<Operation, 'Cause'>;
  /** The objects that it locks. Operations that share a lock run one after another. */
  readonly Locks: readonly string[];
  /** Further objects on which no operation may begin for now, whenever it was queued. */
  readonly Holds?: readonly string[];
  /** The names of the volumes that a project's operation needs in place. It conflicts with their moves and restores. */
  readonly UsesVolumes?: readonly string[];
  /** The names of the volumes that it moves or restores. */
  readonly TakesVolumes?: readonly string[];
  /** Whether it bypasses the operations that use those volumes, because they may be waiting for it. */
  readonly Overtakes?: boolean;
  /** Whether another operation has preempted it. */
  readonly IsPreempted?: true;
  /** Null if the servers started it. */
  readonly Starter: CallerReference | null;
  /** The order of arrival among the operations that are open. */
  readonly Sequence: number;
  /** How often the current step was begun again, usually by a new leader. */
  readonly Resumptions: number;
  readonly IsCanceled: boolean;
  /** Whether a person has told its undo to stop waiting. */
  readonly IsUndoCanceled?: true;
  /** Whether the person who started it has yet to learn of a failure. */
  readonly IsUnseen?: boolean;
  /** Whether a snapshot has replaced the state since it was started. */
  readonly IsRewound?: true;
  /** The position of the step that a person has reported as done. */
  readonly ResolvedAt?: number;
  /** For a lockout that is yet to be finished: the command that does so. A later one of the same object takes it over. */
  readonly FinishWith?: string;
}
