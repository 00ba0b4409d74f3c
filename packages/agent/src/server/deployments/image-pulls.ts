// SPDX-License-Identifier: MPL-2.0
// Has nodes pull the images of a job version, and finds the digests to pin. It changes no state.

import { posix } from 'node:path';
import {
  type Allocation,
  ClientAllocations_PullImage,
  type GroupRelease,
  type Job,
  make,
  type Node,
  type PinnedImage,
  type ReplyOf,
  type Task,
  type TaskGroup,
} from '@serai/api';
import { AppError, Semaphore } from '#base';
import {
  findTaskGroup,
  groupLabel,
  groupRelease,
  groupsToPull,
  imageConfigOf,
  isTerminal,
  parsePushedReference,
  pinnedReference,
} from '#model';
import { jobTargetsNode, mayRunGroup, nodeRefusal } from '#scheduler';
import type { ClusterContext } from '../cluster/context.ts';
import { callNode } from '../cluster/to-node.ts';
import type { CoreContext } from '../core/context.ts';

/** The server's services that the leader needs to have nodes pull images. */
export type PullContext = CoreContext & Pick<ClusterContext, 'calls' | 'servers'>;

/** Maximum number of pulls that one deployment runs at the same time. Further ones wait. */
const maxConcurrentPulls = 16;
/** Maximum number of nodes that are asked for the image of a group that runs nowhere yet. Then its deployment fails. */
const maxPullCandidates = 3;
/** Maximum number of `VOLUME` paths in a pinned image. With more, the deployment fails. */
const maxImageVolumes = 16;
/** How long a pull waits for a suitable and reachable node, in milliseconds. */
const nodeWaitMs = 60_000;
/** Interval between the attempts to reach a node, in milliseconds. */
const nodeRetryMs = 2_000;

const referencePattern = /^(?:[\w./:-]{1,255}@)?sha256:[0-9a-f]{64}$/;

type Pulled = ReplyOf<typeof ClientAllocations_PullImage>;

/** A task whose image is pulled. */
interface Wanted {
  readonly group: TaskGroup;
  readonly task: Task;
}

/** The pulls of one deployment. Tasks with the same image share them, and so get the same digest. */
export class ImagePulls {
  readonly #context: PullContext;
  readonly #job: Job;
  readonly #signal: AbortSignal;
  readonly #slots = new Semaphore(maxConcurrentPulls);
  readonly #pins = new Map<string, Promise<PinnedImage>>();
  readonly #pulls = new Map<string, Promise<Pulled>>();

  constructor(context: PullContext, job: Job, signal: AbortSignal) {
    this.#context = context;
    this.#job = job;
    this.#signal = signal;
  }

