// SPDX-License-Identifier: MPL-2.0
// Builds the batch job that runs one task of another job once, with another command. Pure.

import {
  type Job,
  make,
  mountAccessMode,
  type NetworkResource,
  type Task,
  type TaskGroup,
  Template,
  writtenVolumes,
} from '@serai/api';
import { AppError } from '#base';
import { defaultReschedulePolicy } from './canonicalize/policies.ts';
import { records } from './drivers/request-values.ts';
import { projectVariablePath, runItemPrefix } from './project/bindings.ts';
import { sharedVolumePrefix } from './project/mounts.ts';
import { withoutImageVolumes } from './release/created-volumes.ts';
import { groupRelease, isContainerTask, runsOnce } from './release/release.ts';
import { singleWriterMode } from './release/volume-writers.ts';
import { isTemplateEnvName } from './template-env.ts';

/** The task of a one-off run, and what the run changes about it. Empty values change nothing. */
interface OneOffRequest {
  readonly Group: string;
  readonly Task: string;
  readonly Command: readonly string[] | null;
  readonly Entrypoint: readonly string[] | null;
  readonly Env: Readonly<Record<string, string>> | null;
  readonly User: string;
  /** The project whose variable gets the `runItems` of `Env`. Without one, the values are in the job. */
  readonly envProject?: string | undefined;
  /** Further keys of the task's `config`. */
  readonly config?: Readonly<Record<string, unknown>>;
  readonly mode?: Job['OneOffMode'];
  /** Whether an instance of the group is running. Default: if it should be. */
  readonly isRunning?: boolean;
}

/** The key in the details of the task event which says that a one-off run is waiting for its session. */
export const awaitsSessionDetail = 'awaits_session';

/**
 * Returns the job that runs a task once: with its image, variables, networks, volumes and prestart tasks, but without
 * services, names or static ports, so that it gets no traffic.
 * @throws AppError `invalid` if the request does not identify one task, or does not suit its driver
 */
export function oneOffJob(
  parent: Job,
  id: string,
  request: OneOffRequest,
): { readonly job: Job; readonly task: string; readonly warnings: readonly string[] } {
  const { group: own, task } = findTask(parent, request);
  const { Origin: _origin, DependsOn: _jobs, Release: _release, OneOffMode: _mode, ...rest } = parent;
  const {
    DependsOn: _groups,
    Run: _run,
    KeepImageVolumes: _keeps,
    StoppedCount: _stopped,
    ...plain
  } = withoutImageVolumes(own);
  const { mode, isRunning = own.Count > 0 && !runsOnce(own) } = request;
  // The group's own allocation is their writer.
  const inUse = isRunning ? singleWriterNames(plain, parent) : [];
  const readOnly = mode?.SharesVolumes === 'all' ? [] : inUse;
  const Tasks = (plain.Tasks ?? [])
    // A task with a `Kind` is the mesh proxy of a service.
    .filter(
      ({ Name, Lifecycle, Kind }) => Name === task.Name || (Lifecycle?.Hook === 'prestart' && Kind === ''),
    )
    .map((each) => asOneOff(each.Name === task.Name ? withChanges(each, request) : each, readOnly));
  const volumes = Object.entries(plain.Volumes ?? {}).map(
    ([name, volume]) =>
      [name, readOnly.includes(volume.Source) ? { ...volume, ReadOnly: true } : volume] as const,
  );
  const group: TaskGroup = {
    ...plain,
    Count: 1,
    Tasks,
    Update: null,
    Migrate: null,
    Scaling: null,
    Services: null,
    ShutdownDelay: null,
    ReschedulePolicy: { ...defaultReschedulePolicy('batch'), Attempts: 0 },
    Networks: plain.Networks?.map(withoutTraffic) ?? null,
    Volumes: volumes.length > 0 ? Object.fromEntries(volumes) : null,
  };
  const Images = groupRelease(parent, own.Name)?.Images;
  const job: Job = {
    ...rest,
    ID: id,
    Name: id,
    ParentID: parent.ParentID || parent.ID,
    Type: 'batch',
    TaskGroups: [group],
    Stop: false,
    Stable: false,
    Periodic: null,
    ParameterizedJob: null,
    Dispatched: false,
    DispatchIdempotencyToken: '',
    Payload: null,
    Multiregion: null,
    OneOff: true,
    ...(mode && { OneOffMode: mode }),
    Update: { ...parent.Update, Stagger: 0, MaxParallel: 0 },
    ...(Images && { Release: { StartVersion: 0, Groups: { [own.Name]: { Images } } } }),
  };
  const warnings = inUse.map((name) =>
    readOnly.includes(name)
      ? `volume ${JSON.stringify(name)} allows one writer, so it is read-only in this run`
      : `this run can write to volume ${JSON.stringify(name)} while ${own.Name} is using it`,
  );
  return { job, task: task.Name, warnings };
}

function findTask(job: Job, { Group, Task: name }: OneOffRequest): { group: TaskGroup; task: Task } {
  const all = (job.TaskGroups ?? []).flatMap((group) =>
    (group.Tasks ?? []).filter(({ Lifecycle }) => !Lifecycle).map((task) => ({ group, task })),
  );
  const matches = all.filter(
    ({ group, task }) => ['', group.Name].includes(Group) && ['', task.Name].includes(name),
  );
  const [only] = matches;
  if (only && matches.length === 1) return only;
  const choices = (only ? matches : all).slice(0, 10).map(({ group, task }) => `${group.Name}/${task.Name}`);
  throw new AppError(
    'invalid',
    `job ${JSON.stringify(job.ID)} has ${only ? 'several such tasks' : 'no such task'}: specify the group and task of one of ${choices.join(', ')}`,
  );
}

