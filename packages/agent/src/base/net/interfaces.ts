// SPDX-License-Identifier: MPL-2.0
// Facts about Linux network interfaces that both the agent's addresses and the node's fingerprint depend on. Pure.

/** The subnet of bridge networks unless one is configured, as in Nomad. */
export const defaultBridgeSubnet = '172.26.64.0/20';

/** Returns the interface of the default route with the lowest metric, given the contents of /proc/net/route. */
export function defaultRouteInterface(text: string): string | undefined {
  const up = 0x1;
  let best: { name: string; metric: number } | undefined;
  for (const line of text.split('\n').slice(1)) {
    const [name, destination, , flags, , , metric, mask] = line.trim().split(/\s+/);
    if (name === undefined || destination !== '00000000' || mask !== '00000000') continue;
    if ((Number.parseInt(flags ?? '0', 16) & up) === 0) continue;
    const cost = Number(metric);
    if (!best || cost < best.metric) best = { name, metric: cost };
  }
  return best?.name;
}

/** Whether an interface has a default name of Serai, Docker, Podman, CNI, libvirt or LXC for a bridge or its ports. */
export function isContainerInterface(name: string): boolean {
  return /^(nomad|br-[0-9a-f]{12}|(veth|sr[aw]-)[0-9a-f]{7,8}|docker_gwbridge|(docker|podman|cni-podman|cni|virbr|lxcbr|lxdbr)\d+)$/.test(
    name,
  );
}

/** Whether a text is safe as ssh's destination. A ProxyCommand passes it to a shell, and older versions don't check it. */
export const isSshDestination = (text: string): boolean => /^\w[\w.@:/[\]-]{0,254}$/.test(text);
