// SPDX-License-Identifier: MPL-2.0
// Operations: long work that the leader carries out in stored steps, such as a release or a restore.

import { bool, int, list, opt, type Static, str, struct, time, uint } from '../schema.ts';

/** What an operation is doing with one object at this moment. */
export const OperationProgress = struct('OperationProgress', {
  Name: str,
  Step: str,
  DoneBytes: int,
  /** 0 if it is unknown. */
  TotalBytes: int,
  DoneFiles: opt(int),
});
export interface OperationProgress extends Static<typeof OperationProgress> {}

const OperationStep = struct('OperationStep', { Name: str, Description: str });

/** `Number` counts from 1, and keeps counting when the oldest lines are dropped. */
const OperationLine = struct('OperationLine', { Number: int, Time: time, Text: str, IsWarning: opt(bool) });

/** Long work that the leader carries out, and that the next leader continues. */
export const Operation = struct('Operation', {
  ID: str,
  Kind: str,
  /** Empty if it concerns the whole cluster. */
  Namespace: str,
  /** Such as `release of project shop`. */
  Description: str,
  /** The name of the token or task that started it. Empty if the servers did. */
  StartedBy: str,
  /** `queued`, `running`, `undoing`, `succeeded`, `failed` or `canceled`. */
  Status: str,
  Steps: list(OperationStep),
  /** The number of steps that are done. */
  Position: int,
  /** False once it has ended, or has begun a step that cannot be undone. */
  Cancelable: bool,
  /** Why it failed, or who canceled it. */
  Error: str,
  /**
   * The reason for a failure, for programs: `unplaced` if no node can run a service, `unplaced-undone` if it then went back,
   * or `others-unhealthy` if a release is in effect, but a service that it did not change is in trouble.
   */
  Cause: opt(str),
  /** Whether its work has left something that was asked for not in effect. The warnings in its log say what. */
  IsPartial: opt(bool),
  /** Why its effects could not be undone. */
  UndoError: str,
  /** What a person must do before it continues. */
  Needs: opt(str),
  /** What it waits for, such as another operation. This and `Progress` are not stored. */
  WaitingFor: str,
  /** While it is queued: what the operation before it is doing, and how to end that. */
  Advice: opt(str),
  Progress: list(OperationProgress),
  /** Only when it is read by ID. */
  Log: list(OperationLine),
  Created: time,
  Ended: time,
  ModifyIndex: uint,
});
export interface Operation extends Static<typeof Operation> {}

/** Whether an operation has not ended. */
export const isOperationOpen = ({ Status }: Pick<Operation, 'Status'>): boolean =>
  Status === 'queued' || Status === 'running' || Status === 'undoing';

/** Whether the servers have done all that they can: the operation has ended, or needs a person. */
export const isOperationSettled = (operation: Pick<Operation, 'Status' | 'Needs'>): boolean =>
  !isOperationOpen(operation) || Boolean(operation.Needs);
