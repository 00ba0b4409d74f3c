// SPDX-License-Identifier: MPL-2.0
// What the client must know of an allocation to go on after a restart, and its form on disk.

import { createHash } from 'node:crypto';
import type {
  Allocation as AllocationType,
  AllocDeploymentStatus as AllocDeploymentStatusType,
  AllocNetworkStatus,
  TaskState as TaskStateType,
} from '@serai/api';
import { Allocation, AllocDeploymentStatus, decode, TaskState } from '@serai/api';
import { AppError } from '#base';
import { emptyTaskSetup, type TaskSetup } from '#drivers';
import type { RestartHistory } from '../task/restart-policy.ts';

/** The persisted record of one start of a task by its driver, with the handle for reattaching. */
export interface DriverTaskRecord {
  readonly id: string;
  readonly driver: string;
  /** what the driver needs to find it again */
  readonly handle: unknown;
  /** what it was started with; undefined: the agent that started it, version 0.1.0, did not write that down */
  readonly setup: TaskSetup | undefined;
}

export interface TaskRecord {
  readonly state: TaskStateType;
  /** null while no process of it should exist */
  readonly driverTask: DriverTaskRecord | null;
  readonly restarts: RestartHistory;
}

/** What hooks have set up for an allocation. It is stored in its record, and passed to the servers and its services. */
export interface AllocSetup {
  /** null: its tasks are on the network of the node */
  readonly networkStatus: AllocNetworkStatus | null;
}

export const emptySetup: AllocSetup = { networkStatus: null };

export interface AllocRecord {
  /** as the server sent it last, with its job */
  readonly alloc: AllocationType;
  readonly tasks: Readonly<Record<string, TaskRecord>>;
  readonly deploymentStatus: AllocDeploymentStatusType | null;
  readonly setup: AllocSetup;
}

/** First line: format, version, SHA-256 of what follows. A torn or edited file is found out before it is believed. */
const magic = 'serai-alloc 1 ';

/** A record with its position among the writes of this client. Releases up to 0.2.0 wrote no sequence number. */
export interface StoredRecord {
  readonly record: AllocRecord;
  readonly sequence: number | undefined;
}

export function encodeRecord(record: AllocRecord, sequence?: number): string {
  const body = JSON.stringify({ ...record, sequence });
  return `${magic}${digest(body)}\n${body}\n`;
}

/** Parses a stored allocation record. @throws AppError that describes the damage */
export function decodeRecord(text: string): AllocRecord {
  return decodeStoredRecord(text).record;
}

/** Parses a stored allocation record with its sequence number. @throws AppError that describes the damage */
export function decodeStoredRecord(text: string): StoredRecord {
  const end = text.indexOf('\n');
  const header = text.slice(0, Math.max(0, end));
  if (!header.startsWith(magic)) throw new AppError('invalid', 'it is not a file of allocation state');
  const body = text.slice(end + 1).replace(/\n$/, '');
  if (header.slice(magic.length) !== digest(body))
    throw new AppError('invalid', 'its checksum does not match: it was cut short or changed');
  const raw = asObject(JSON.parse(body), 'record');
  const tasks: Record<string, TaskRecord> = {};
  for (const [name, task] of Object.entries(asObject(raw['tasks'], 'tasks')))
    tasks[name] = decodeTask(asObject(task, `tasks.${name}`));
  const status = raw['deploymentStatus'];
  const record = {
    alloc: decode(Allocation, raw['alloc']),
    tasks,
    deploymentStatus: status === null ? null : decode(AllocDeploymentStatus, status),
    // version 0.1.0 had none
    setup: { ...emptySetup, ...(raw['setup'] as Partial<AllocSetup> | undefined) },
  };
  return { record, sequence: typeof raw['sequence'] === 'number' ? raw['sequence'] : undefined };
}

function decodeTask(raw: Record<string, unknown>): TaskRecord {
  const restarts = asObject(raw['restarts'], 'restarts');
  const startedMs = restarts['startedMs'];
  const started = raw['driverTask'] === null ? null : asObject(raw['driverTask'], 'driverTask');
  return {
    state: decode(TaskState, raw['state']),
    driverTask: started && {
      id: String(started['id']),
      driver: String(started['driver']),
      handle: started['handle'] ?? null,
      setup:
        'setup' in started
          ? { ...emptyTaskSetup, ...(asObject(started['setup'], 'setup') as Partial<TaskSetup>) }
          : undefined,
    },
    restarts: {
      count: Number(restarts['count']),
      startedMs: typeof startedMs === 'number' ? startedMs : undefined,
    },
  };
}

function asObject(value: unknown, what: string): Record<string, unknown> {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw new AppError('invalid', `${what} is missing`);
  return value as Record<string, unknown>;
}

function digest(body: string): string {
  return createHash('sha256').update(body).digest('hex');
}
