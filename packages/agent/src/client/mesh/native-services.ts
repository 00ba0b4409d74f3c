// SPDX-License-Identifier: MPL-2.0
// Answers the tasks of Connect native services from the node's own mesh state, so that they keep working without the
// servers. A task is known by the token that this node gave it, and gets only the identities of its allocation.

import { isDeepStrictEqual } from 'node:util';
import { Mesh_GetTrust, MeshTraffic, type MeshTrust, make } from '@serai/api';
import { AppError, type Clock, type Notifier } from '#base';
import {
  allowsSource,
  type MeshCredential,
  type MeshSources,
  meshInstanceKey,
  meshKey,
  type NativeMeshQuery,
  type NativeMeshTask,
  parseSpiffeId,
  type WorkloadSvid,
} from '#mesh';
import { CacheRefresher, type RpcCaller } from '#rpc';
import { type MeshInstance, type MeshNodeState, type NativeTaskRecord, nativeTaskKey } from './mesh-store.ts';

/** Time in milliseconds for which a native task's request for its key waits for the servers to confirm its token. */
const tokenCheckWaitMs = 1_000;
/** Timeout in milliseconds for the servers to confirm a native task's token in the background. */
const tokenCheckTimeoutMs = 10_000;
/** Time in milliseconds for which a task's request waits for its node to have a valid mesh certificate. */
const certificateWaitMs = 10_000;
/** Interval in milliseconds at which a call to the SPIFFE Workload API checks that its certificate has not expired. */
const svidCheckMs = 60_000;

/** The parts of a node's service mesh from which it serves Connect native tasks. */
export interface NativeServicesDependencies {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly region: string;
  readonly state: () => MeshNodeState;
  /** Notified after each change of the state. */
  readonly changed: Notifier;
  /** Called after the state's native tasks have changed. */
  readonly onTasksChanged: () => void;
  /** Counts an authorized or denied connection. */
  readonly count: (traffic: MeshTraffic) => void;
}

/** Serves certificates, roots and authorization to the Connect native tasks of a node. */
export class NativeServices {
  readonly #deps: NativeServicesDependencies;
  readonly #tokenChecks: CacheRefresher;
  /** The key of each task's record. It is rebuilt when a token is added. */
  #keysByToken: Map<string, string> | undefined;

  constructor(dependencies: NativeServicesDependencies) {
    this.#deps = dependencies;
    this.#tokenChecks = new CacheRefresher(tokenCheckWaitMs, dependencies.clock);
  }

  /** Starts serving a task, or replaces its token. */
  add(record: NativeTaskRecord): void {
    this.#deps.state().natives.set(nativeTaskKey(record), record);
    this.#keysByToken = undefined;
    this.#deps.onTasksChanged();
  }

  /** Returns what the node knows of a task, or undefined if it is not served. */
  find(task: Pick<NativeTaskRecord, 'AllocID' | 'Task'>): NativeTaskRecord | undefined {
    return this.#deps.state().natives.get(nativeTaskKey(task));
  }

