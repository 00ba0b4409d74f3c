// SPDX-License-Identifier: MPL-2.0
// The `Proxy` block of a service that is registered outside jobs. It is stored with the keys that Consul's API returns.

import { plainKey } from './decode.ts';

const fieldNames: ReadonlyMap<string, string> = new Map(
  [
    ...['DestinationServiceName', 'DestinationServiceID', 'LocalServiceAddress', 'LocalServicePort'],
    ...['Mode', 'Config', 'MeshGateway', 'Upstreams', 'Expose', 'TransparentProxy'],
    ...['DestinationType', 'DestinationNamespace', 'DestinationName', 'Datacenter'],
    ...['LocalBindAddress', 'LocalBindPort'],
    ...['Checks', 'Paths', 'Path', 'ListenerPort', 'LocalPathPort', 'Protocol'],
  ].map((name) => [plainKey(name), name]),
);

/** Nesting of the deepest known field, `Expose.Paths[].Path`. */
const maxDepth = 4;

/** Returns a `Proxy` block with Consul's spelling of the known keys, which may be given in any case or in snake_case. */
export function normalizeProxy(proxy: unknown): unknown {
  return withFieldNames(proxy ?? { MeshGateway: {}, Expose: {} }, maxDepth);
}

function withFieldNames(value: unknown, depth: number): unknown {
  if (typeof value !== 'object' || value === null || depth === 0) return value;
  if (Array.isArray(value)) return value.map((item) => withFieldNames(item, depth - 1));
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => {
      const name = fieldNames.get(plainKey(key));
      // The keys in `Config` belong to the proxy program.
      if (name === undefined || name === 'Config') return [name ?? key, item];
      return [name, withFieldNames(item, depth - 1)];
    }),
  );
}
