// SPDX-License-Identifier: MPL-2.0
// Selects services by provider, and summarizes them for listings. Pure.

import type {
  Job,
  ServiceRegistration,
  ServiceRegistrationListStub,
  ServiceRegistrationStub,
} from '@serai/api';
import { AppError } from '#base';

/** A service as its job declares it. */
type DeclaredService = Pick<ServiceRegistration, 'Namespace' | 'ServiceName' | 'Provider'>;

const providerOf = ({ Provider }: DeclaredService): string => Provider || 'nomad';

/** Returns the filter for a service lookup's `provider` parameter, which defaults to `nomad`. @throws AppError `invalid` */
export function providerFilter(provider = 'nomad'): (service: DeclaredService) => boolean {
  if (provider === 'all') return () => true;
  if (provider === 'nomad' || provider === 'consul') return (service) => providerOf(service) === provider;
  throw new AppError(
    'invalid',
    `provider must be "nomad", "consul" or "all", not ${JSON.stringify(provider.slice(0, 64))}`,
  );
}

/** Returns the services that a job should always have instances of, except those that are named at run time. */
export function declaredServices({ Namespace, Stop, Type, TaskGroups }: Job): DeclaredService[] {
  if (Stop || (Type !== 'service' && Type !== 'system')) return [];
  return (TaskGroups ?? [])
    .filter(({ Count }) => Count > 0)
    .flatMap((group) => [
      group,
      ...(group.Tasks ?? []).filter(({ Lifecycle }) => !Lifecycle || Lifecycle.Sidecar),
    ])
    .flatMap(({ Services }) => Services ?? [])
    .filter(({ Name }) => !Name.includes('${'))
    .map(({ Name, Provider }) => ({ Namespace, ServiceName: Name, Provider }));
}

/** Groups service instances by namespace and name. Instances that carry their health are also counted. */
export function serviceListStubs(
  services: readonly ServiceRegistration[],
  declared: readonly DeclaredService[] = [],
): ServiceRegistrationListStub[] {
  return sortedGroups([...services, ...declared], 'Namespace').map(([Namespace, all]) => ({
    Namespace,
    Services: sortedGroups(all, 'ServiceName').map(([name, instances]) => stubOf(name, instances)),
  }));
}

function stubOf(ServiceName: string, entries: readonly DeclaredService[]): ServiceRegistrationStub {
  const instances = entries.filter((entry): entry is ServiceRegistration => 'AllocID' in entry);
  const stub = { ServiceName, Tags: [...new Set(instances.flatMap(({ Tags }) => Tags ?? []))].sort() };
  if (instances[0] && instances[0].Status === undefined) return stub;
  return {
    ...stub,
    Providers: [...new Set((instances.length > 0 ? instances : entries).map(providerOf))].sort(),
    Instances: instances.length,
    Passing: instances.filter(({ Status }) => Status === 'passing').length,
  };
}

function sortedGroups(
  services: readonly DeclaredService[],
  field: 'Namespace' | 'ServiceName',
): [string, DeclaredService[]][] {
  return [...Map.groupBy(services, (service) => service[field])].sort(([a], [b]) => (a < b ? -1 : 1));
}
