// SPDX-License-Identifier: MPL-2.0
// Group network namespaces for the docker driver. Each is kept alive by an idle pause container, which outlives the agent.
// The group's containers join it by name, and other tasks by path.

import { existsSync, readlinkSync, statSync } from 'node:fs';
import { AppError, type Clock, type Logger } from '#base';
import type { NetworkNamespace, NetworkNamespaceManager, TaskStart } from '../../contract.ts';
import { pauseContainerName } from '../config/permissions.ts';
import type { DockerPluginConfig } from '../config/plugin-config.ts';
import type { Containers } from '../container/containers.ts';
import type { KeptContainers, KeptSlot } from '../container/kept-containers.ts';
import { allocIdLabel, nodeIdLabel } from '../container/labels.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import { hasErrorCode } from '../engine/engine-error.ts';
import { findRegistryLogin } from '../image/credentials.ts';
import { loadImage } from '../image/image-archive.ts';
import { ImagePuller } from '../image/image-puller.ts';
import { parseImage } from '../image/image-reference.ts';
import type { ImageStore } from '../image/image-store.ts';
import { pauseImage, pauseNetworkPath, pausePath } from './pause-image.ts';

/** Shown by `docker images`. The agent never looks its image up by this tag, which others can move. */
const ownTag = { repo: 'serai/pause', tag: '3' };
/** Number of polls, and milliseconds between them, for the pause container to enter the namespace. */
const adoptLooks = 2_500;
const adoptPauseMs = 2;
/** The pause container needs no privileges. */
const nobody = '65534:65534';

type AdoptRequest = Parameters<NetworkNamespaceManager['adopt']>[0];

const slotOf = ({ firstAllocId }: AdoptRequest): KeptSlot | undefined =>
  firstAllocId ? { firstAllocId, key: pauseContainerName(firstAllocId) } : undefined;

/**
 * The services with which the docker driver manages pause containers, the idle containers that hold task groups'
 * network namespaces.
 */
export interface PauseContainerDependencies {
  readonly engine: EngineClient;
  readonly containers: Containers;
  readonly kept: KeptContainers | undefined;
  readonly images: ImageStore;
  readonly clock: Clock;
  readonly log: Logger;
  readonly nodeId: () => Promise<string>;
}

/** Manages the pause containers that hold the network namespaces of groups with Docker tasks. */
export class PauseContainers implements NetworkNamespaceManager {
  readonly #plugin: DockerPluginConfig;
  readonly #deps: PauseContainerDependencies;
  readonly #puller: ImagePuller;
  #mayAdopt = true;
  #hasAdopted = false;
  /** ID of the image that this agent has loaded. */
  #ownImage: string | undefined;
  /** Shared by the groups that start at the same time. */
  #loading: Promise<string> | undefined;

  constructor(plugin: DockerPluginConfig, deps: PauseContainerDependencies) {
    this.#plugin = plugin;
    this.#deps = deps;
    this.#puller = new ImagePuller(deps);
  }

  get mayAdopt(): boolean {
    return this.#mayAdopt && this.#plugin.infra_image === '' && this.#plugin.driver === 'docker';
  }

