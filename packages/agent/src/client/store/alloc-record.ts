// SPDX-License-Identifier: MPL-2.0
// The state of an allocation that the client persists across restarts, and its file format.

import { createHash } from 'node:crypto';
import type {
  Allocation as AllocationType,
  AllocDeploymentStatus as AllocDeploymentStatusType,
  TaskState as TaskStateType,
} from '@serai/api';
import {
  Allocation,
  AllocDeploymentStatus,
  AllocNetworkStatus,
  AllocRestart,
  bool,
  decode,
  int,
  list,
  map,
  ptr,
  type Static,
  str,
  struct,
  TaskState,
} from '@serai/api';
import { AppError } from '#base';
import type { TaskSetup } from '#drivers';
import type { RestartHistory } from '../task/restart-policy.ts';

/** The persisted record of one start of a task by its driver, with the handle for reattaching. */
export interface DriverTaskRecord {
  readonly id: string;
  readonly driver: string;
  /** The driver's handle for reattaching. */
  readonly handle: unknown;
  /** What it was started with. On the disk, it lacks everything that may be secret (setups-in-memory.ts). */
  readonly setup: TaskSetup | undefined;
  /** For a task in a network namespace: the environment that follows from the job alone, and so may be written to the disk. */
  readonly jobEnv?: TaskSetup['env'] | undefined;
}

/** The persisted state of one task. */
export interface TaskRecord {
  readonly state: TaskStateType;
  /** Null while the task should have no process. */
  readonly driverTask: DriverTaskRecord | null;
  readonly restarts: RestartHistory;
}

/**
 * What a client's allocation hooks have set up, namely the network status. It is persisted with the allocation,
 * reported to the servers and used for its services.
 */
export interface AllocSetup {
  /** Null if its tasks use the host network. */
  readonly networkStatus: AllocNetworkStatus | null;
}

/** The initial, empty value of what a client has set up for an allocation (its network status). */
export const emptySetup: AllocSetup = { networkStatus: null };

/** The persisted state of an allocation, from which the client restores it after a restart. */
export interface AllocRecord {
  /** The latest version from the servers, including its job. */
  readonly alloc: AllocationType;
  readonly tasks: Readonly<Record<string, TaskRecord>>;
  readonly deploymentStatus: AllocDeploymentStatusType | null;
  readonly setup: AllocSetup;
  /** The latest rolling restart that this client began. */
  readonly restart?: AllocRestart;
  /** When this client received the allocation, in Unix milliseconds. */
  readonly beganMs?: number;
}

/** The header line has the format, version and SHA-256 of the body, which detects a torn or edited file. */
const magic = 'serai-alloc 1 ';

/**
 * An allocation's persisted state on a client, with its sequence number among that client's writes. Older records
 * have none.
 */
export interface StoredRecord {
  readonly record: AllocRecord;
  readonly sequence: number | undefined;
}

const StoredAllocSetup = struct('setup', { networkStatus: ptr(AllocNetworkStatus) });
const StoredTaskSetup = struct('setup', {
  env: map(str),
  envBeforeTemplates: map(str),
  secretNames: list(str),
  secrets: map(str),
  user: ptr(
    struct('user', { name: str, uid: int, gid: int, groups: list(int), home: str, isConfined: bool }),
  ),
  mounts: list(
    struct('mount', { source: str, target: str, readOnly: bool, propagation: str, isGenerated: bool }),
  ),
  devices: list(str),
  network: ptr(struct('network', { path: str, holder: ptr(str), hostname: str })),
});

/** Serializes an allocation's state, with a checksum header, for the client's state directory. */
export function encodeRecord(record: AllocRecord, sequence?: number): string {
  const body = JSON.stringify({ ...record, sequence });
  return `${magic}${digest(body)}\n${body}\n`;
}

/** Parses an allocation's state from the client's state directory. @throws AppError that describes the damage */
export function decodeRecord(text: string): AllocRecord {
  return decodeStoredRecord(text).record;
}

/**
 * Parses an allocation's state from the client's state directory, along with its sequence number among the client's
 * writes.
 * @throws AppError that describes the damage
 */
export function decodeStoredRecord(text: string): StoredRecord {
  const end = text.indexOf('\n');
  const header = text.slice(0, Math.max(0, end));
  if (!header.startsWith(magic)) throw new AppError('invalid', 'it is not an allocation state file');
  const body = text.slice(end + 1).replace(/\n$/, '');
  if (header.slice(magic.length) !== digest(body))
    throw new AppError('invalid', 'its checksum does not match: it was truncated or modified');
  const raw = asObject(JSON.parse(body), 'record');
  const tasks: Record<string, TaskRecord> = {};
  for (const [name, task] of Object.entries(asObject(raw['tasks'], 'tasks')))
    tasks[name] = decodeTask(asObject(task, `tasks.${name}`));
  const status = raw['deploymentStatus'];
  const record = {
    alloc: decode(Allocation, raw['alloc']),
    tasks,
    deploymentStatus: status === null ? null : decode(AllocDeploymentStatus, status),
    // A missing setup decodes as the empty one.
    setup: decode(StoredAllocSetup, raw['setup']),
    ...(typeof raw['beganMs'] === 'number' ? { beganMs: raw['beganMs'] } : {}),
    ...(raw['restart'] ? { restart: decode(AllocRestart, raw['restart']) } : {}),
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
      setup: 'setup' in started ? decodeTaskSetup(asObject(started['setup'], 'setup')) : undefined,
    },
    restarts: {
      count: Number(restarts['count']),
      startedMs: typeof startedMs === 'number' ? startedMs : undefined,
    },
  };
}

/** Parses what a task was started with. */
export function decodeTaskSetup(raw: unknown): TaskSetup {
  const { env, envBeforeTemplates, secretNames, secrets, user, mounts, devices, network } = decode(
    StoredTaskSetup,
    raw,
  );
  return {
    env: env ?? {},
    ...(envBeforeTemplates ? { envBeforeTemplates } : {}),
    ...(secretNames ? { secretNames } : {}),
    ...(secrets ? { secrets } : {}),
    user: user && identityOf(user),
    mounts: (mounts ?? []).map(({ propagation, isGenerated, ...mount }) => ({
      ...mount,
      ...(isGenerated && { isGenerated }),
      propagation:
        propagation === 'host-to-task' || propagation === 'bidirectional' ? propagation : 'private',
    })),
    devices: devices ?? [],
    network,
  };
}

function identityOf({
  isConfined,
  groups,
  ...user
}: NonNullable<Static<typeof StoredTaskSetup>['user']>): NonNullable<TaskSetup['user']> {
  return { ...user, groups: groups ?? [], ...(isConfined && { isConfined }) };
}

function asObject(value: unknown, what: string): Record<string, unknown> {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw new AppError('invalid', `${what} is missing`);
  return value as Record<string, unknown>;
}

function digest(body: string): string {
  return createHash('sha256').update(body).digest('hex');
}
