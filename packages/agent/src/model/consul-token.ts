// SPDX-License-Identifier: MPL-2.0
// The workload identities with which services and tasks log in to an external Consul. Pure.

import type { Job, Service, Task, WorkloadIdentity } from '@serai/api';

/** Name of the workload identity with which a task logs in to Consul. */
export const consulTaskIdentity = 'consul_default';
/** Prefix of the names of the workload identities with which services log in to Consul. */
export const consulServiceIdentityPrefix = 'consul-service_';

/** The servers' `consul.service_identity` and `consul.task_identity`, where they are configured. */
export interface ConsulIdentities {
  readonly service: WorkloadIdentity | undefined;
  readonly task: WorkloadIdentity | undefined;
}

/** Whether a task has the workload identity for logging in to Consul. */
export const hasConsulIdentity = ({ Identities }: Task): boolean =>
  (Identities ?? []).some(({ Name }) => Name === consulTaskIdentity);

/** Whether a task requests `CONSUL_TOKEN`. A group's `consul` block does not count, since every stored group has one. */
export const requestsConsulToken = (task: Task): boolean => Boolean(task.Consul) || hasConsulIdentity(task);

/** Adds the default Consul identities to a job, and names those of its services as Nomad does. It is idempotent. */
export function withConsulIdentities(job: Job, defaults: ConsulIdentities | undefined): Job {
  if (!defaults) return job;
  const ofServices = (services: readonly Service[] | null, owner: string): Service[] | null =>
    services?.map((service) => {
      const identity = service.Identity ?? defaults.service;
      if (service.Provider !== 'consul' || !identity) return service;
      const Name = `${consulServiceIdentityPrefix}${owner}${service.Name}-${service.PortLabel}`;
      return { ...service, Identity: { ...identity, Name, ServiceName: service.Name } };
    }) ?? null;
  const ofTask = (task: Task): Task => ({
    ...task,
    Services: ofServices(task.Services, `${task.Name}-`),
    ...(task.Consul && defaults.task && !hasConsulIdentity(task)
      ? { Identities: [...(task.Identities ?? []), { ...defaults.task, Name: consulTaskIdentity }] }
      : {}),
  });
  const groups = job.TaskGroups?.map((group) => ({
    ...group,
    Services: ofServices(group.Services, ''),
    Tasks: group.Tasks?.map(ofTask) ?? null,
  }));
  return { ...job, TaskGroups: groups ?? null };
}