  /** Returns the pins by group and task. @throws AppError with the deployment's new status description */
  async run(): Promise<Map<string, Pick<GroupRelease, 'Images' | 'PullErrors'>>> {
    const groups = groupsToPull(this.#job).map(async (group) => {
      const known = new Map(Object.entries(groupRelease(this.#job, group.Name)?.Images ?? {}));
      const errors = new Map<string, string>();
      const pins = (group.Tasks ?? []).flatMap((task) => {
        const pin = known.get(task.Name);
        if (!pin) return [];
        return this.#pullTask({ group, task }, pin).catch((error: unknown) => {
          const Reference = this.#fallback({ group, task });
          if (!Reference || this.#signal.aborted) throw error;
          errors.set(task.Name, AppError.from(error).message);
          return this.#pullTask({ group, task }, { ...pin, Reference });
        });
      });
      const Images = Object.fromEntries(await Promise.all(pins));
      return [
        group.Name,
        errors.size > 0 ? { Images, PullErrors: Object.fromEntries(errors) } : { Images },
      ] as const;
    });
    return new Map(await Promise.all(groups));
  }

  #fallback({ group, task }: Wanted): string | undefined {
    return new Map(Object.entries(groupRelease(this.#job, group.Name)?.Fallbacks ?? {})).get(task.Name);
  }

  /** Pins a task if it is not pinned yet, and has each node of its group pull that digest. */
  async #pullTask(wanted: Wanted, known: PinnedImage): Promise<[string, PinnedImage]> {
    const { group, task } = wanted;
    const pin =
      known.Reference === ''
        ? await shared(this.#pins, [this.#isAlways(group), keyOf(task)], () => this.#pin(wanted))
        : known;
    const lacking = this.#allocs().filter(
      (alloc) =>
        alloc.TaskGroup === group.Name && pinnedReference(alloc.Job, group.Name, task.Name) !== pin.Reference,
    );
    const state = this.#context.store.snapshot();
    const hosts = [...nodeIdsOf(lacking)].flatMap((id) => state.node(id) ?? []);
    const pulls = this.#suitable(group, hosts).map(async (node) => {
      const { Error: problem } = await this.#pull(node, wanted, pin.Reference);
      // A node that was lost or drained meanwhile gets no allocation of this version.
      const now = this.#context.store.snapshot().node(node.ID);
      if (problem !== '' && now && this.#suitable(group, [now]).length > 0)
        throw failure(task, `on node ${node.Name}: ${problem}`);
    });
    await Promise.all(pulls);
    return [task.Name, pin];
  }

  /** Returns the pin with which the job already runs a task's tag, as it may after a release that failed. */
  #runningPin({ Driver, Config }: Task): PinnedImage | undefined {
    const newestFirst = this.#allocs().sort((a, b) => (b.Job?.Version ?? 0) - (a.Job?.Version ?? 0));
    for (const { Job: ran, TaskGroup: name } of newestFirst)
      for (const task of findTaskGroup(ran, name)?.Tasks ?? []) {
        const pin = groupRelease(ran, name)?.Images?.[task.Name];
        if (pin?.Reference && task.Driver === Driver && task.Config?.['image'] === Config?.['image'])
          return pin;
      }
    return undefined;
  }

  /** Has the first node that can pull a task's tag say which digest it is. */
  async #pin(wanted: Wanted): Promise<PinnedImage> {
    const { group, task } = wanted;
    const known = this.#isAlways(group) ? undefined : this.#runningPin(task);
    if (known) return known;
    const problems: string[] = [];
    for (const node of await this.#candidates(wanted)) {
      const { References, Volumes, Command, Error: problem } = await this.#pull(node, wanted, '');
      const references = (References ?? []).filter((reference) => referencePattern.test(reference));
      // An image can have several digests. Another one than the running one would restart the task for nothing.
      const running = this.#allocs().map((alloc) => pinnedReference(alloc.Job, alloc.TaskGroup, task.Name));
      const Reference = references.find((each) => running.includes(each)) ?? references[0];
      if (problem === '' && Reference)
        return { Reference, ...volumesOf(task, Volumes ?? []), ...commandOf(Command ?? []) };
      problems.push(`on node ${node.Name}: ${problem || 'it reported no digest'}`);
      // Waiting for a registry on further nodes would only delay a release that can do without it.
      if (this.#fallback(wanted)) break;
    }
    throw failure(task, problems[0] ?? '');
  }