  /** Whether a task has a token that has not expired and that the servers have not rejected. */
  hasValidToken({ Token, TokenExpiresMs }: NativeTaskRecord): boolean {
    return Token !== '' && (TokenExpiresMs === 0 || TokenExpiresMs > this.#deps.clock.nowMs());
  }

  /** Waits until all of a task's services have certificates and rules, but no longer than `waitMs`. */
  async untilReady(record: NativeTaskRecord, waitMs: number, signal: AbortSignal): Promise<void> {
    const isReady = (): boolean =>
      (record.Identities ?? []).every((identity) => this.#served({ allocId: record.AllocID, identity }));
    await this.#until(isReady, { waitMs, signal });
  }

  /** Returns the running task to which this node gave a token, if any. */
  taskOf(token: string): NativeMeshTask | undefined {
    const { natives } = this.#deps.state();
    this.#keysByToken ??= new Map([...natives].map(([key, { Token }]) => [Token, key]));
    const record = natives.get(this.#keysByToken.get(token) ?? '');
    if (record?.Token !== token || !this.hasValidToken(record)) return undefined;
    return {
      allocId: record.AllocID,
      namespace: record.Namespace,
      name: record.Name,
      roots: (query) => this.#roots(query),
      leaf: (identity, query) => this.#leaf(record, identity, query),
      authorize: (identity, clientUri) => this.#authorize(record, identity, clientUri),
    };
  }

  /**
   * Returns the certificate of one of an allocation's mesh services as a blocking query, whose index is the time of issue.
   * Returns undefined if the node has no valid one for that allocation.
   */
  async certificate(instance: MeshInstance, query: NativeMeshQuery): Promise<MeshCredential | undefined> {
    const current = () => this.#served(instance)?.credential;
    if (!current()) return undefined;
    await this.#until(() => current()?.leaf.IssuedMs !== query.index, query);
    // After a forced rotation, the new certificate follows the new root.
    await this.#until(() => current() !== undefined, { waitMs: certificateWaitMs, signal: query.signal });
    return current();
  }

  /** Yields the mesh's roots, and again whenever they change, for as long as the node serves one of the allocation's services. */
  async *watchTrust(allocId: string, signal: AbortSignal): AsyncIterable<MeshTrust> {
    const suffix = meshInstanceKey({ allocId, identity: '' });
    const current = (): MeshTrust | undefined => {
      const { view } = this.#deps.state();
      const isServed = Object.keys(view?.Sources ?? {}).some((key) => key.endsWith(suffix));
      return isServed && view?.Trust.Roots?.length ? view.Trust : undefined;
    };
    for (let trust = current(); trust; trust = current()) {
      yield trust;
      while (isDeepStrictEqual(current(), trust)) await this.#deps.changed.next(signal);
    }
  }

  /** Yields the SPIFFE certificate (SVID) of a task's service, and again whenever it or the trusted roots change. */
  async *watchSvid(instance: MeshInstance, signal: AbortSignal): AsyncIterable<WorkloadSvid> {
    const current = () => this.#served(instance);
    const versionOf = (svid: WorkloadSvid | undefined): string =>
      svid ? [svid.credential.leaf.Serial, ...(svid.trust.Roots ?? []).map(({ ID }) => ID)].join() : '';
    for (let sent = ''; ; ) {
      await this.#until(() => current() !== undefined, { waitMs: certificateWaitMs, signal });
      const svid = current();
      if (!svid)
        throw new AppError('unavailable', `this node has no valid certificate for ${instance.identity}`);
      if (versionOf(svid) !== sent) yield svid;
      sent = versionOf(svid);
      await this.#until(() => versionOf(current()) !== sent, { waitMs: svidCheckMs, signal });
    }
  }

  /**
   * Returns an instance's certificate and rules, if the certificate is valid. The servers send rules only for an
   * allocation's own services, so no other allocation's certificate can be returned.
   */
  #served(instance: MeshInstance): (WorkloadSvid & { readonly sources: MeshSources }) | undefined {
    const { view, credentials } = this.#deps.state();
    const sources = view?.Sources?.[meshInstanceKey(instance)];
    const credential = credentials.get(instance.identity);
    if (!view || !sources || !credential) return undefined;
    const { RootID, NotAfterMs } = credential.leaf;
    const isValid =
      NotAfterMs > this.#deps.clock.nowMs() && view.Trust.Roots?.some(({ ID }) => ID === RootID);
    return isValid ? { trust: view.Trust, credential, sources } : undefined;
  }

  async #roots(query: NativeMeshQuery): ReturnType<NativeMeshTask['roots']> {
    const current = () => {
      const trust = this.#deps.state().view?.Trust;
      const index = trust?.Roots?.at(-1)?.CreateIndex;
      return trust && index ? { trust, index } : undefined;
    };
    await this.#until(() => (current()?.index ?? Number.POSITIVE_INFINITY) > query.index, query);
    return current();
  }

  async #leaf(
    record: NativeTaskRecord,
    identity: string,
    query: NativeMeshQuery,
  ): ReturnType<NativeMeshTask['leaf']> {
    const credential = await this.certificate({ allocId: record.AllocID, identity }, query);
    if (credential) await this.#tokenChecks.refresh(record, () => this.#checkToken(record, identity));
    return credential;
  }

  /** While the servers respond, a token that they no longer accept, as after its signing key was removed, gets no key. */
  async #checkToken(record: NativeTaskRecord, Service: string): Promise<void> {
    const { rpc, region: Region } = this.#deps;
    const args = make(Mesh_GetTrust.request, { Region, AuthToken: record.Token, Service });
    try {
      await rpc.call(Mesh_GetTrust, args, { timeoutMs: tokenCheckTimeoutMs });
    } catch (error) {
      const isCurrent = this.find(record) === record;
      if (isCurrent && AppError.from(error).code === 'denied') this.add({ ...record, Token: '' });
      throw error;
    }
  }

  #authorize(
    record: NativeTaskRecord,
    identity: string,
    clientUri: string,
  ): ReturnType<NativeMeshTask['authorize']> {
    const served = this.#served({ allocId: record.AllocID, identity });
    if (!served) return undefined;
    const source = parseSpiffeId(clientUri, served.trust.TrustDomain);
    const Authorized = source !== undefined && allowsSource(served.sources, source);
    const Reason = source
      ? `${Authorized ? 'allowed' : 'denied'} by the intentions`
      : 'the certificate names no service of this mesh';
    const pair = { Direction: 'inbound', Source: source ? meshKey(source) : '', Destination: identity };
    const result = Authorized
      ? { Connections: 1 }
      : { Denied: 1, LastError: Reason, LastErrorMs: this.#deps.clock.nowMs() };
    this.#deps.count(make(MeshTraffic, { ...pair, ...result }));
    return { Authorized, Reason };
  }

  /** Waits until a condition on the state holds, or for `waitMs`. */
  async #until(
    holds: () => boolean,
    { waitMs, signal }: Pick<NativeMeshQuery, 'waitMs' | 'signal'>,
  ): Promise<void> {
    if (holds()) return;
    const late = new AbortController();
    const timer = this.#deps.clock.after(waitMs, () => late.abort());
    const either = AbortSignal.any([signal, late.signal]);
    try {
      while (!holds()) await this.#deps.changed.next(either);
    } catch (error) {
      if (!late.signal.aborted) throw error;
    } finally {
      timer.cancel();
    }
  }
}
