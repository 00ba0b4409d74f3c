// SPDX-License-Identifier: MPL-2.0
// Warns about job fields that Serai stores but does not act on.

import type { Schema } from '@serai/api';

const noConsulTenancy = 'Consul namespaces, partitions and several clusters are not supported';
const useHostNetwork = "to choose the address of a port, set the port's host_network";

/** The job fields that have no effect, as `Struct.Field`, with their name in a job file and the consequence. */
export const ignoredJobFields: ReadonlyMap<string, readonly [name: string, consequence: string]> = new Map([
  [
    'Task.Schedule',
    ['schedule', 'the task also runs outside these hours; use a periodic job with max_run_duration'],
  ],
  ['Resources.NUMA', ['numa', 'cores are chosen without regard to NUMA nodes']],
  ['NetworkResource.IP', ['network.ip', `${useHostNetwork}; for a static IP address, use a CNI network`]],
  ['NetworkResource.CIDR', ['network.cidr', useHostNetwork]],
  ['NetworkResource.Device', ['network.device', useHostNetwork]],
  ['VolumeMount.SELinuxLabel', ['selinux_label', 'the volume is not relabeled']],
  ['Consul.Namespace', ['the Consul namespace', noConsulTenancy]],
  ['Consul.Cluster', ['consul.cluster', noConsulTenancy]],
  ['Consul.Partition', ['consul.partition', noConsulTenancy]],
  ['Service.Cluster', ['service.cluster', noConsulTenancy]],
  ['Service.Kind', ['service.kind', 'it is registered as an ordinary service']],
  ['ServiceCheck.Advertise', ['check.advertise', "the check uses the service's address"]],
]);

/** Returns a warning for each kind of ignored field that is set in a part of a job. */
export function ignoredFieldWarnings(schema: Schema, value: unknown): string[] {
  const found = new Set<string>();
  collect(schema, value, found);
  return [...found];
}

function collect(schema: Schema, value: unknown, found: Set<string>): void {
  if (value === null || typeof value !== 'object') return;
  const of = schema.of?.();
  if (of && schema.kind === 'pointer') collect(of, value, found);
  else if (of?.fields) for (const item of Object.values(value)) collect(of, item, found);
  for (const [name, field] of Object.entries(schema.fields ?? {})) {
    const inner = (value as Readonly<Record<string, unknown>>)[name];
    if (!inner || inner === 'default') continue;
    const ignored = ignoredJobFields.get(`${schema.name}.${name}`);
    if (ignored) found.add(`${ignored[0]} has no effect: ${ignored[1]}`);
    else collect(field, inner, found);
  }
}