  /** Returns the nodes on which a group is most likely to run, and waits for one if there is none. */
  async #candidates({ group, task }: Wanted): Promise<Node[]> {
    const { clock, store } = this.#context;
    for (let waitedMs = 0; waitedMs <= nodeWaitMs; waitedMs += nodeRetryMs) {
      const ofJob = nodeIdsOf(this.#allocs());
      const ofGroup = nodeIdsOf(this.#allocs().filter(({ TaskGroup: name }) => name === group.Name));
      const sources = Object.values(group.Volumes ?? {}).map(({ Source }) => Source);
      const rank = ({ ID, HostVolumes }: Node): number =>
        4 * Number(ofGroup.has(ID)) +
        2 * Number(sources.some((name) => HostVolumes?.[name])) +
        Number(ofJob.has(ID));
      const ranked = this.#suitable(group, store.snapshot().nodes()).map((node) => ({
        node,
        rank: rank(node),
      }));
      const best = ranked.sort((a, b) => b.rank - a.rank).slice(0, maxPullCandidates);
      if (best.length > 0) return best.map(({ node }) => node);
      await clock.sleep(nodeRetryMs, this.#signal);
    }
    const node = [...store.snapshot().nodes()].find((each) => jobTargetsNode(this.#job, each));
    const reason = (node && nodeRefusal(this.#job, group)(node)) ?? 'none is ready';
    throw failure(task, `because no node can run ${groupLabel(this.#job, group.Name)}: ${reason}`);
  }

  #suitable(group: TaskGroup, nodes: Iterable<Node>): Node[] {
    return [...nodes].filter(mayRunGroup(this.#job, group));
  }

  #pull(node: Node, { group, task }: Wanted, pinned: string): Promise<Pulled> {
    const Always = pinned === '' && this.#isAlways(group);
    const args = make(ClientAllocations_PullImage.request, {
      NodeID: node.ID,
      JobNamespace: this.#job.Namespace,
      JobID: this.#job.ID,
      Driver: task.Driver,
      Config: imageConfigOf(task),
      Pinned: pinned,
      Always,
      Region: this.#context.options.region,
    });
    return shared(this.#pulls, [node.ID, pinned, Always, keyOf(task)], () =>
      this.#slots.run(this.#signal, () => this.#call(node.ID, args)),
    );
  }

  /** Retries while the node is unreachable, as it is for a moment after a new leader was elected. */
  async #call(nodeId: string, args: object): Promise<Pulled> {
    const method = ClientAllocations_PullImage;
    const call = { nodeId, from: method, to: method, args, rpc: { signal: this.#signal } };
    for (let waitedMs = 0; ; waitedMs += nodeRetryMs) {
      try {
        return (await callNode(this.#context, call)) as Pulled;
      } catch (error) {
        if (waitedMs >= nodeWaitMs)
          return { References: null, Volumes: null, Error: AppError.from(error).message };
        await this.#context.clock.sleep(nodeRetryMs, this.#signal);
      }
    }
  }

  #isAlways({ Name }: TaskGroup): boolean {
    return groupRelease(this.#job, Name)?.Pull === 'always';
  }

  /** Returns the job's allocations that have not ended. */
  #allocs(): Allocation[] {
    const allocs = this.#context.store
      .snapshot()
      .activeAllocsIncludingPurged(this.#job.Namespace, this.#job.ID);
    return allocs.filter((alloc) => !isTerminal(alloc));
  }
}

const nodeIdsOf = (allocs: readonly Allocation[]): Set<string> => new Set(allocs.map(({ NodeID }) => NodeID));

const keyOf = (task: Task): unknown => [task.Driver, imageConfigOf(task)];

function shared<T>(started: Map<string, Promise<T>>, key: unknown, start: () => Promise<T>): Promise<T> {
  const text = JSON.stringify(key);
  const promise = started.get(text) ?? start();
  started.set(text, promise);
  return promise;
}

/** How much of an image's command its pin records: the number of words, and of characters in each. */
const keptCommand = { words: 4, length: 100 };

function commandOf(words: readonly string[]): Pick<PinnedImage, 'Command'> {
  const Command = words
    .slice(0, keptCommand.words)
    .map((word) => word.slice(0, keptCommand.length).toWellFormed());
  return Command.length > 0 ? { Command } : {};
}

function volumesOf(task: Task, declared: readonly string[]): Pick<PinnedImage, 'Volumes'> {
  const paths = new Set(declared.map((path) => posix.resolve('/', path.slice(0, 1_024))));
  paths.delete('/');
  if (paths.size > maxImageVolumes)
    throw failure(task, `because it has more than ${maxImageVolumes} volumes`);
  return paths.size > 0 ? { Volumes: [...paths].sort() } : {};
}

function failure({ Config }: Task, detail: string): AppError {
  const image = String(Config?.['image']);
  const text = `Failed to pull image ${JSON.stringify(parsePushedReference(image)?.name ?? image)} ${detail}`;
  return new AppError('unavailable', text.slice(0, 1_024).replace(/\p{Cc}+/gu, ' '));
}