/** A volume that projects may share allows several writers, even if its own project has only one. */
function singleWriterNames(group: TaskGroup, { TaskGroups }: Job): string[] {
  const others = (TaskGroups ?? [])
    .filter(({ Name }) => Name !== group.Name)
    .flatMap((each) => writtenVolumes(each));
  const isSoleWriter = (name: string): boolean =>
    name.includes(`/${sharedVolumePrefix}`) && group.Count <= 1 && !others.some((each) => each.name === name);
  return writtenVolumes(group)
    .filter(({ name, mode }) => mode === singleWriterMode || isSoleWriter(name))
    .map(({ name }) => name);
}

function withChanges(task: Task, request: OneOffRequest): Task {
  const { Command, Entrypoint, User, config } = request;
  const [command, ...args] = Command ?? [];
  if (Entrypoint?.length && !isContainerTask(task))
    throw new AppError(
      'invalid',
      `task ${JSON.stringify(task.Name)} is not a container, so it has no entrypoint`,
    );
  if (command !== undefined && ['java', 'qemu'].includes(task.Driver))
    throw new AppError('invalid', `a task with the driver ${task.Driver} has no command to replace`);
  // As with "docker run", the old arguments are not meant for another entrypoint.
  const isReplaced = (key: string): boolean =>
    ['command', 'args'].includes(key) && (command !== undefined || Boolean(Entrypoint?.length));
  const Config = {
    ...Object.fromEntries(Object.entries(task.Config ?? {}).filter(([key]) => !isReplaced(key))),
    ...(command !== undefined && { command, args }),
    ...(Entrypoint?.length ? { entrypoint: Entrypoint } : {}),
    ...config,
  };
  return {
    ...task,
    Config,
    ...environmentOf(task, request),
    User: User || task.User,
  };
}

/** Returns the variables of a run that a template can set, each with the name of its item in a project's variable. */
export const runItems = (env: OneOffRequest['Env']): { name: string; value: string; item: string }[] =>
  Object.entries(env ?? {})
    .filter(([name]) => isTemplateEnvName(name))
    .map(([name, value], at) => ({ name, value, item: `${runItemPrefix}${at + 1}` }));

/** The variables of a template override `env`, so those of the run need a template of their own, which comes last. */
function environmentOf(task: Task, { Env, envProject }: OneOffRequest): Pick<Task, 'Env' | 'Templates'> {
  const items = runItems(Env);
  const concealed = new Set(envProject ? items.map(({ name }) => name) : []);
  const plain = Object.entries(Env ?? {}).filter(([name]) => !concealed.has(name));
  const merged = Env ? { ...task.Env, ...Object.fromEntries(plain) } : task.Env;

  const last = task.Templates?.findLast(({ Envvars }) => Envvars);
  if (items.length === 0 || !(last || envProject)) return { Env: merged, Templates: task.Templates };

  const lines = items
    .map(
      ({ name, value, item }) =>
        `${name}={{ ${envProject ? `.${item}.Value` : JSON.stringify(value)} | toJSON }}\n`,
    )
    .join('');
  const template = {
    ...(last ?? make(Template, { Envvars: true, ErrMissingKey: true, Perms: '0644' })),
    SourcePath: '',
    DestPath: 'secrets/.run.env',
    LeftDelim: '{{',
    RightDelim: '}}',
    EmbeddedTmpl: envProject
      ? `{{ with nomadVar "${projectVariablePath(envProject)}" }}\n${lines}{{ end }}\n`
      : lines,
  };
  return { Env: merged, Templates: [...(task.Templates ?? []), template] };
}

/** Returns a task that is never restarted, has no services, and mounts the `readOnly` Docker volumes read-only. */
function asOneOff({ WaitForHealthy: _, Backup, ...task }: Task, readOnly: readonly string[]): Task {
  const mounts = ['mount', 'mounts']
    .filter((key) => task.Driver === 'docker' && readOnly.length > 0 && task.Config?.[key])
    .map((key) => [
      key,
      records(task.Config?.[key]).map((mount) =>
        mountAccessMode(mount) === singleWriterMode ? { ...mount, readonly: true } : mount,
      ),
    ]);
  return {
    ...task,
    // The block is invalid for a read-only volume, and the running instance has it.
    ...(Backup && readOnly.length === 0 && { Backup }),
    Services: null,
    ScalingPolicies: null,
    CSIPluginConfig: null,
    Kind: '',
    ShutdownDelay: 0,
    Config: { ...task.Config, ...Object.fromEntries(mounts) },
    RestartPolicy: task.RestartPolicy && { ...task.RestartPolicy, Attempts: 0, Mode: 'fail' },
    Templates: task.Templates?.map((template) => ({ ...template, ChangeMode: 'noop' })) ?? null,
  };
}

/** Static ports become dynamic, so that the task's references to their labels still work. */
function withoutTraffic({ Aliases: _, ...network }: NetworkResource): NetworkResource {
  const ports = (network.ReservedPorts ?? []).map((port) => ({
    ...port,
    Value: 0,
    To: port.To || (network.Mode === 'host' ? 0 : port.Value),
  }));
  // In the cluster network, a protocol would publish the port.
  const DynamicPorts = [...(network.DynamicPorts ?? []), ...ports].map((port) => {
    const { Protocol: _protocol, ...label } = port;
    return network.Mode === 'cluster' ? label : port;
  });
  return { ...network, ReservedPorts: null, DynamicPorts: DynamicPorts.length > 0 ? DynamicPorts : null };
}
