// SPDX-License-Identifier: MPL-2.0
// Probes a node's peers, and keeps what it finds about the path to each.

import type { NetworkPath, NetworkPeer } from '@serai/api';
import { nodeAddressesOf } from '#model';
import {
  clusterMtu,
  failuresUntilDown,
  initialPath,
  nextEndpoint,
  type PathState,
  reportedPath,
} from './paths.ts';
import type { Probe } from './probe.ts';

/** Interval in milliseconds between probes of a peer that responds directly. Others are probed in every round. */
const probeIntervalMs = 5_000;
/** Milliseconds for which a link that is new, or whose peer has returned, counts as connecting instead of broken. */
const connectingMs = 20_000;
/** Maximum number of peers that a node probes in one round. The others follow in the next. */
const maxProbesPerRound = 256;
/** The packet sizes that are tried on a path, largest first. */
const probedSizes = [clusterMtu, 1_280, 1_200, 1_100, 900, 700, 552];
const smallBytes = 64;
/** Number of probes in a row, about two seconds apart, that a peer must miss on every path to count as silent. */
const missesUntilSilent = 6;

/** Tracks the paths from one node to its peers. */
export class PathMonitor {
  readonly paths = new Map<string, PathState>();
  /** The peers whose machine responds neither directly nor through a relay. */
  readonly silent = new Set<string>();
  readonly #misses = new Map<string, number>();
  readonly #probe: (probe: Probe) => Promise<boolean>;
  /** When each peer was last probed, and last responded directly. */
  readonly #times = new Map<string, { probedMs: number; isConfirmed: boolean }>();
  /** The peers that were up when they were last tracked. */
  #up = new Set<string>();
  /** Until when each link that has yet to connect is given time. Undefined until its next round. */
  readonly #connecting = new Map<string, number | undefined>();

  constructor(probe: (probe: Probe) => Promise<boolean>) {
    this.#probe = probe;
  }

