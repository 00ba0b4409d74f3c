// SPDX-License-Identifier: MPL-2.0
// Additional permissions that some jobs and exec sessions require.

import {
  type Allocation,
  isolationAttribute,
  type Job,
  type Node,
  nodeSupports,
  type Task,
  type TaskGroup,
} from '@serai/api';
import type { Action } from '#acl';
import { AppError, must, runToCompletion } from '#base';
import {
  buildTaskSchema,
  containerAccount,
  findTaskGroup,
  isNomadNode,
  optionDenyingUser,
  publishedUserPolicy,
} from '#model';
import type { StateReader } from '#state';
import type { Submitter } from '../admission/rule.ts';
import { evaluateSentinelPolicies } from '../admission/sentinel-policies.ts';
import type { AccessGuard } from '../authz/guard.ts';
import { anonymousId } from '../authz/principal.ts';
import { namespaceOf } from '../core/query.ts';

/**
 * Describes the caller that submits a job, for the checks that the job must pass before it is stored. Check
 * `sentinel-override` before passing `overrides`.
 */
export function submitterOf({ caller }: Pick<AccessGuard, 'caller'>, overrides = false): Submitter {
  const controlsNodes = (namespace: string): boolean =>
    caller.acl.allows({ on: 'namespace', namespace, capability: 'alloc-node-exec' });
  return { accessorId: caller.id, overrides, controlsNodes };
}

/** Returns the `NomadTokenID` of a job version that the submitter creates. It is empty without a token. */
export function tokenIdOf({ accessorId }: Submitter): string {
  return accessorId === anonymousId ? '' : accessorId;
}

/** Requires the `sentinel-override` capability in a namespace. @throws AppError `denied` */
export function requireSentinelOverride(guard: Pick<AccessGuard, 'demand'>, namespace: string): void {
  guard.demand({ on: 'namespace', namespace, capability: 'sentinel-override' });
}

/** Requires the permissions for a job's volumes, CSI plugins and policy override. @throws AppError `denied` */
export function requireJobPermissions(
  guard: Pick<AccessGuard, 'demand'>,
  { job, override }: { readonly job: Job | null; readonly override: boolean },
): void {
  if (!job) return;
  const namespace = namespaceOf(job);
  if (override) requireSentinelOverride(guard, namespace);
  for (const group of job.TaskGroups ?? []) {
    for (const action of volumeActions(group, namespace)) guard.demand(action);
    const isPlugin = (task: Task): boolean => task.CSIPluginConfig !== null;
    if ((group.Tasks ?? []).some(isPlugin))
      guard.demand({ on: 'namespace', namespace, capability: 'csi-register-plugin' });
  }
}

function* volumeActions(group: TaskGroup, namespace: string): Generator<Action> {
  const creating: Action = { on: 'namespace', namespace, capability: 'host-volume-create' };
  if (group.KeepImageVolumes) yield creating;
  for (const [name, volume] of Object.entries(group.Volumes ?? {})) {
    if (!volume) continue;
    // It belongs to the namespace, whatever its source is called.
    if (volume.Create) yield creating;
    if (volume.Create && !isSharedBack(group, name)) continue;
    if (volume.Type === 'csi') {
      yield { on: 'namespace', namespace, capability: 'csi-mount-volume' };
      yield { on: 'plugin', access: 'read' };
      continue;
    }
    const writes = !volume.ReadOnly || isSharedBack(group, name);
    yield {
      on: 'host-volume',
      name: volume.Source,
      capability: writes ? 'mount-readwrite' : 'mount-readonly',
    };
  }
}

/** Whether a task mounts the volume with bidirectional propagation, which changes the host's mounts. */
function isSharedBack(group: TaskGroup, volume: string): boolean {
  return (group.Tasks ?? []).some((task) =>
    (task.VolumeMounts ?? []).some(
      (mount) => mount.Volume === volume && mount.PropagationMode === 'bidirectional',
    ),
  );
}

/**
 * Requires `alloc-node-exec` to exec into a task whose driver has no isolation, since that runs on the node itself,
 * unless the command is confined like the task. A driver that reports nothing counts as not isolated, except for the container drivers of a Nomad client.
 * @throws AppError `denied`
 */
export function requireExecPermissions(
  guard: Pick<AccessGuard, 'demand'>,
  { alloc, node, taskName }: { readonly alloc: Allocation; readonly node: Node; readonly taskName: string },
): void {
  const group = alloc.Job?.TaskGroups?.find(({ Name }) => Name === alloc.TaskGroup);
  const task = group?.Tasks?.find(({ Name }) => Name === taskName);
  if (task && isIsolated(node, task.Driver)) return;
  if (task?.Driver === 'raw_exec' && alloc.Job?.ConfinedAs && nodeSupports(node, 'confinedRawExec')) return;
  guard.demand({ on: 'namespace', namespace: alloc.Namespace, capability: 'alloc-node-exec' });
}

/**
 * Requires `submit-job` to read the files of an image's build, which have its arguments. Whoever may submit jobs can read
 * the namespace's secrets anyway. @throws AppError `denied`
 */
export function requireFilePermissions(guard: Pick<AccessGuard, 'demand'>, alloc: Allocation): void {
  const tasks = findTaskGroup(alloc.Job, alloc.TaskGroup)?.Tasks ?? [];
  if (tasks.some(({ Driver }) => Driver === buildTaskSchema.driver))
    guard.demand({ on: 'namespace', namespace: alloc.Namespace, capability: 'submit-job' });
}

/** Lets a command choose its user only if the caller could submit the task with that user. @throws AppError `denied` */
export function requireUserPermissions(
  guard: Pick<AccessGuard, 'demand' | 'caller'>,
  { alloc, node, taskName, user }: Parameters<typeof requireExecPermissions>[1] & { readonly user: string },
  { state, nowMs }: { readonly state: StateReader; readonly nowMs: number },
): void {
  guard.demand({ on: 'namespace', namespace: alloc.Namespace, capability: 'submit-job' });
  const group = must(findTaskGroup(alloc.Job, alloc.TaskGroup), 'group of the allocation');
  const task = group.Tasks?.find(({ Name }) => Name === taskName);
  const policy = publishedUserPolicy(task?.Driver ?? '', node.Attributes ?? {});
  const option = optionDenyingUser(policy, containerAccount(user));
  if (option) throw new AppError('denied', `the node's option "${option}" does not allow that user`);
  const Tasks = (group.Tasks ?? []).map((each) => (each === task ? { ...each, User: user } : each));
  const job = { ...must(alloc.Job, 'job of the allocation'), TaskGroups: [{ ...group, Tasks }] };
  requireJobPermissions(guard, { job, override: false });
  const { errors } = runToCompletion(
    evaluateSentinelPolicies({ job, state, submitter: submitterOf(guard), nowMs }),
  );
  if (errors?.length)
    throw new AppError('denied', `a Sentinel policy does not allow the task with that user: ${errors[0]}`);
}

/** Nomad's clients don't report isolation. These drivers always have it on Linux. */
const isolatedInNomad: ReadonlySet<string> = new Set(['docker', 'exec', 'java', 'podman']);

function isIsolated(node: Node, driver: string): boolean {
  const { Drivers, Attributes } = node;
  const info = Drivers && Object.hasOwn(Drivers, driver) ? Drivers[driver] : undefined;
  const reported = info?.Attributes?.[isolationAttribute(driver)];
  if (reported !== undefined) return reported !== 'none';
  return isNomadNode(node) && Attributes?.['kernel.name'] === 'linux' && isolatedInNomad.has(driver);
}
