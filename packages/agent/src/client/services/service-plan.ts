// SPDX-License-Identifier: MPL-2.0
// Resolves an allocation's services: interpolates them, and computes their addresses and checks. Pure.

import {
  type Allocation,
  type Job,
  make,
  type Node,
  type Service,
  type ServiceCheck,
  ServiceRegistration,
  Task,
  type TaskGroup,
} from '@serai/api';
import { AppError } from '#base';
import type { DriverNetwork } from '#drivers';
import { hasDockerHealth, isPlainScriptCheck, serviceSizeProblem } from '#model';
import { checkId, type PlannedCheck } from '../checks/planned-check.ts';
import { buildTaskEnv, type TaskEnv, taskEnv, type VisiblePaths } from '../task/env-builder.ts';
import { serviceAddress } from './service-address.ts';

/** A service of an allocation, interpolated and with its address and checks resolved. */
export interface PlannedService {
  readonly registration: ServiceRegistration;
  /** The job's service block, interpolated. */
  readonly service: Service;
  /** The task that must be running for it to be registered. Undefined for the whole group. */
  readonly task: string | undefined;
  readonly checks: readonly PlannedCheck[];
  /** Why it can't be registered. An empty string means that its name or address will be known once its task runs. */
  readonly obstacle: string | undefined;
}

/** The allocation, job, node and task networks from which a client computes an allocation's service registrations. */
export interface ServicePlanInput {
  readonly region: string;
  readonly node: Node;
  readonly alloc: Allocation;
  readonly job: Job;
  readonly group: TaskGroup;
  /** Returns a task's directories for interpolation, or the group's for ''. */
  readonly paths: (task: string) => VisiblePaths;
  /** Returns a task's driver network or the reason that it has none. Undefined until the task runs. */
  readonly driverNetwork: (task: string) => DriverNetwork | string | undefined;
  /** Whether to include services with the provider `consul`, which needs a local Consul or the built-in catalog. */
  readonly consul?: boolean;
  /** The environments that tasks with `env` templates or `secret` blocks were last started with, by task name. */
  readonly startedEnvs?: ReadonlyMap<string, TaskEnv['env']>;
}

/** Placeholder for a driver network that is not known yet. */
const nowhere: DriverNetwork = { address: '', advertised: false, ports: {} };

/** Leaves references to a task's directories in place, because only its driver knows where the task sees them. */
const unresolvedPaths: VisiblePaths = {
  allocDir: '${NOMAD_ALLOC_DIR}',
  taskDir: '${NOMAD_TASK_DIR}',
  secretsDir: '${NOMAD_SECRETS_DIR}',
};