  /** Starts a pause container that enters the namespace itself. Docker can only join the network of another container. */
  async adopt(request: AdoptRequest): Promise<NetworkNamespace | null> {
    const { allocId, hostname, path } = request;
    const { engine, kept, log } = this.#deps;
    const slot = slotOf(request);
    // In a namespace of Docker's, an instance would lose its containers.
    const mustAdopt = slot && kept && (this.#hasAdopted || (await kept.has(slot)));
    try {
      if ((await engine.info()).isPodman)
        throw new AppError('unsupported', 'Podman creates its own network namespaces');
      await this.#enter(request);
      this.#hasAdopted = true;
      return { path, holder: pauseContainerName(allocId), hostname };
    } catch (error) {
      const failure = AppError.from(error);
      if (mustAdopt || (failure.code === 'unavailable' && failure.context?.['status'] === undefined))
        throw error;
      // A full disk or a busy machine does not show that adoption is unsupported.
      if (!this.#hasAdopted && !hasErrorCode(failure, 'unavailable', 'timeout')) this.#mayAdopt = false;
      log.info('Docker creates the network namespace of a group itself', {
        alloc_id: allocId,
        reason: failure.message,
      });
      await this.destroy(allocId, null);
      return null;
    }
  }

  /** Starts a pause container in a namespace. Kept containers name theirs by ID, so that one is kept too. */
  async #enter(request: AdoptRequest): Promise<void> {
    const { allocId, hostname, path } = request;
    const { containers, kept } = this.#deps;
    const create = async (Source: string, labels = {}): Promise<string> =>
      await this.#create(await this.#makeImage(), {
        allocId,
        hostname,
        labels,
        user: '0:0',
        host: {
          // This spares Docker from creating a namespace, which is the slowest step. The process leaves the host's immediately.
          NetworkMode: 'host',
          CapAdd: ['SYS_ADMIN'],
          Mounts: [{ Type: 'bind', Source, Target: pauseNetworkPath, ReadOnly: true }],
        },
      });
    const slot = slotOf(request);
    const id =
      slot && kept
        ? await kept.provide(slot, {
            name: pauseContainerName(allocId),
            definition: hostname,
            targets: [path],
            create: (labels) => create(kept.linkPath(slot, 0), labels),
          })
        : await create(path);
    await this.#start(id, allocId);
    await this.#untilIn(path, (await containers.inspect(id)).State.Pid);
  }

  async create({ allocId, hostname }: { allocId: string; hostname: string }): Promise<NetworkNamespace> {
    const isOwn = this.#plugin.infra_image === '';
    const id = await this.#create(isOwn ? await this.#makeImage() : await this.#fetchImage(), {
      allocId,
      hostname,
      user: isOwn ? nobody : undefined,
      host: { NetworkMode: 'none' },
    });
    await this.#start(id, allocId);
    const { NetworkSettings, State } = await this.#deps.containers.inspect(id);
    // Only rootless Podman's own mount namespace has the file that it names.
    const path =
      (this.#plugin.driver === 'docker' && NetworkSettings?.SandboxKey) || `/proc/${State.Pid}/ns/net`;
    return { path, holder: pauseContainerName(allocId), hostname };
  }

  /** Restarts a task's pause container if it has stopped, such as with the daemon. Returns whether it did. */
  async revive({ allocId, firstAllocId, network }: TaskStart): Promise<boolean> {
    if (!network?.holder || this.#plugin.driver !== 'docker' || !existsSync(network.path)) return false;
    const isThere = await this.#deps.containers.inspect(network.holder).then(
      ({ State }) => State.Running,
      () => false,
    );
    return !isThere && (await this.adopt({ ...network, allocId, firstAllocId })) !== null;
  }

  /** Restarts a task's pause container if it is a kept one, which gives it a new shim. The network namespace stays. */
  async renew({ allocId, firstAllocId, network }: TaskStart): Promise<void> {
    const { containers, kept } = this.#deps;
    const found = network?.holder
      ? await containers.inspect(network.holder).catch(() => undefined)
      : undefined;
    if (network && found && kept?.owns(found.Config.Labels))
      await this.#enter({ ...network, allocId, firstAllocId });
  }

  /** Creates a pause container, and returns its ID. */
  async #create(
    image: string,
    of: {
      readonly allocId: string;
      readonly hostname: string;
      /** The user for the built-in image. Undefined for the operator's `infra_image`. */
      readonly user: string | undefined;
      readonly host: Readonly<Record<string, unknown>>;
      readonly labels?: Readonly<Record<string, string>>;
    },
  ): Promise<string> {
    const { containers, nodeId } = this.#deps;
    return await containers.createAs(pauseContainerName(of.allocId), {
      Image: image,
      ...(of.user === undefined ? {} : { Entrypoint: [pausePath], User: of.user }),
      Hostname: of.hostname,
      Labels: { [allocIdLabel]: of.allocId, [nodeIdLabel]: await nodeId(), ...of.labels },
      HostConfig: {
        CapDrop: ['ALL'],
        SecurityOpt: ['no-new-privileges'],
        ReadonlyRootfs: true,
        LogConfig: { Type: 'none' },
        ...of.host,
      },
    });
  }

  async #start(id: string, allocId: string): Promise<void> {
    try {
      const what = 'starting the container that holds the network of the group';
      await this.#deps.engine.call('POST', `/containers/${id}/start`, { what });
    } catch (error) {
      await this.destroy(allocId, null);
      throw error;
    }
  }

  /** Waits until a process is in the namespace. @throws if it has exited, or is in a PID namespace that the agent can't see */
  async #untilIn(path: string, pid: number): Promise<void> {
    const wanted = `net:[${statSync(path).ino}]`;
    for (let looks = 0; readlinkSync(`/proc/${pid}/ns/net`) !== wanted; looks++) {
      if (looks === adoptLooks)
        throw new AppError('timeout', 'the pause container did not enter the network namespace');
      await this.#deps.clock.sleep(adoptPauseMs);
    }
  }

  async destroy(allocId: string, namespace: NetworkNamespace | null): Promise<void> {
    const { containers, kept } = this.#deps;
    const name = namespace?.holder ?? pauseContainerName(allocId);
    await (kept ? kept.release(name) : containers.remove(name));
  }

  /** Returns the ID that the daemon computed from the image's content, which is the same for each load. */
  async #makeImage(): Promise<string> {
    const known = this.#ownImage;
    if (known !== undefined && (await this.#deps.images.find(known))) return known;
    this.#loading ??= this.#loadImage().finally(() => {
      this.#loading = undefined;
    });
    return await this.#loading;
  }

  async #loadImage(): Promise<string> {
    const { engine } = this.#deps;
    const what = 'loading the image for the networks of groups';
    const id = await loadImage(engine, [await pauseImage((await engine.info()).arch)], { what });
    await engine.call('POST', `/images/${id}/tag`, { what, query: ownTag });
    this.#ownImage = id;
    return id;
  }

  /** Pulls `infra_image` unless it is present, so that it can be preloaded on an offline node. */
  async #fetchImage(): Promise<string> {
    const { images, log } = this.#deps;
    const { infra_image, infra_image_pull_timeout: timeoutMs, auth: sources } = this.#plugin;
    const image = parseImage(infra_image);
    const here = await images.find(image.name);
    if (here) return here.Id;
    const nobodys = { username: '', password: '', email: '', server_address: '' };
    await this.#puller.pull({
      image,
      login: await findRegistryLogin(image, { auth: nobodys, auth_soft_fail: true }, { sources, log }),
      timeoutMs,
      stallTimeoutMs: this.#plugin.pull_activity_timeout,
      signal: new AbortController().signal,
      report: () => {},
    });
    return image.name;
  }
}
