// SPDX-License-Identifier: MPL-2.0
// Reads the allocations and task handles of a stopped Nomad 1.4 to 1.11 client from client/state.db.

import { open, readFile, stat } from 'node:fs/promises';
import {
  Allocation,
  AllocDeploymentStatus,
  bool,
  bytes,
  decode,
  int,
  make,
  map,
  NodeVolumeOrder,
  ptr,
  type Schema,
  type Static,
  str,
  struct,
  TaskState,
} from '@serai/api';
import { AppError, decodeMsgpack } from '#base';
import { BoltFile } from '#engine';

const Reattach = struct('ReattachConfig', { Network: str, Addr: str, Pid: int });
/** The handle of Nomad's built-in drivers. */
const DriverState = struct('DriverState', { ReattachConfig: ptr(Reattach), Pid: int, ContainerID: str });
const TaskConfig = struct('TaskConfig', { Env: map(str), User: str });
const TaskHandle = struct('TaskHandle', { Config: ptr(TaskConfig), DriverState: bytes });
const Hook = struct('HookState', { Data: map(str) });
const LocalState = struct('LocalState', {
  Hooks: map(ptr(Hook)),
  TaskHandle: ptr(TaskHandle),
  RunComplete: bool,
});
const LoggerReattach = struct('ReattachConfig', { Pid: int });
const AllocEntry = struct('allocEntry', { Alloc: ptr(Allocation) });
const StatusEntry = struct('deployStatusEntry', { DeploymentStatus: ptr(AllocDeploymentStatus) });

const VolumeRequest = struct('HostVolumeCreateRequest', {
  Name: str,
  Namespace: str,
  NodeID: str,
  PluginID: str,
  Parameters: map(str),
  RequestedCapacityMinBytes: int,
  RequestedCapacityMaxBytes: int,
});
const VolumeEntry = struct('HostVolumeState', { ID: str, HostPath: str, CreateReq: VolumeRequest });

/** A dynamic host volume of a Nomad client, as the order that would have created it here. */
export type NomadVolume = Static<typeof NodeVolumeOrder>;

/** A task as a Nomad client's database records it. */
export interface NomadTask {
  readonly name: string;
  readonly state: TaskState;
  /** Null if it has no running process. */
  readonly driver: Static<typeof DriverState> | null;
  readonly env: Readonly<Record<string, string>>;
  readonly user: string;
  /** The PID of Nomad's log collector for the task; 0 if there is none. */
  readonly loggerPid: number;
}

/** An allocation and its tasks, as a Nomad client's database records them. */
export interface NomadAlloc {
  readonly alloc: Allocation;
  readonly deploymentStatus: AllocDeploymentStatus | null;
  readonly tasks: readonly NomadTask[];
}

/**
 * Reads the allocations in a Nomad client's database. With `mayBeInUse` its agent may be running, so the result is only
 * good for a dry run.
 * @throws AppError if its agent is still running or the file is unreadable
 */
export async function readNomadState(path: string, { mayBeInUse = false } = {}): Promise<NomadAlloc[]> {
  if (!mayBeInUse) await checkUnused(path);
  await using file = await open(path, 'r');
  const database = await BoltFile.open(file);
  const allocs: NomadAlloc[] = [];
  for await (const { key, isBucket } of database.entries('allocations'))
    if (isBucket) allocs.push(await readAlloc(database, key.toString('latin1')));
  return allocs;
}

/** Reads the dynamic host volumes in the database of a stopped Nomad client, each with the path of its data. */
export async function readNomadVolumes(path: string): Promise<NomadVolume[]> {
  await using file = await open(path, 'r');
  const database = await BoltFile.open(file);
  const volumes: NomadVolume[] = [];
  for await (const { value } of database.entries('host_volumes_to_create')) {
    const { ID, HostPath, CreateReq: request } = decodeMsgpack(VolumeEntry, value);
    const { Name, NodeID, PluginID, Parameters, Namespace: VolumeNamespace } = request;
    const capacity = {
      CapacityMinBytes: request.RequestedCapacityMinBytes,
      CapacityMaxBytes: request.RequestedCapacityMaxBytes,
    };
    volumes.push(
      make(NodeVolumeOrder, {
        ID,
        Name,
        NodeID,
        PluginID,
        Parameters,
        VolumeNamespace,
        HostPath,
        ...capacity,
      }),
    );
  }
  return volumes;
}

/** Reads the metadata that `node meta apply` has set on a Nomad client. A null value removes a configured key. */
export async function readNomadNodeMeta(path: string): Promise<Readonly<Record<string, string | null>>> {
  await using file = await open(path, 'r');
  const database = await BoltFile.open(file);
  for await (const { key, value } of database.entries('nodemeta'))
    if (key.toString('latin1') === 'meta') return decodeMsgpack(map(ptr(str)), value) ?? {};
  return {};
}

async function readAlloc(database: BoltFile, id: string): Promise<NomadAlloc> {
  const values = new Map<string, Buffer>();
  const tasks: string[] = [];
  for await (const { key, value, isBucket } of database.entries('allocations', id)) {
    if (!isBucket) values.set(key.toString('latin1'), value);
    else if (key.toString('latin1').startsWith('task-')) tasks.push(key.toString('latin1'));
  }
  const alloc = read(AllocEntry, values.get('alloc'))?.Alloc;
  if (!alloc?.Job) throw new AppError('invalid', `Nomad's state has no job for allocation ${id}`);
  return {
    alloc,
    deploymentStatus: read(StatusEntry, values.get('deploy_status'))?.DeploymentStatus ?? null,
    tasks: await Promise.all(tasks.map((bucket) => readTask(database, id, bucket))),
  };
}

async function readTask(database: BoltFile, allocId: string, bucket: string): Promise<NomadTask> {
  const values = new Map<string, Buffer>();
  for await (const { key, value } of database.entries('allocations', allocId, bucket))
    values.set(key.toString('latin1'), value);
  const local = read(LocalState, values.get('local_state'));
  const handle = local?.TaskHandle;
  const state = read(TaskState, values.get('task_state'));
  const hasProcess = handle?.DriverState && !local?.RunComplete && state?.State === 'running';
  return {
    name: bucket.slice('task-'.length),
    state: state?.State ? state : make(TaskState, { State: 'pending' }),
    driver: hasProcess ? decodeMsgpack(DriverState, Buffer.from(handle.DriverState ?? '', 'base64')) : null,
    env: handle?.Config?.Env ?? {},
    user: handle?.Config?.User ?? '',
    loggerPid: loggerOf(local?.Hooks?.['logmon']?.Data?.['reattach_config']),
  };
}

const read = <T>(schema: Schema<T>, value: Buffer | undefined): T | undefined =>
  value && decodeMsgpack(schema, value);

function loggerOf(text: string | undefined): number {
  return text === undefined ? 0 : decode(LoggerReattach, JSON.parse(text)).Pid;
}

/** Nomad locks the file for as long as it runs. */
async function checkUnused(path: string): Promise<void> {
  const { ino } = await stat(path);
  const locks = await readFile('/proc/locks', 'utf8').catch(() => '');
  const lock = locks.split('\n').find((line) => line.includes('FLOCK') && line.includes(`:${ino} `));
  if (lock === undefined) return;
  const pid = lock.trim().split(/\s+/)[4] ?? '';
  throw new AppError(
    'conflict',
    `the Nomad agent on this machine is still running (pid ${pid}): stop it, for example with "systemctl stop nomad". Its tasks keep running unless it has drain_on_shutdown. -check works while it runs`,
  );
}
