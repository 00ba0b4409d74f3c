// SPDX-License-Identifier: MPL-2.0
// The batch job that builds an image on a node, and what its end means. Pure.

import { type AllocListStub, type Namespace, second } from '@serai/api';
import { AppError } from '#base';
import { allowsNetworkMode, allowsPool, buildTaskSchema, failedOnOldCacheCode } from '#model';

/** The name of the job's group and task. */
export const buildTask = 'build';

interface BuildJob {
  readonly id: string;
  readonly namespace: Namespace;
  readonly node: string;
  /** The reference of the pushed input files. */
  readonly inputs: string;
  readonly emptiesCache: boolean;
}

/** Returns the first mode with a network of its own that a namespace allows. @throws AppError `denied` */
export function buildNetworkMode(namespace: Namespace): string {
  const mode = ['bridge', 'cluster', 'none'].find((each) => allowsNetworkMode(namespace, each));
  if (mode) return mode;
  throw new AppError(
    'denied',
    `a build never uses the host's network: allow the network mode "bridge" or "cluster" in namespace "${namespace.Name}"`,
  );
}

/** Returns the job of one attempt. Its resources are only a reservation: the node sets the limits. */
export function buildJob({ id, namespace, node, inputs, emptiesCache }: BuildJob) {
  const task = {
    Name: buildTask,
    Driver: buildTaskSchema.driver,
    Config: { empty_cache: emptiesCache },
    Artifacts: [{ GetterSource: inputs, RelativeDest: 'local/' }],
    Resources: { CPU: 100, MemoryMB: 256 },
    KillTimeout: second,
  };
  const group = {
    Name: buildTask,
    Networks: [{ Mode: buildNetworkMode(namespace) }],
    RestartPolicy: { Attempts: 0, Mode: 'fail' },
    ReschedulePolicy: { Attempts: 0, Unlimited: false },
    Tasks: [task],
  };
  return {
    ID: id,
    Type: 'batch',
    Namespace: namespace.Name,
    // Any value confines the job, so that the namespace's outbound rules apply whatever the token may do.
    ConfinedAs: 1,
    ...(allowsPool(namespace, 'all') && { NodePool: 'all' }),
    Constraints: [{ LTarget: '${node.unique.name}', Operand: '=', RTarget: node }],
    TaskGroups: [group],
  };
}

/** What buildah prints for a mistake in the project or a registry's error, which an empty cache would not fix. */
const ownMistake =
  /": exit status \d|checking on sources under|Unknown instruction|no FROM statement|The target .* was not found|pinging container registry|reading manifest/i;
/** The last line of buildah's output if a registry limits its requests, or is unreachable despite a valid name and certificate. */
const registryOutage = /pinging container registry(?!.*(no such host|x509))|toomanyrequests/;
/** If a layer does not fit, buildah reports only its closed pipe. */
const fullDisk = /no space left on device|enough free space|ENOSPC|to file: io: read\/write on closed pipe/i;

/** Explains why a build ended without an image. `log` is the end of its output. `blamesCache` asks for a retry without cache. */
export function buildFailure(
  { TaskStates, ClientStatus, DesiredStatus, NodeName }: AllocListStub,
  log: string,
): { readonly error: AppError; readonly blamesCache: boolean } {
  const events = TaskStates?.[buildTask]?.Events ?? [];
  const end = events.findLast(({ Type }) => Type === 'Terminated');
  if (!end || DesiredStatus !== 'run' || events.some(({ Type }) => Type === 'Killing')) {
    const cause = events.find(({ Type }) => /Fail/.test(Type))?.DisplayMessage;
    const message = `the build on node "${NodeName}" was interrupted: ${cause ?? (ClientStatus === 'running' ? 'it was stopped' : `its allocation is ${ClientStatus}`)}`;
    return { error: new AppError('unavailable', message), blamesCache: false };
  }
  const isFull = fullDisk.test(log);
  const limit = (what: string, key: string): string =>
    `it ran out of ${what}: raise ${key} in plugin "build"`;
  const isOutOfMemory = end.Details?.['oom_killed'] === 'true';
  const lastLine = log.trim().split('\n').at(-1) ?? '';
  if (registryOutage.test(lastLine))
    return {
      error: new AppError('unavailable', `node "${NodeName}" can't pull a base image: ${lastLine}`),
      blamesCache: false,
    };
  const why = isOutOfMemory
    ? limit('memory', 'memory_mb')
    : end.Message || (isFull ? limit('disk space', 'disk_mb') : lastLine);
  return {
    error: new AppError('invalid', `the build failed on node "${NodeName}": ${why}`),
    blamesCache: end.ExitCode === failedOnOldCacheCode && !isOutOfMemory && (isFull || !ownMistake.test(log)),
  };
}
