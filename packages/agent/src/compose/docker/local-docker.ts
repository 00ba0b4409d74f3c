// SPDX-License-Identifier: MPL-2.0
// The containers and volumes that Docker Compose has created for a project on this machine.

import { buffer } from 'node:stream/consumers';
import { float, list, map, opt, ptr, type Static, str, struct } from '@serai/api';
import { AppError, type Clock, readForeignTar } from '#base';
import {
  allocIdLabel,
  ContainerStats,
  containerMemoryOf,
  EngineClient,
  localEndpoint,
  parseDockerEndpoint,
} from '#drivers';
import type { ProcessSettings } from '../convert/service-context.ts';
import {
  type ComposeContainer,
  composeContainerOf,
  composeProjectLabel,
  ListedContainer,
  type NetworkNeighbors,
  networkNeighborsOf,
} from './docker-containers.ts';
import { stackLabel, swarmContainers } from './local-swarm.ts';

/** What a container was started with, and the defaults of its image. */
export interface ContainerSettings {
  /** As `NAME=value` entries. */
  readonly environment: { readonly all: readonly string[]; readonly fromImage: readonly string[] };
  readonly process: ProcessSettings;
  readonly imageProcess: ProcessSettings;
}

const RestartPolicy = struct('RestartPolicy', { Name: str, MaximumRetryCount: opt(float) });
type RestartPolicy = Static<typeof RestartPolicy>;

/** The fields of an inspected container or image that are used here. */
const Inspected = struct('Inspected', {
  Id: str,
  State: opt(struct('State', { ExitCode: opt(float) })),
  HostConfig: opt(struct('HostConfig', { RestartPolicy: opt(RestartPolicy) })),
  Config: opt(
    ptr(
      struct('Config', {
        Env: opt(list(str)),
        Entrypoint: opt(list(str)),
        Cmd: opt(list(str)),
        User: opt(str),
      }),
    ),
  ),
});
type Inspected = Static<typeof Inspected>;
const VolumeList = struct('VolumeList', {
  Volumes: list(struct('Volumes', { Name: str, Labels: map(str) })),
});
const Change = struct('Change', { Path: str, Kind: float });

/** Timeout in milliseconds for Docker to list a container's changed files. After it, `-migrate` refuses a running one. */
const listChangesTimeoutMs = 300_000;

/** A Compose project as the Docker daemon of this machine has it. */
export class LocalComposeProject {
  readonly containers: readonly ComposeContainer[];
  /** The named volumes that Compose has created for the project. */
  readonly ownVolumes: readonly string[];
  /** The names of all volumes of the daemon. */
  readonly allVolumes: ReadonlySet<string>;
  /** Whether a Swarm stack of the project's name has created volumes. */
  readonly hasSwarmVolumes: boolean;
  readonly #engine: EngineClient;
  readonly #formerPolicies = new Map<ComposeContainer, RestartPolicy>();

  private constructor(
    engine: EngineClient,
    found: Pick<LocalComposeProject, 'containers' | 'ownVolumes' | 'allVolumes' | 'hasSwarmVolumes'>,
  ) {
    this.#engine = engine;
    this.containers = found.containers;
    this.ownVolumes = found.ownVolumes;
    this.allVolumes = found.allVolumes;
    this.hasSwarmVolumes = found.hasSwarmVolumes;
  }

  /** Reads a project from the daemon at DOCKER_HOST or the default socket. Returns undefined if this user has none. */
  static async find(
    project: string,
    { env, clock }: { readonly env: Readonly<Record<string, string | undefined>>; readonly clock: Clock },
  ): Promise<LocalComposeProject | undefined> {
    const tls = { cert: '', key: '', ca: '' };
    const endpoint = parseDockerEndpoint(localEndpoint(env['DOCKER_HOST']), tls);
    const engine = new EngineClient({ endpoint, tls }, { clock });
    try {
      await engine.info();
    } catch (error) {
      if (AppError.from(error).code === 'timeout') throw error;
      return undefined;
    }
    const filters = JSON.stringify({
      label: [`${composeProjectLabel}=${project}`, 'com.docker.compose.oneoff=False'],
    });
    const listed = await engine.list(ListedContainer, '/containers/json', {
      what: 'listing the containers of the Compose project',
      query: { all: true, filters },
    });
    const { Volumes } = await engine.read(VolumeList, 'GET', '/volumes', { what: 'listing volumes' });
    return new LocalComposeProject(engine, {
      containers: listed.map(composeContainerOf),
      ownVolumes: (Volumes ?? [])
        .filter(({ Labels }) => Labels?.[composeProjectLabel] === project)
        .map(({ Name }) => Name),
      allVolumes: new Set(Volumes?.map(({ Name }) => Name)),
      hasSwarmVolumes: (Volumes ?? []).some(({ Labels }) => Labels?.[stackLabel] === project),
    });
  }

