// SPDX-License-Identifier: MPL-2.0
// Copies the other servers' segments of the audit log as they are written. Any server can supply any segment, so the
// events of a lost server reach its replacement.

import { Audit_ListFiles, Audit_ReadFile, make, type ReplyOf, type RequestOf } from '@serai/api';
import type { EvidenceLog, SegmentEnd } from '#audit';
import { AppError, type Clock, type Logger, minuteMs, type Startable, TaskSet } from '#base';
import type { Peer, Peers } from '../cluster/peers.ts';
import type { RegionServers } from '../cluster/region-servers.ts';
import type { ServerCalls } from '../cluster/server-calls.ts';

/** Longest time in milliseconds for which a server waits for news before it answers a request for its audit files. */
export const listWaitMs = 5 * minuteMs;
/** Timeout in milliseconds for another server to send its list of audit files, or one block. */
const copyTimeoutMs = 10_000;
/** Milliseconds between two rounds of copying, so that a busy server's events arrive in batches. */
const copyPauseMs = 50;
/** Longest pause in milliseconds after a failed round. A restarted server records again within it. */
const maxRetryMs = 2_000;

interface Dependencies {
  /** Undefined if this server's audit log is disabled. */
  readonly evidence: EvidenceLog | undefined;
  readonly region: string;
  readonly peers: Pick<Peers, 'onChange'>;
  readonly servers: Pick<RegionServers, 'livePeers'>;
  readonly calls: ServerCalls;
  readonly clock: Clock;
  readonly log: Logger;
}

type ListRequest = Partial<RequestOf<typeof Audit_ListFiles>>;

/** Keeps this server's copy of the audit log up to date. */
export class AuditReplica implements Startable {
  readonly #deps: Dependencies;
  readonly #tasks: TaskSet;
  /** The IDs of the servers that are being followed. */
  readonly #followed = new Set<string>();
  #unsubscribe = (): void => {};

  constructor(dependencies: Dependencies) {
    this.#deps = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    if (!this.#deps.evidence) return;
    this.#unsubscribe = this.#deps.peers.onChange(() => this.#followPeers());
    this.#followPeers();
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
    await this.#tasks.stop();
  }

  /** Copies what a server has and this one lacks. Returns its list. */
  async copyFrom(
    peer: Peer,
    request: ListRequest,
    signal: AbortSignal,
  ): Promise<ReplyOf<typeof Audit_ListFiles>> {
    const { calls, region } = this.#deps;
    const args = make(Audit_ListFiles.request, { ...request, Region: region });
    const timeoutMs = copyTimeoutMs + (request.Wait ? listWaitMs : 0);
    const list = await calls.to(peer).call(Audit_ListFiles, args, { signal, timeoutMs });
    // One damaged file must not keep the others from being copied.
    let damage: unknown;
    for (const file of (list.Files ?? []).toSorted((a, b) => b.EndMs - a.EndMs))
      await this.#copyFile(peer, file, signal).catch((error: unknown) => {
        if (AppError.from(error).code !== 'invalid') throw error;
        const cause = AppError.from(error).message;
        damage ??= new AppError(
          'invalid',
          `its ${file.Name} does not fit this server's copy (${cause}): run "serai audit verify"`,
        );
      });
    if (damage) throw damage;
    return list;
  }

  async #copyFile(peer: Peer, { Name, Size, EndMs }: SegmentEnd, signal: AbortSignal): Promise<void> {
    const { evidence, calls, region } = this.#deps;
    if (!evidence || EndMs <= evidence.expiredMs) return;
    const ownSize = (): number => evidence.store.find(Name)?.size ?? 0;
    for (let Offset = ownSize(); Offset < Size; Offset = ownSize()) {
      const args = make(Audit_ReadFile.request, { Region: region, Name, Offset });
      const { Lines } = await calls.to(peer).call(Audit_ReadFile, args, { signal, timeoutMs: copyTimeoutMs });
      // It has expired there in the meantime.
      if (Lines === '') return;
      // Another server may have supplied the same lines first.
      if (!(await evidence.store.append(Name, Offset, Lines)) && ownSize() === Offset)
        throw new AppError('invalid', 'it begins with the name of another file');
      evidence.checkRetentionIfGrown();
    }
  }

  #followPeers(): void {
    for (const { id } of this.#deps.servers.livePeers) {
      if (this.#followed.has(id)) continue;
      this.#followed.add(id);
      this.#tasks.run('audit copies', (signal) => this.#follow(id, signal));
    }
  }

  /** Copies from a server for as long as gossip reports it alive. */
  async #follow(id: string, signal: AbortSignal): Promise<void> {
    const { servers, clock, log } = this.#deps;
    const find = (): Peer | undefined => servers.livePeers.find((each) => each.id === id);
    let After = '';
    let pauseMs = copyPauseMs;
    for (let peer = find(); peer; peer = find()) {
      try {
        After = (await this.copyFrom(peer, { After, Wait: true }, signal)).Version;
        pauseMs = copyPauseMs;
      } catch (error) {
        signal.throwIfAborted();
        log.debug('the audit log of another server was not copied', { server: peer.name, error });
        pauseMs = Math.min(2 * pauseMs, maxRetryMs);
      }
      await clock.sleep(pauseMs, signal);
    }
    this.#followed.delete(id);
    await this.#deps.evidence?.noteStopped(id);
  }
}
