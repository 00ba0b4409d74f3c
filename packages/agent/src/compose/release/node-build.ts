// SPDX-License-Identifier: MPL-2.0
// Builds a Compose service's image on a node. The context goes there as pushed files, a batch job builds it, and the
// layers that the servers lack are read from the job's allocation. The node never gets the caller's token.

import { type AllocListStub, ApiError, routes, unlessStatus } from '@serai/api';
import { AppError, poll } from '#base';
import { type PushResult, pushEntries, pushLayout } from '#images';
import { buildOutputDirectory, isClientTerminal, pushedImageName } from '#model';
import type { ComposeBuild } from '../convert/service-context.ts';
import { listBuildInputs } from './node-build-inputs.ts';
import { buildFailure, buildJob, buildNetworkMode, buildTask } from './node-build-job.ts';
import type { ComposeSession } from './session.ts';

/** Milliseconds between requests for the state of a build's allocation. */
const pollMs = 50;
/** Timeout in milliseconds for a build's node to accept it. After that, the node counts as unavailable. */
const buildPlacementTimeoutMs = 30_000;
/** Timeout in milliseconds for removing a build's job and context. After that, they are left to the next build. */
const buildCleanupTimeoutMs = 5_000;
/** Number of characters at the end of a build's log that are searched for the cause of its failure. */
const logTailLength = 4096;

type Session = Pick<ComposeSession, 'client' | 'namespace' | 'clock' | 'signal'>;

/** Where and for whom an image is built. */
export interface BuildTarget {
  /** The node's name. */
  readonly node: string;
  /** The name of the Git source. Its builds must run one at a time: each stops what an earlier one has left. */
  readonly owner: string;
  /** The repository's directory. A context or Dockerfile outside it is rejected. */
  readonly root: string;
  /** As in `PushOptions`: the ID of the running image, which is kept if the new one has the same content. */
  readonly prefer?: string | undefined;
  readonly onLog: (text: string) => void;
}

/**
 * Builds an image on a node, and stores it on the servers as `build.name`. The token needs `submit-job`, `read-job` and
 * `read-fs` in the namespace.
 * @throws AppError `unavailable` for an outage that may pass, and another code for a failed build
 */
export async function buildOnNode(
  session: Session,
  build: ComposeBuild,
  target: BuildTarget,
): Promise<PushResult> {
  const { client, signal } = session;
  const entries = await listBuildInputs(build, target.root);
  const id = `serai-build-${target.owner}`;
  const name = `serai-build/${Buffer.from(target.owner).toString('hex')}`;
  try {
    const namespace = await client.value(routes.namespaces.get, {
      params: { name: session.namespace },
      signal,
    });
    if (buildNetworkMode(namespace) === 'none')
      target.onLog(
        `The build has no network: namespace "${namespace.Name}" allows neither "bridge" nor "cluster"\n`,
      );
    const { reference: inputs } = await pushEntries(entries, { client, name, signal });
    for (let emptiesCache = false; ; emptiesCache = true) {
      await purge(session, id);
      const Job = buildJob({ id, namespace, node: target.node, inputs, emptiesCache });
      const { JobModifyIndex } = await client.value(routes.jobs.register, { body: { Job }, signal });
      const outcome = await new Attempt(session, target, { id, index: JobModifyIndex }).run(build);
      if ('image' in outcome) return outcome;
      if (emptiesCache || !outcome.blamesCache) throw outcome.error;
      target.onLog('Building again with an empty cache\n');
    }
  } catch (error) {
    signal.throwIfAborted();
    throw classified(error);
  } finally {
    const late = new AbortController();
    const timer = session.clock.after(buildCleanupTimeoutMs, () => late.abort());
    await Promise.allSettled([
      purge({ ...session, signal: late.signal }, id),
      client.value(routes.images.delete, { params: { name }, signal: late.signal }),
    ]);
    timer.cancel();
  }
}

/** Removes a build's job, but not another one that has its name. */
async function purge({ client, signal }: Session, id: string): Promise<void> {
  const job = await unlessStatus([404], client.value(routes.jobs.get, { params: { id }, signal }));
  if (!job) return;
  if (job.TaskGroups?.[0]?.Tasks?.[0]?.Driver !== buildTask)
    throw new AppError('conflict', `builds need the job name "${id}": rename that job, or the source`);
  await client.value(routes.jobs.deregister, { params: { id }, query: { purge: true }, signal });
}

/** Turns a build's error into an AppError. 404 counts as temporary, since servers respond with it while a node reconnects. */
function classified(error: unknown): AppError {
  if (!(error instanceof ApiError)) return AppError.from(error);
  const isTemporary = error.status >= 500 || [404, 429].includes(error.status);
  const needs =
    error.status === 403 ? '. A build needs the capabilities submit-job, read-job and read-fs' : '';
  const code = isTemporary ? 'unavailable' : needs ? 'denied' : 'invalid';
  return new AppError(code, `${error.message}${needs}`, { cause: error });
}

/** Follows one registered build job to its image or its failure. */
class Attempt {
  readonly #session: Session;
  readonly #target: BuildTarget;
  readonly #job: { readonly id: string; readonly index: number };
  readonly #decoder = new TextDecoder();
  #logBytes = 0;
  #logTail = '';

