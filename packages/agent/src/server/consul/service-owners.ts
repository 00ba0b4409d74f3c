// SPDX-License-Identifier: MPL-2.0
// Splits the instances of a service name by namespace, and names the services that share one. See
// docs/adr/0016-service-names.md.

import type { CatalogInstance, CatalogService } from '@serai/api';
import { splitQualifiedServiceName } from '@serai/api';
import { catalogKey, namespacesUsing, outsideJobs, type StateReader, serviceNamespace } from '#state';

type Instances = readonly CatalogInstance[];

/**
 * Looks up a Consul catalog service instance by node and ID, and returns the namespace of the job that registered it.
 * Returns '' (`outsideJobs`) if no job did, or undefined while it is being removed.
 */
export function instanceNamespace(state: StateReader, node: string, id: string): string | undefined {
  const row = state.get('catalogServices', catalogKey(node, id));
  return row && serviceNamespace(state, row);
}

const splits = new WeakMap<Instances, ReadonlyMap<string, Instances>>();

/**
 * Groups a Consul catalog service's instances by the namespace of the job that registered them. The same list always
 * yields the same group objects, so that their encoding can be cached.
 */
export function instancesByNamespace(state: StateReader, all: Instances): ReadonlyMap<string, Instances> {
  const known = splits.get(all);
  if (known) return known;
  const groups = new Map<string, Instances>();
  const found = Map.groupBy(all, ({ Node, Service }) => instanceNamespace(state, Node.Node, Service.ID));
  for (const [namespace, some] of found)
    if (namespace !== undefined) groups.set(namespace, some.length === all.length ? all : some);
  splits.set(all, groups);
  return groups;
}

/**
 * Splits a namespace-qualified Consul catalog service name, `<name>_ns_<namespace>`, into its name and namespace. Any
 * other name, or one that was registered literally rather than by a job, is returned whole with the namespace ''.
 */
export function parseServiceName(
  state: StateReader,
  text: string,
): { readonly name: string; readonly namespace: string } {
  const parts = splitQualifiedServiceName(text);
  return parts && namespacesUsing(state, text)[0] !== outsideJobs ? parts : { name: text, namespace: '' };
}

/**
 * Returns a Consul catalog service instance under another service name, such as `<name>_ns_<namespace>`, so that API
 * clients that group by name keep namespaces apart.
 */
export const renamedService = (service: CatalogService, name: string): CatalogService =>
  service.Service === name ? service : { ...service, Service: name };
