// SPDX-License-Identifier: MPL-2.0
// The containers and volumes that Docker Compose has created for a project on this machine.

import { AppError, type Clock } from '#base';
import { allocIdLabel, containerMemoryOf, EngineClient, localEndpoint, parseDockerEndpoint } from '#drivers';
import type { AnonymousVolume, ProcessSettings } from './service-context.ts';

/** The fields of Docker's container list that are used here. */
interface ListedContainer {
  readonly Id: string;
  readonly ImageID?: string;
  readonly Names?: readonly string[] | null;
  readonly State: string;
  readonly Labels: Readonly<Record<string, string>> | null;
  readonly Ports?: readonly { readonly IP?: string; readonly PublicPort?: number }[] | null;
  readonly Mounts:
    | readonly {
        readonly Type: string;
        readonly Name?: string;
        readonly Source?: string;
        readonly Destination: string;
        readonly RW?: boolean;
      }[]
    | null;
}

/** A container that Docker Compose has created for a service. */
export interface ComposeContainer {
  readonly id: string;
  readonly imageId: string;
  readonly project: string;
  readonly service: string;
  readonly isRunning: boolean;
  readonly anonymousVolumes: readonly AnonymousVolume[];
  /** The named volumes and host paths that it can write to. */
  readonly writableMounts: readonly { readonly source: string; readonly target: string }[];
  /** The host addresses and ports that it is published on. */
  readonly publishedPorts: readonly { readonly address: string; readonly port: number }[];
}

/** What a container was started with, and the defaults of its image. */
export interface ContainerSettings {
  /** As `NAME=value` entries. */
  readonly environment: { readonly all: readonly string[]; readonly fromImage: readonly string[] };
  readonly process: ProcessSettings;
  readonly imageProcess: ProcessSettings;
}

interface RestartPolicy {
  readonly Name: string;
  readonly MaximumRetryCount?: number;
}

/** The fields of an inspected container or image that are used here. */
interface Inspected {
  readonly Id: string;
  readonly State?: { readonly ExitCode?: number };
  readonly HostConfig?: { readonly RestartPolicy?: RestartPolicy };
  readonly Config?: {
    readonly Env?: readonly string[] | null;
    readonly Entrypoint?: readonly string[] | null;
    readonly Cmd?: readonly string[] | null;
    readonly User?: string;
    readonly Volumes?: object | null;
    readonly ExposedPorts?: object | null;
  } | null;
}

/** The fields of Docker's list of Swarm services that are used here. */
interface ListedService {
  readonly ID: string;
  readonly Spec: {
    readonly Name: string;
    readonly Labels?: Readonly<Record<string, string>>;
    readonly Mode?: { readonly Replicated?: { readonly Replicas?: number } };
    readonly TaskTemplate?: {
      readonly ContainerSpec?: {
        readonly Mounts?: readonly {
          readonly Type: string;
          readonly Source?: string;
          readonly Target: string;
          readonly ReadOnly?: boolean;
        }[];
      };
    };
  };
}

/** Timeout in milliseconds for Docker to list a container's changed files. After it, `-migrate` refuses a running one. */
const listChangesTimeoutMs = 300_000;

const projectLabel = 'com.docker.compose.project';
const stackLabel = 'com.docker.stack.namespace';

/** A Compose project as the Docker daemon of this machine has it. */
export class LocalComposeProject {
  readonly containers: readonly ComposeContainer[];
  /** The named volumes that Compose has created for the project. */
  readonly ownVolumes: readonly string[];
  /** The names of all volumes of the daemon. */
  readonly allVolumes: ReadonlySet<string>;
  readonly #engine: EngineClient;
  readonly #formerPolicies = new Map<ComposeContainer, RestartPolicy>();