  constructor(session: Session, target: BuildTarget, job: { readonly id: string; readonly index: number }) {
    this.#session = session;
    this.#target = target;
    this.#job = job;
  }

  async run(build: ComposeBuild): Promise<PushResult | ReturnType<typeof buildFailure>> {
    const over = new AbortController();
    const signal = AbortSignal.any([this.#session.signal, over.signal]);
    const id = await this.#placed();
    const ended = this.#until((alloc) => isClientTerminal(alloc) || alloc.DesiredStatus !== 'run', signal);
    const started = this.#until(({ ClientStatus }) => ClientStatus !== 'pending', signal);
    // A log that breaks off is completed below.
    const logged = started.then(() => this.#copyLog(id, true, signal)).catch(() => {});
    const failed = await Promise.race([ended, started.then(() => this.#built(id, signal))]).finally(() =>
      over.abort(),
    );
    await logged;
    await this.#copyLog(id, false, this.#session.signal).catch(() => {});
    if (failed) return buildFailure(failed, this.#logTail);
    try {
      return await this.#push(id, build);
    } catch (error) {
      const alloc = await this.#alloc();
      if (alloc && (isClientTerminal(alloc) || alloc.DesiredStatus !== 'run')) return buildFailure(alloc, '');
      // A layer in the cache may be damaged or missing.
      return {
        error: classified(error),
        blamesCache: error instanceof ApiError && [400, 404].includes(error.status),
      };
    }
  }

  async #alloc(): Promise<AllocListStub | undefined> {
    const { client, signal } = this.#session;
    const all = await client.value(routes.jobs.allocations, { params: { id: this.#job.id }, signal });
    return all?.find(({ CreateIndex }) => CreateIndex > this.#job.index);
  }

  /** Returns the allocation's ID once its node has it, and shows that the token may read the result. */
  async #placed(): Promise<string> {
    const { client, signal } = this.#session;
    const { node } = this.#target;
    const found = await poll(this.#session, { everyMs: pollMs, forMs: buildPlacementTimeoutMs }, async () => {
      const id = (await this.#alloc())?.ID;
      if (id)
        return (
          (await unlessStatus([404, 500], client.value(routes.fs.list, { params: { id }, signal }))) && id
        );
      const evaluations = await client.value(routes.jobs.evaluations, {
        params: { id: this.#job.id },
        signal,
      });
      if (
        !evaluations?.some((each) => each.CreateIndex >= this.#job.index && each.FailedTGAllocs?.[buildTask])
      )
        return undefined;
      throw new AppError(
        'unavailable',
        `node "${node}" can't build now: it must be ready and eligible, have 256 MB of memory free, and have plugin "build" enabled`,
      );
    });
    if (found) return found;
    throw new AppError('unavailable', `node "${node}" does not respond`);
  }

  async #until(isReached: (alloc: AllocListStub) => boolean, signal: AbortSignal): Promise<AllocListStub> {
    const input = { params: { id: this.#job.id }, signal };
    for await (const { value } of this.#session.client.follow(routes.jobs.allocations, input)) {
      const alloc = value?.find(({ CreateIndex }) => CreateIndex > this.#job.index);
      if (!alloc) break;
      if (isReached(alloc)) return alloc;
    }
    throw new AppError('unavailable', `the job "${this.#job.id}" was removed during its build`);
  }

  /** Resolves when the task reports its image. If the task or its node fails, only the allocation tells. */
  async #built(id: string, signal: AbortSignal): Promise<undefined> {
    const { client, clock } = this.#session;
    const query = { task: buildTask, type: 'stdout', plain: true, follow: true };
    const isReported = async (): Promise<boolean> => {
      const log = await client.open(routes.fs.logs, { params: { id }, query, signal });
      for await (const piece of log.chunks()) if (piece.length > 0) return true;
      return false;
    };
    await poll({ clock, signal }, { everyMs: 10 * pollMs }, () => isReported().catch(() => false));
    return undefined;
  }

  async #copyLog(id: string, follow: boolean, signal: AbortSignal): Promise<void> {
    const query = { task: buildTask, type: 'stderr', plain: true, follow, offset: this.#logBytes };
    const log = await this.#session.client.open(routes.fs.logs, { params: { id }, query, signal });
    for await (const piece of log.chunks()) {
      const text = this.#decoder.decode(piece, { stream: true });
      this.#logBytes += piece.length;
      this.#logTail = (this.#logTail + text).slice(-logTailLength);
      this.#target.onLog(text);
    }
  }

  async #push(id: string, { name }: ComposeBuild): Promise<PushResult> {
    const { client, signal } = this.#session;
    const read = async (file: string): Promise<AsyncIterable<Uint8Array>> => {
      const query = { path: `${buildTask}/${buildOutputDirectory}/${file}` };
      return (await client.open(routes.fs.cat, { params: { id }, query, signal })).chunks();
    };
    return await pushLayout(read, {
      client,
      name: pushedImageName(name) ?? name,
      prefer: this.#target.prefer ?? name,
      signal,
    });
  }
}
