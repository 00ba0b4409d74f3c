// SPDX-License-Identifier: MPL-2.0
// Validates the services of groups and tasks: names, providers, ports and addresses.

import type { Service, Task, TaskGroup } from '@serai/api';
import { type ErrorList, quote } from '../error-list.ts';
import { portLabels } from '../network.ts';
import { isInterpolated } from '../path.ts';
import { type ServiceOwner, validateChecks } from './check.ts';
import { validateConnect } from './connect.ts';
import { serviceSizeProblem } from './size.ts';

const serviceName = /^[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?$/;

/** Validates a task group's own `service` blocks and the providers of all its services, adding to `errors`. */
export function validateGroupServices(errors: ErrorList, group: TaskGroup): void {
  const owner: ServiceOwner = { group, task: undefined, labels: portLabels(group.Networks) };
  errors.nest('Task group service validation failed', (inner) => {
    validateServices(inner, group.Services ?? [], owner);
    const all = [...(group.Services ?? []), ...(group.Tasks ?? []).flatMap((task) => task.Services ?? [])];
    const providers = new Set(all.map((service) => service.Provider));
    inner.addIf(
      providers.size > 1,
      'Multiple service providers used: task group services must use the same provider',
    );
  });
}

/** Validates a task's `service` blocks against its own and its group's port labels, adding to `errors`. */
export function validateTaskServices(errors: ErrorList, task: Task, group: TaskGroup): void {
  const own = portLabels(task.Resources?.Networks ?? null);
  const labels = own.union(portLabels(group.Networks));
  validateServices(errors, task.Services ?? [], { group, task, labels });
}

function validateServices(errors: ErrorList, services: readonly Service[], owner: ServiceOwner): void {
  const seen = new Set<string>();
  for (const [i, service] of services.entries()) {
    errors.nest(`Service[${i}] ${service.Name} validation failed`, (inner) =>
      validateService(inner, service, owner),
    );
    const key = `${service.Name}\n${service.PortLabel}\n${service.Address}\n${service.AddressMode}`;
    errors.addIf(
      seen.has(key),
      `Service ${quote(service.Name)} is duplicate: another one has the same name and port`,
    );
    seen.add(key);
  }
}

function validateService(errors: ErrorList, service: Service, owner: ServiceOwner): void {
  errors.addIf(
    !isInterpolated(service.Name) && !serviceName.test(service.Name),
    `Service name must be valid per RFC 1123 and can contain only alphanumeric characters or dashes and must be no longer than 63 characters: ${quote(service.Name)}`,
  );
  errors.addIf(
    service.Provider !== 'consul' && service.Provider !== 'nomad',
    `Service provider ${quote(service.Provider)} is unknown; must be consul or nomad`,
  );
  errors.addIf(
    !['require_healthy', 'ignore_warnings', 'ignore'].includes(service.OnUpdate),
    `Service on_update must be "require_healthy", "ignore_warnings" or "ignore"; not ${quote(service.OnUpdate)}`,
  );
  validateRole(errors, service);
  validateSize(errors, service);
  validateAddress(errors, service, owner);
  validateServicePort(errors, service, owner);
  validateServiceTask(errors, service, owner);
  if (service.Provider === 'nomad') validateNative(errors, service);
  if (service.Connect) validateConnect(errors, service, owner);
  validateChecks(errors, service, owner);
}

function validateRole(errors: ErrorList, { Role, Checks }: Service): void {
  if (!Role) return;
  errors.addIf(
    Role !== 'primary' && Role !== 'replica',
    `Service role must be "primary" or "replica"; not ${quote(Role)}`,
  );
  errors.addIf(
    !Checks?.some(({ OnUpdate }) => OnUpdate === 'ignore'),
    `Service role ${quote(Role)} needs a check that passes only on the instances with that role: add one, and leave on_update unset`,
  );
}

function validateSize(errors: ErrorList, service: Service): void {
  const problem = serviceSizeProblem(service);
  const ofCanary = serviceSizeProblem({ Tags: service.CanaryTags, Meta: service.CanaryMeta });
  if (problem !== undefined) errors.add(`Service is too large: ${problem}`);
  if (ofCanary !== undefined) errors.add(`Service canary_tags or canary_meta is too large: ${ofCanary}`);
}

function validateAddress(errors: ErrorList, service: Service, owner: ServiceOwner): void {
  errors.addIf(
    service.AddressMode === 'driver' && owner.task === undefined,
    `service ${quote(service.Name)} cannot use address_mode="driver", only services defined in a "task" block can use this mode`,
  );
  errors.addIf(
    !['auto', 'host', 'driver', 'alloc', 'alloc_ipv6'].includes(service.AddressMode),
    `Service address_mode must be "auto", "host", "driver", "alloc" or "alloc_ipv6"; not ${quote(service.AddressMode)}`,
  );
  errors.addIf(
    service.Address !== '' && service.AddressMode !== 'auto',
    `Service address_mode must be "auto" if address is set`,
  );
}

/** A label must exist; a number is a port of its own unless the host's address is meant. */
function validateServicePort(errors: ErrorList, service: Service, owner: ServiceOwner): void {
  const label = service.PortLabel;
  if (label === '' || isInterpolated(label) || owner.labels.has(label)) return;
  if (/^\d+$/.test(label)) {
    const port = Number(label);
    errors.addIf(port < 1 || port > 65_535, `Service port ${label} is out of range 1 to 65535`);
    return;
  }
  errors.add(`port label ${quote(label)} referenced by services ${service.Name} does not exist`);
}

function validateServiceTask(errors: ErrorList, service: Service, owner: ServiceOwner): void {
  if (service.TaskName === '') return;
  const exists = (owner.group.Tasks ?? []).some((task) => task.Name === service.TaskName);
  errors.addIf(!exists, `Service task ${quote(service.TaskName)} is not a task of the group`);
  errors.addIf(
    owner.task !== undefined && service.TaskName !== owner.task.Name,
    `Service task must be the task it is defined in, ${quote(owner.task?.Name ?? '')}`,
  );
}

/** Rejects Consul-only features in a service with the `nomad` provider. */
function validateNative(errors: ErrorList, service: Service): void {
  errors.addIf(service.EnableTagOverride, 'Service with provider nomad cannot use enable_tag_override');
  errors.addIf(service.Connect !== null, 'Service with provider nomad cannot include Connect blocks');
}
