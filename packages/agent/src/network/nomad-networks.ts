// SPDX-License-Identifier: MPL-2.0
// Takes over the networks that a Nomad client created, from the results that the CNI library cached, and gives them back.

import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type AllocNetworkStatus, any, bool, bytes, decode, list, map, str, struct } from '@serai/api';
import { isObject, nullLogger } from '#base';
import type { NetworkRequest } from './alloc-networks.ts';
import { bridgeLeases, continueLeases } from './bridge-leases.ts';
import { networkStatusOf } from './cni/attachment-result.ts';
import { type CniAttachment, interfaceName } from './cni/plugin-chain.ts';
import { isNamespace } from './namespaces.ts';
import { networkHost } from './network-host.ts';
import { NetworkRecordStore } from './network-record.ts';
import { hostPorts } from './ports.ts';
import { writeTaskFiles } from './task-files.ts';

const cacheDirectory = '/var/lib/cni/results';

const Cached = struct('CNI result', {
  config: bytes,
  netns: str,
  cniArgs: list(list(str)),
  capabilityArgs: map(any),
  result: any,
});
const Conflist = struct('CNI network', {
  name: str,
  cniVersion: str,
  disableCheck: bool,
  plugins: list(map(any)),
});

/** The network namespace that a Nomad client created for an allocation, and how CNI plugins connected it. */
export interface NomadNetwork {
  readonly path: string;
  /** The name of the Docker container that holds the namespace, or null if it is a bind mount. */
  readonly holder: string | null;
  readonly attachment: CniAttachment;
  readonly status: AllocNetworkStatus | null;
}

/** Finds the network that a Nomad client created for an allocation. Returns undefined if it is gone or unreadable. */
export async function findNomadNetwork(allocId: string): Promise<NomadNetwork | undefined> {
  const names = await readdir(cacheDirectory).catch(() => []);
  const name = names.find((each) => each.endsWith(`-${allocId}-${interfaceName}`));
  if (name === undefined) return undefined;
  try {
    const cached = decode(Cached, JSON.parse(await readFile(join(cacheDirectory, name), 'utf8')));
    const config = decode(Conflist, JSON.parse(Buffer.from(cached.config ?? '', 'base64').toString()));
    const plugins = (config.plugins ?? []).map((plugin) => ({
      ...plugin,
      type: decode(str, plugin?.['type']),
    }));
    const { result, capabilityArgs } = cached;
    // Older versions of the library record the namespace only as the sandbox of an interface.
    const interfaces = isObject(result) && Array.isArray(result['interfaces']) ? result['interfaces'] : [];
    const path =
      cached.netns || String(interfaces.filter(isObject).find((each) => each['sandbox'])?.['sandbox']);
    if (!(await isNamespace(path))) return undefined;
    const args = Object.fromEntries((cached.cniArgs ?? []).map((pair) => [pair?.[0] ?? '', pair?.[1] ?? '']));
    // A failed check would recreate the network under its running tasks.
    const network = { ...config, plugins, disableCheck: true };
    const attachment = { allocId, network, capabilities: capabilityArgs ?? {}, args, result };
    const holder = path.includes('/docker/') ? `nomad_init_${allocId}` : null;
    return { path, holder, attachment, status: networkStatusOf(result, interfaceName) };
  } catch {
    return undefined;
  }
}

/** Records a Nomad client's network as one of this client's, which then keeps it and tears it down with Nomad's plugins. */
export async function adoptNomadNetwork(
  stateDir: string,
  { path, holder, attachment, status }: NomadNetwork,
  request: Pick<NetworkRequest, 'mode' | 'hostname' | 'dns' | 'ports' | 'servicePorts'>,
): Promise<void> {
  const { allocId, network } = attachment;
  const { mode, hostname, dns, servicePorts } = request;
  const store = storeIn(stateDir);
  await mkdir(store.directory(allocId), { recursive: true, mode: 0o700 });
  const files = await writeTaskFiles(networkHost, {
    directory: store.directory(allocId),
    hostname,
    status,
    dns,
    hosts: [],
  });
  const leases = mode === 'bridge' ? bridgeLeases(allocId, status) : [];
  for (const lease of leases) {
    await mkdir(dirname(lease.path), { recursive: true });
    await writeFile(lease.path, lease.text);
  }
  for (const { ipam } of leases.length > 0 ? network.plugins : [])
    if (isObject(ipam) && ipam['dataDir']) await continueLeases(String(ipam['dataDir']));
  // Removing an attachment twice is harmless, and releases the address in both directories.
  const releasing = network.plugins.flatMap(({ ipam, ...plugin }) =>
    leases.length > 0 && isObject(ipam) && ipam['dataDir']
      ? [{ ...plugin, ipMasq: false, ipam: { ...ipam, dataDir: '' } }]
      : [],
  );
  await store.save({
    allocId,
    mode,
    driver: holder === null ? null : 'docker',
    namespace: { path, holder, hostname },
    attachment: { ...attachment, network: { ...network, plugins: [...releasing, ...network.plugins] } },
    status,
    files,
    ports: hostPorts(request.ports, { publishEverywhere: false }),
    servicePorts,
    ready: true,
  });
}

/** Makes this client forget the networks that it took over from Nomad for these allocations, and leaves them intact. */
export async function returnNomadNetworks(stateDir: string, allocIds: ReadonlySet<string>): Promise<void> {
  const store = storeIn(stateDir);
  for (const record of (await store.load()).records) {
    const { allocId, namespace, attachment, status } = record;
    if (!allocIds.has(allocId) || namespace?.path !== (await findNomadNetwork(allocId))?.path) continue;
    const hasOwnLease = attachment?.network.plugins.some(({ ipam }) => isObject(ipam) && ipam['dataDir']);
    if (hasOwnLease) for (const { path } of bridgeLeases(allocId, status)) await rm(path, { force: true });
    // An empty record stays, so that the cleanup removes this client's firewall rules.
    await store.save({ ...record, driver: null, namespace: null, attachment: null, ports: [], ready: false });
  }
}

const storeIn = (stateDir: string): NetworkRecordStore =>
  new NetworkRecordStore(join(stateDir, 'networks'), nullLogger);