/** Valid service names after interpolation. */
const serviceName = /^[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?$/;

/**
 * Returns an allocation's services, interpolated and with their addresses and checks.
 * @throws AppError that names the invalid service
 */
export function planServices(input: ServicePlanInput): PlannedService[] {
  const { group } = input;
  const ofGroup = group.Services ?? [];
  const planned = plan(input, { services: ofGroup, task: undefined });
  for (const task of group.Tasks ?? []) planned.push(...plan(input, { services: task.Services ?? [], task }));
  return withContainerChecks(planned, input);
}

/** Marks the first script check of each task with Docker's rules, and its copies in other services. */
function withContainerChecks(services: PlannedService[], { job, group }: ServicePlanInput): PlannedService[] {
  const tasks = (group.Tasks ?? []).filter((task) => hasDockerHealth(job, task));
  if (tasks.length === 0) return services;
  // The copies are compared as the job has them, because a task's and a group's variables differ.
  const written = [group, ...(group.Tasks ?? [])].flatMap(({ Services }) => Services ?? []);
  const commandOf = ({ service, check }: PlannedCheck): string => {
    const checks = written.find(({ Name }) => Name === service)?.Checks;
    const { Command, Args } = (checks?.length === 1 && checks[0]) || check;
    return JSON.stringify([Command, Args ?? []]);
  };
  const scripts = services.flatMap(({ checks }) => checks).filter(({ check }) => isPlainScriptCheck(check));
  const marked = tasks.flatMap(({ Name }) => {
    const inTask = scripts.filter(({ target }) => target === Name);
    const first = inTask.find(({ task }) => task === Name) ?? inTask[0];
    return inTask.filter((each) => first && commandOf(each) === commandOf(first));
  });
  return services.map((service) => ({
    ...service,
    checks: service.checks.map((check) =>
      marked.includes(check) ? { ...check, isOfContainer: true } : check,
    ),
  }));
}

/** Returns the task whose container serves a service. A Compose route belongs to the group, and is named after its task. */
export function servingTask(
  { task, registration }: PlannedService,
  tasks: readonly string[],
): string | undefined {
  const stem = registration.ServiceName.replace(/-http\d*(-\d+)?$/, '');
  const named = tasks.filter((name) => stem.endsWith(`-${name.toLowerCase().replace(/[^a-z0-9-]/g, '-')}`));
  return task ?? named.sort((a, b) => b.length - a.length)[0] ?? tasks[0];
}

/** Returns the `service` blocks of an allocation's group with their variables replaced. */
export function interpolateGroupServices(input: ServicePlanInput): readonly Service[] {
  const services = input.group.Services ?? [];
  return services.length === 0 ? [] : envOf(input, undefined).replace(services);
}

/** Whether a task gets variables from a template or a `secret` block, so that they are known only once it starts. */
export function hasLateEnv(task: Task): boolean {
  return Boolean(task.Secrets?.length) || (task.Templates ?? []).some(({ Envvars }) => Envvars);
}

interface Owner {
  readonly services: readonly Service[];
  readonly task: Task | undefined;
}

function plan(input: ServicePlanInput, { services, task }: Owner): PlannedService[] {
  const own = services.filter(
    ({ Provider }) => Provider === 'nomad' || (input.consul && Provider === 'consul'),
  );
  if (own.length === 0) return [];
  const started = task && input.startedEnvs?.get(task.Name);
  const env = started ? taskEnv(started, input) : envOf(input, task);
  const hasScripts = own.some(({ Checks }) => Checks?.some(({ Type }) => Type === 'script'));
  const forScripts = hasScripts ? envOf({ ...input, paths: () => unresolvedPaths }, task).replace(own) : [];
  // In one call, so that the services share one limit on what variables may add.
  return env.replace(own).map((resolved, i) => {
    // The servers know an identity by its name before interpolation.
    const Identity = own[i]?.Identity;
    const service = withScriptsOf(forScripts[i], Identity ? { ...resolved, Identity } : resolved);
    try {
      const problem = nameProblem(service.Name);
      if (problem === undefined) return planOne(input, service, task);
      if (!task || !hasLateEnv(task) || !own[i]?.Name.includes('${')) throw new AppError('invalid', problem);
      return { ...planOne(input, service, task), obstacle: started ? problem : '' };
    } catch (error) {
      const { code, message } = AppError.from(error);
      throw new AppError(code, `service ${JSON.stringify(own[i]?.Name)}: ${message}`, { cause: error });
    }
  });
}

/** Returns a task's variables or, for a group service, those that all tasks share. */
function envOf(input: ServicePlanInput, task: Task | undefined): TaskEnv {
  const { region, node, alloc, job, group, paths } = input;
  const name = task?.Name ?? '';
  return buildTaskEnv({
    region,
    node,
    alloc,
    job,
    group,
    task: task ?? make(Task, {}),
    paths: paths(name),
  });
}

/** Takes the commands of script checks from `source`. Their remaining variables are resolved when they run. */
function withScriptsOf(source: Service | undefined, service: Service): Service {
  if (!source || !service.Checks) return service;
  const Checks = service.Checks.map((check, i) => {
    const { Command, Args } = source.Checks?.[i] ?? check;
    return { ...check, Command, Args };
  });
  return { ...service, Checks };
}

function nameProblem(name: string): string | undefined {
  if (serviceName.test(name)) return undefined;
  return `its name is ${JSON.stringify(name.slice(0, 100))} after interpolation; it may have 63 letters, digits and dashes`;
}

function planOne(input: ServicePlanInput, service: Service, task: Task | undefined): PlannedService {
  const checks = service.Checks ?? [];
  const known = task ? input.driverNetwork(task.Name) : 'only services and checks of a task can use it';
  const isNeeded = [service, ...checks].some(({ AddressMode }) => AddressMode === 'driver');
  const counts = isNeeded || (service.AddressMode === 'auto' && service.Address === '');
  const driverNetwork = typeof known === 'object' ? known : isNeeded ? nowhere : null;
  const of = { service, task, driverNetwork };
  const registration = registrationOf(input, of);
  const tooLarge = serviceSizeProblem(registration);
  return {
    registration,
    service,
    task: task?.Name ?? (service.TaskName === '' ? undefined : service.TaskName),
    checks: checks.map((check) => planCheck(input, { ...of, check })),
    obstacle:
      tooLarge !== undefined
        ? `it is too large after interpolation: ${tooLarge}`
        : known === undefined && counts
          ? ''
          : isNeeded && typeof known === 'string'
            ? noNetwork(known)
            : undefined,
  };
}

function noNetwork(reason: string): string {
  return `cannot use address_mode="driver": no driver network exists: ${reason}`;
}

interface ServiceOf {
  readonly service: Service;
  readonly task: Task | undefined;
  readonly driverNetwork: DriverNetwork | null;
}

function registrationOf(
  input: ServicePlanInput,
  { service, task, driverNetwork }: ServiceOf,
): ServiceRegistration {
  const { alloc, node, group } = input;
  const { address, port } = serviceAddress({
    mode: service.AddressMode,
    address: service.Address,
    portLabel: service.PortLabel,
    alloc,
    task: task?.Name,
    driverNetwork,
    nodeAddress: addressOfNode(node),
  });
  const owner = task?.Name ?? `group-${group.Name}`;
  return make(ServiceRegistration, {
    ID: `_nomad-task-${alloc.ID}-${owner}-${service.Name}-${service.PortLabel}`,
    ServiceName: service.Name,
    Namespace: alloc.Namespace,
    NodeID: node.ID,
    Datacenter: node.Datacenter,
    JobID: alloc.JobID,
    AllocID: alloc.ID,
    Tags: tagsOf(service, alloc),
    Address: address,
    Port: port,
    ...catalogFieldsOf(service, { canary: isCanary(alloc), port }),
    ...(service.Provider === 'consul' ? { Provider: 'consul' } : {}),
  });
}

const isCanary = (alloc: Allocation): boolean => alloc.DeploymentStatus?.Canary === true;

/** An unpromoted canary uses `canary_tags`, if there are any. */
function tagsOf(service: Service, alloc: Allocation): readonly string[] {
  const canaryTags = service.CanaryTags ?? [];
  return isCanary(alloc) && canaryTags.length > 0 ? canaryTags : (service.Tags ?? []);
}

/** Returns a service's metadata, weights and tagged addresses. Those that the job does not set are omitted. */
function catalogFieldsOf(
  { Meta, CanaryMeta, Weights, TaggedAddresses }: Service,
  { canary, port }: { readonly canary: boolean; readonly port: number },
): Pick<ServiceRegistration, 'Meta' | 'Weights' | 'TaggedAddresses'> {
  const meta = canary && Object.keys(CanaryMeta ?? {}).length > 0 ? CanaryMeta : Meta;
  const tagged = Object.entries(TaggedAddresses ?? {}).map(
    ([tag, text]) => [tag, taggedAddress(text, port)] as const,
  );
  return {
    ...(Object.keys(meta ?? {}).length > 0 ? { Meta: meta } : {}),
    // A weight that the block leaves out is 1.
    ...(Weights
      ? { Weights: { Passing: Math.max(1, Weights.Passing), Warning: Math.max(1, Weights.Warning) } }
      : {}),
    ...(tagged.length > 0 ? { TaggedAddresses: Object.fromEntries(tagged) } : {}),
  };
}

/** Parses `host` or `host:port`. The port defaults to the service's. */
function taggedAddress(text: string, port: number): { readonly Address: string; readonly Port: number } {
  const match = /^\[?(.*?)\]?:(\d{1,5})$/.exec(text);
  return match && !/:.*:/.test(text.replace(/^\[.*\]/, ''))
    ? { Address: match[1] ?? '', Port: Number(match[2]) }
    : { Address: text, Port: port };
}

/** Returns a node's primary IP address, or ''. */
function addressOfNode(node: Node): string {
  return node.Attributes?.['unique.network.ip-address'] ?? '';
}

function planCheck(
  input: ServicePlanInput,
  { service, check, task, driverNetwork }: ServiceOf & { readonly check: ServiceCheck },
): PlannedCheck {
  const { alloc, node } = input;
  const place = { service: service.Name, group: alloc.Name, task: task?.Name ?? '' };
  const target = task?.Name ?? (check.TaskName !== '' ? check.TaskName : service.TaskName);
  const at =
    check.Type === 'script'
      ? { address: '', port: 0 }
      : serviceAddress({
          mode: check.AddressMode === '' ? hostUnlessAddress(service) : check.AddressMode,
          address: service.Address,
          portLabel: check.PortLabel !== '' ? check.PortLabel : service.PortLabel,
          alloc,
          task: task?.Name,
          driverNetwork,
          nodeAddress: addressOfNode(node),
        });
  return {
    id: checkId({ alloc: alloc.ID, ...place, check, at }),
    check,
    ...place,
    ...at,
    target,
    provider: service.Provider,
  };
}

/** The default address mode of a check: the host, or the service's explicit address. */
function hostUnlessAddress(service: Service): string {
  return service.Address === '' ? 'host' : 'auto';
}