  private constructor(
    engine: EngineClient,
    found: Pick<LocalComposeProject, 'containers' | 'ownVolumes' | 'allVolumes'>,
  ) {
    this.#engine = engine;
    this.containers = found.containers;
    this.ownVolumes = found.ownVolumes;
    this.allVolumes = found.allVolumes;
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
      label: [`${projectLabel}=${project}`, 'com.docker.compose.oneoff=False'],
    });
    const listed = await engine.call<readonly ListedContainer[]>('GET', '/containers/json', {
      what: 'listing the containers of the Compose project',
      query: { all: true, filters },
    });
    const { Volumes } = await engine.call<{
      readonly Volumes: readonly (Pick<ListedContainer, 'Labels'> & { readonly Name: string })[] | null;
    }>('GET', '/volumes', { what: 'listing volumes' });
    return new LocalComposeProject(engine, {
      containers: listed.map(containerOf),
      ownVolumes: (Volumes ?? [])
        .filter(({ Labels }) => Labels?.[projectLabel] === project)
        .map(({ Name }) => Name),
      allVolumes: new Set(Volumes?.map(({ Name }) => Name)),
    });
  }

  /** Returns the short IDs of running containers outside the project that mount its named volumes. */
  async otherUsersOfVolumes(): Promise<string[]> {
    if (this.ownVolumes.length === 0) return [];
    const listed = await this.#engine.call<readonly ListedContainer[]>('GET', '/containers/json', {
      what: 'listing the users of volumes',
      query: { filters: JSON.stringify({ volume: this.ownVolumes }) },
    });
    return listed
      .filter(({ Id }) => !this.containers.some(({ id }) => id === Id))
      .map(({ Id }) => Id.slice(0, 12));
  }

  /** Returns the running containers of all other Compose projects. */
  async otherProjects(): Promise<ComposeContainer[]> {
    const listed = await this.#engine.call<readonly ListedContainer[]>('GET', '/containers/json', {
      what: 'listing the containers of other Compose projects',
      query: { filters: JSON.stringify({ label: [projectLabel] }) },
    });
    return listed.filter(({ Id }) => !this.containers.some(({ id }) => id === Id)).map(containerOf);
  }

  /** Returns the containers that Swarm stacks run or are about to run. Their `project` is the name of the stack. */
  async swarmStacks(): Promise<ComposeContainer[]> {
    const listed = await this.#engine.call<readonly ListedContainer[]>('GET', '/containers/json', {
      what: 'listing the containers of Swarm stacks',
      query: { all: true, filters: JSON.stringify({ label: [stackLabel] }) },
    });
    // A service has no running container between two tasks. Only a manager can list services.
    const services = await this.#engine
      .call<readonly ListedService[]>('GET', '/services', {
        what: 'listing the services of Swarm stacks',
        query: { filters: JSON.stringify({ label: [stackLabel] }) },
      })
      .catch(() => []);
    return [
      ...listed.filter(({ State }) => State !== 'exited' && State !== 'dead'),
      ...services.filter(({ Spec }) => Spec.Mode?.Replicated?.Replicas !== 0).map(nextContainerOf),
    ].map((container) => {
      const project = container.Labels?.[stackLabel] ?? '';
      const service = container.Labels?.['com.docker.swarm.service.name']?.slice(project.length + 1) ?? '';
      return { ...containerOf(container), project, service };
    });
  }

  /** Returns the running containers of jobs. Their `project` is the allocation's ID, and their `service` the task's name. */
  async jobContainers(): Promise<ComposeContainer[]> {
    const listed = await this.#engine.call<readonly ListedContainer[]>('GET', '/containers/json', {
      what: 'listing the containers of jobs',
      query: { filters: JSON.stringify({ label: [allocIdLabel] }) },
    });
    return listed.map((container) => {
      const project = container.Labels?.[allocIdLabel] ?? '';
      const service = container.Names?.[0]?.slice(1).replace(`-${project}`, '') ?? '';
      return { ...containerOf(container), project, service };
    });
  }

  /** Returns an image's ID, VOLUME paths and exposed TCP ports, or undefined if the daemon can't inspect it. */
  async image(
    image: string,
  ): Promise<{ readonly id: string; readonly volumes: string[]; readonly ports: number[] } | undefined> {
    const inspected = await this.#engine
      .call<Inspected>('GET', `/images/${encodeURIComponent(image)}/json`, {
        what: `inspecting the image ${image}`,
      })
      .catch(() => undefined);
    if (!inspected) return undefined;
    const exposed = Object.keys(inspected.Config?.ExposedPorts ?? {});
    return {
      id: inspected.Id,
      volumes: Object.keys(inspected.Config?.Volumes ?? {}),
      ports: exposed.filter((port) => port.endsWith('/tcp')).map((port) => Number.parseInt(port, 10)),
    };
  }

  /** Returns what a container was started with. */
  async settingsOf({ id, imageId, service }: ComposeContainer): Promise<ContainerSettings> {
    const inspect = (path: string): Promise<Inspected> =>
      this.#engine.call<Inspected>('GET', `${path}/json`, { what: `inspecting the container of ${service}` });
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

  /** Returns the bytes of memory that a running container uses besides its file cache, or 0 if the daemon can't tell. */
  async memoryOf({ id, service }: ComposeContainer): Promise<number> {
    const stats = await this.#engine
      .call<{ readonly memory_stats?: Parameters<typeof containerMemoryOf>[0] }>(
        'GET',
        `/containers/${id}/stats`,
        {
          what: `reading the memory usage of ${service}`,
          query: { stream: false, 'one-shot': true },
        },
      )
      .catch(() => undefined);
    return containerMemoryOf(stats?.memory_stats)?.RSS ?? 0;
  }

  /** Returns the paths added to or changed in a container's writable layer. */
  async writtenPaths({ id, service }: ComposeContainer): Promise<string[]> {
    const deleted = 2;
    const changes = await this.#engine.call<
      readonly { readonly Path: string; readonly Kind: number }[] | null
    >('GET', `/containers/${id}/changes`, {
      what: `listing the changed files of ${service}`,
      responseTimeoutMs: listChangesTimeoutMs,
    });
    return (changes ?? []).filter(({ Kind }) => Kind !== deleted).map(({ Path }) => Path);
  }

  /**
   * Changes the restart policy of the project's stopped containers that Docker would start at its next start, on the data
   * that the job uses. Returns each one's service and new policy.
   */
  async keepStopped(): Promise<{ readonly service: string; readonly policy: string }[]> {
    const changed = [];
    for (const container of this.containers) {
      const { id, service } = container;
      const { HostConfig, State } = await this.#engine.call<Inspected>('GET', `/containers/${id}/json`, {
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

  /** Stops or starts containers, as `docker compose stop` and `start` do. Nothing is removed. */
  async change(action: 'stop' | 'start', containers: readonly ComposeContainer[]): Promise<void> {
    // The order of the list is newest first, and Compose creates a service after those that it depends on.
    for (const { id, service } of action === 'stop' ? containers : containers.toReversed()) {
      const what = `${action === 'stop' ? 'stopping' : 'starting'} the container of ${service}`;
      await this.#engine.call('POST', `/containers/${id}/${action}`, { what, responseTimeoutMs: 0 });
    }
  }
}

/** Describes the container that Swarm would start for a service. */
function nextContainerOf({ ID, Spec }: ListedService): ListedContainer {
  return {
    Id: ID,
    State: 'created',
    Labels: { ...Spec.Labels, 'com.docker.swarm.service.name': Spec.Name },
    Mounts: (Spec.TaskTemplate?.ContainerSpec?.Mounts ?? []).map(
      ({ Type, Source = '', Target, ReadOnly }) => ({
        Type,
        Source,
        Destination: Target,
        RW: !ReadOnly,
      }),
    ),
  };
}

function containerOf({ Id, ImageID = '', State, Labels, Mounts, Ports }: ListedContainer): ComposeContainer {
  const service = Labels?.['com.docker.compose.service'] ?? '';
  const anonymousVolumes = (Mounts ?? []).flatMap(({ Type, Name = '', Destination }) =>
    Type === 'volume' && /^[0-9a-f]{64}$/.test(Name) ? [{ service, name: Name, target: Destination }] : [],
  );
  const writableMounts = (Mounts ?? [])
    .filter(({ Type, RW }) => RW && (Type === 'volume' || Type === 'bind'))
    .map(({ Name, Source = '', Destination }) => ({ source: Name || Source, target: Destination }))
    .filter(({ source }) => !anonymousVolumes.some(({ name }) => name === source));
  return {
    id: Id,
    imageId: ImageID,
    project: Labels?.[projectLabel] ?? '',
    service,
    isRunning: ['running', 'restarting', 'paused'].includes(State),
    anonymousVolumes,
    writableMounts,
    publishedPorts: (Ports ?? []).flatMap(({ IP = '', PublicPort }) =>
      PublicPort ? [{ address: IP, port: PublicPort }] : [],
    ),
  };
}