  /** Starts to track new peers, and forgets those that are no longer needed. */
  track(self: NetworkPeer, peers: readonly NetworkPeer[]): void {
    const ids = new Set(peers.map(({ NodeID }) => NodeID));
    for (const id of this.paths.keys()) if (!ids.has(id) && this.paths.delete(id)) this.#times.delete(id);
    for (const id of [...this.#misses.keys(), ...this.silent]) if (!ids.has(id)) this.#count(id, true);
    const up = new Set(peers.filter(({ Up }) => Up).map(({ NodeID }) => NodeID));
    for (const id of this.#connecting.keys()) if (!up.has(id)) this.#connecting.delete(id);
    for (const id of up) if (!this.#up.has(id) || !this.paths.has(id)) this.#connecting.set(id, undefined);
    this.#up = up;
    for (const peer of peers)
      if (!this.paths.has(peer.NodeID)) this.paths.set(peer.NodeID, initialPath(self, peer));
  }

  /** Gives all links time to connect again. While no server responds, a node can't tell which peers have been down. */
  expectReconnection(): void {
    for (const id of this.#up) this.#connecting.set(id, undefined);
  }

  /** Returns the paths to report. One that is only assumed to be direct is left out. */
  reports(): NetworkPath[] {
    return [...this.paths].flatMap(([id, path]) => {
      const report = path.isDirect && !this.#times.get(id)?.isConfirmed ? undefined : reportedPath(id, path);
      if (!report) return [];
      return report.State === 'broken' && this.#connecting.has(id)
        ? { ...report, State: 'connecting' }
        : report;
    });
  }

  /** When the next peer is due to be probed, on the clock of `round`. */
  get nextDueMs(): number {
    return this.paths
      .keys()
      .reduce((first, id) => Math.min(first, this.#dueMs(id)), Number.POSITIVE_INFINITY);
  }

  #dueMs(id: string): number {
    const { probedMs = Number.NEGATIVE_INFINITY } = this.#times.get(id) ?? {};
    return probedMs + (this.paths.get(id)?.failures === 0 ? probeIntervalMs : 0);
  }

  /** Probes the peers that are due. `candidates` returns a peer's endpoints. Returns whether it probed any. */
  async round(
    self: NetworkPeer,
    peers: readonly NetworkPeer[],
    {
      nowMs,
      candidates,
    }: { readonly nowMs: number; readonly candidates: (peer: NetworkPeer) => readonly string[] },
  ): Promise<boolean> {
    for (const [id, endMs = nowMs + connectingMs] of this.#connecting) {
      if (nowMs < endMs) this.#connecting.set(id, endMs);
      else this.#connecting.delete(id);
    }
    const dueMs = ({ NodeID }: NetworkPeer): number => this.#dueMs(NodeID);
    const due = peers.filter((peer) => dueMs(peer) <= nowMs).sort((a, b) => dueMs(a) - dueMs(b) || 0);
    await Promise.all(
      due.slice(0, maxProbesPerRound).map(async (peer) => {
        const before = this.paths.get(peer.NodeID);
        const path = before && (await this.#examine(self, peer, before));
        if (!path || !this.paths.has(peer.NodeID)) return;
        this.#count(peer.NodeID, path.failures === 0 || path.isRelayed);
        const isConfirmed = path.failures === 0 || this.#times.get(peer.NodeID)?.isConfirmed === true;
        this.#times.set(peer.NodeID, { probedMs: nowMs, isConfirmed });
        this.paths.set(
          peer.NodeID,
          path.failures === 0 ? path : { ...path, endpoint: nextEndpoint(candidates(peer), path) },
        );
      }),
    );
    return due.length > 0;
  }

  /** Takes over the endpoints from which WireGuard has received the peers that respond. */
  observe(peers: readonly NetworkPeer[], endpoints: ReadonlyMap<string, string>): void {
    for (const { NodeID, PublicKey } of peers) {
      const path = this.paths.get(NodeID);
      const endpoint = endpoints.get(PublicKey);
      if (path?.failures === 0 && endpoint) this.paths.set(NodeID, { ...path, endpoint });
    }
  }

  #count(id: string, hasResponded: boolean): void {
    const misses = (this.#misses.get(id) ?? 0) + 1;
    if (hasResponded) {
      this.#misses.delete(id);
      this.silent.delete(id);
      return;
    }
    this.#misses.set(id, misses);
    if (misses >= missesUntilSilent) this.silent.add(id);
  }

  async #examine(self: NetworkPeer, peer: NetworkPeer, path: PathState): Promise<PathState> {
    const own = nodeAddressesOf(self.Blocks);
    const other = nodeAddressesOf(peer.Blocks);
    const over = (kind: 'link' | 'node') => (bytes: number) =>
      this.#probe({ from: own[kind], to: other[kind], bytes });
    const [direct, relayed] = await Promise.all([
      over('link')(smallBytes),
      !path.isDirect && over('node')(smallBytes),
    ]);
    if (direct)
      return {
        ...path,
        isDirect: true,
        failures: 0,
        isRelayed: false,
        mtu: await mtuOf(over('link'), path.mtu),
      };
    const failures = path.failures + 1;
    // The relayed path gets its first probe in the next round.
    if (path.isDirect)
      return {
        ...path,
        failures: Math.min(failures, failuresUntilDown - 1),
        isDirect: failures < failuresUntilDown,
      };
    return { ...path, failures, isRelayed: relayed, mtu: 0 };
  }
}

/**
 * Returns the largest packet size that passes, or 0 for the full size. Smaller sizes are tried only if the known one
 * fails, since the peer's kernel limits the rate of its responses.
 */
async function mtuOf(passes: (bytes: number) => Promise<boolean>, known: number): Promise<number> {
  const current = known || clusterMtu;
  const largest = async (sizes: readonly number[]): Promise<number | undefined> =>
    sizes[(await Promise.all(sizes.map((size) => passes(size)))).indexOf(true)];
  const found =
    (await largest(probedSizes.filter((size) => size >= current))) ??
    (await largest(probedSizes.filter((size) => size <= current))) ??
    current;
  return found === clusterMtu ? 0 : found;
}