  /** Returns the short IDs of running containers outside the project that mount its named volumes. */
  async otherUsersOfVolumes(): Promise<string[]> {
    if (this.ownVolumes.length === 0) return [];
    const listed = await this.#engine.list(ListedContainer, '/containers/json', {
      what: 'listing the users of volumes',
      query: { filters: JSON.stringify({ volume: this.ownVolumes }) },
    });
    return listed
      .filter(({ Id }) => !this.containers.some(({ id }) => id === Id))
      .map(({ Id }) => Id.slice(0, 12));
  }

  /** Returns the running containers outside the project that share a network with its services. */
  async networkNeighbors(): Promise<NetworkNeighbors[]> {
    const what = 'listing the containers on the networks of the Compose project';
    return networkNeighborsOf(
      this.containers,
      await this.#engine.list(ListedContainer, '/containers/json', { what }),
    );
  }

  /** Returns the running containers of all other Compose projects. */
  async otherProjects(): Promise<ComposeContainer[]> {
    const listed = await this.#engine.list(ListedContainer, '/containers/json', {
      what: 'listing the containers of other Compose projects',
      query: { filters: JSON.stringify({ label: [composeProjectLabel] }) },
    });
    return listed.filter(({ Id }) => !this.containers.some(({ id }) => id === Id)).map(composeContainerOf);
  }

  /** Returns the containers that Swarm stacks run or are about to run. Their `project` is the name of the stack. */
  async swarmStacks(): Promise<ComposeContainer[]> {
    return await swarmContainers(this.#engine);
  }

  /** Returns the running containers of jobs, or with `all` also the stopped ones. Their `project` is the allocation's ID, and their `service` the task's name. */
  async jobContainers({ all = false } = {}): Promise<ComposeContainer[]> {
    const listed = await this.#engine.list(ListedContainer, '/containers/json', {
      what: 'listing the containers of jobs',
      query: { all, filters: JSON.stringify({ label: [allocIdLabel] }) },
    });
    return listed.map((container) => {
      // A kept container has the label of its first allocation, and the name of the current one.
      const name = container.Names?.[0]?.slice(1) ?? '';
      const project = /-([\da-f-]{36})$/.exec(name)?.[1] ?? container.Labels?.[allocIdLabel] ?? '';
      const service = name.replace(`-${project}`, '');
      return { ...composeContainerOf(container), project, service };
    });
  }

  /** Returns an image's ID, or undefined if the daemon can't inspect it. */
  async imageId(image: string): Promise<string | undefined> {
    const inspected = await this.#engine
      .read(Inspected, 'GET', `/images/${encodeURIComponent(image)}/json`, {
        what: `inspecting the image ${image}`,
      })
      .catch(() => undefined);
    return inspected?.Id;
  }

  /** Returns what a container was started with. */
  async settingsOf({ id, imageId, service }: ComposeContainer): Promise<ContainerSettings> {
    const inspect = (path: string): Promise<Inspected> =>
      this.#engine.read(Inspected, 'GET', `${path}/json`, { what: `inspecting the container of ${service}` });
    const container = await inspect(`/containers/${id}`);
    // If the image was removed, any setting may have come from it.
    const image = await inspect(`/images/${imageId}`).catch(() => container);
    const processOf = ({ Config }: Inspected): ProcessSettings => ({
      entrypoint: Config?.Entrypoint ?? [],
      command: Config?.Cmd ?? [],
      user: Config?.User ?? '',
    });
    return {
      environment: { all: container.Config?.Env ?? [], fromImage: image.Config?.Env ?? [] },
      process: processOf(container),
      imageProcess: processOf(image),
    };
  }

  /** Returns the paths at which a container has a regular file with another text than in `expected`. */
  async changedFiles(
    { id, service }: ComposeContainer,
    expected: ReadonlyMap<string, string>,
  ): Promise<string[]> {
    const changed: string[] = [];
    for (const [path, text] of expected) {
      const call = { what: `reading ${path} in the container of ${service}`, query: { path } };
      const archive = await this.#engine
        .open('GET', `/containers/${id}/archive`, call)
        .catch((error: unknown) => {
          if (AppError.from(error).code !== 'not-found') throw error;
        });
      if (!archive) continue;
      const wanted = Buffer.from(text);
      for await (const { kind, sizeBytes, content } of readForeignTar(archive)) {
        if (kind === 'file' && (sizeBytes !== wanted.length || !wanted.equals(await buffer(content))))
          changed.push(path);
        break;
      }
      archive.destroy();
    }
    return changed;
  }

  /** Returns the bytes of memory that a running container uses besides its file cache, or undefined if the daemon can't tell. */
  async memoryOf({ id, service }: ComposeContainer): Promise<number | undefined> {
    const stats = await this.#engine
      .read(ContainerStats, 'GET', `/containers/${id}/stats`, {
        what: `reading the memory usage of ${service}`,
        query: { stream: false, 'one-shot': true },
      })
      .catch(() => undefined);
    return containerMemoryOf(stats?.memory_stats)?.RSS;
  }

  /** Returns the paths added to or changed in a container's writable layer. */
  async writtenPaths({ id, service }: ComposeContainer): Promise<string[]> {
    const deleted = 2;
    const changes = await this.#engine.list(Change, `/containers/${id}/changes`, {
      what: `listing the changed files of ${service}`,
      responseTimeoutMs: listChangesTimeoutMs,
    });
    return changes.filter(({ Kind }) => Kind !== deleted).map(({ Path }) => Path);
  }

  /**
   * Changes the restart policy of the project's stopped containers that Docker would start at its next start, on the data
   * that the job uses. Returns each one's service and new policy.
   */
  async keepStopped(): Promise<{ readonly service: string; readonly policy: string }[]> {
    const changed = [];
    for (const container of this.containers) {
      const { id, service } = container;
      const { HostConfig, State } = await this.#engine.read(Inspected, 'GET', `/containers/${id}/json`, {
        what: `reading the restart policy of the container of ${service}`,
      });
      const before = HostConfig?.RestartPolicy;
      // To Docker, a container that the stop signal ended has failed.
      const hasFailed = before?.Name === 'on-failure' && State?.ExitCode !== 0;
      if (!before || !(before.Name === 'always' || hasFailed)) continue;
      const policy = hasFailed ? 'no' : 'unless-stopped';
      await this.#setRestartPolicy(container, { Name: policy });
      this.#formerPolicies.set(container, before);
      changed.push({ service, policy });
    }
    return changed;
  }

  /** Undoes `keepStopped`. */
  async restoreRestartPolicies(): Promise<void> {
    for (const [container, policy] of this.#formerPolicies) await this.#setRestartPolicy(container, policy);
  }

  async #setRestartPolicy({ id, service }: ComposeContainer, policy: RestartPolicy): Promise<void> {
    await this.#engine.call('POST', `/containers/${id}/update`, {
      what: `changing the restart policy of the container of ${service}`,
      body: { RestartPolicy: policy },
    });
  }

  /** Stops or starts containers, as `docker compose stop` and `start` do. One that can't start does not keep the others down. */
  async change(action: 'stop' | 'start', containers: readonly ComposeContainer[]): Promise<void> {
    const failures: string[] = [];
    // The order of the list is newest first, and Compose creates a service after those that it depends on.
    for (const { id, service } of action === 'stop' ? containers : containers.toReversed()) {
      const what = `${action === 'stop' ? 'stopping' : 'starting'} the container of ${service}`;
      await this.#engine
        .call('POST', `/containers/${id}/${action}`, { what, responseTimeoutMs: 0 })
        .catch((error: unknown) => {
          if (action === 'stop') throw error;
          failures.push(AppError.from(error).message);
        });
    }
    if (failures.length > 0)
      throw new AppError(
        'unavailable',
        `${failures.join('\n')}\nAll other containers of Docker Compose were started.`,
      );
  }
}
