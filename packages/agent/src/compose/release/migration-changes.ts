// SPDX-License-Identifier: MPL-2.0
// Compares the containers of Docker Compose with the job that `compose up` submits. Pure.

import { posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Task, TaskGroup } from '@serai/api';
import { isSystemPath, mountSources, mountsOf } from '#model';
import type { ProcessSettings } from '../convert/service-context.ts';
import type { ComposeContainer, NetworkNeighbors } from '../docker/docker-containers.ts';
import type { ContainerSettings } from '../docker/local-docker.ts';

/**
 * Describes the running services and the data of a Compose project's containers that its job would not take over.
 * `canonical` maps all names of a path to the same one.
 */
export function leftBehindByMigration(
  containers: readonly Pick<ComposeContainer, 'service' | 'isRunning' | 'writableMounts'>[],
  tasks: readonly Pick<Task, 'Name' | 'Config'>[],
  canonical: (source: string) => string,
): string[] {
  const found = containers.flatMap(({ service, isRunning, writableMounts }) => {
    const task = tasks.find(({ Name }) => Name === service);
    if (!task) return isRunning ? [`${service} is running, but is not in the job`] : [];
    return writableMounts.flatMap(({ source, target }) => {
      const targets = mountsOf(task)
        .filter((mount) => canonical(mount.source) === canonical(source))
        .map((mount) => posix.resolve('/', mount.target));
      if (targets.includes(posix.resolve('/', target))) return [];
      const instead = targets.length > 0 ? `mounts at ${targets.join(', ')}` : 'does not mount';
      return `${service} has ${source} at ${target}, which the job ${instead}`;
    });
  });
  return [...new Set(found)];
}

/** The variables that Compose adds from the `proxies` in Docker's client configuration. */
const proxyVariable = /^(https?|ftp|no|all)_proxy=/i;

/** The variables that Podman adds to a container, besides `container=podman`. */
const podmanVariables = ['container', 'HOME', 'HOSTNAME', 'PATH', 'TERM'];

/** Returns the names of the variables that a container has with other values than its service has now, or not at all. */
export function changedVariables(
  { all, fromImage }: ContainerSettings['environment'],
  service: ReadonlyMap<string, string>,
): string[] {
  const has = new Set(all);
  const implied = new Set(fromImage);
  const changed = [...service].filter(([name, value]) => !has.has(`${name}=${value}`)).map(([name]) => name);
  const dropped = all
    .filter((entry) => entry.includes('=') && !implied.has(entry) && !proxyVariable.test(entry))
    .map((entry) => entry.slice(0, entry.indexOf('=')))
    .filter((name) => !service.has(name) && !(has.has('container=podman') && podmanVariables.includes(name)));
  // An entry without a value removes the image's variable, which a task can't do.
  const restored = all.filter(
    (name) =>
      !name.includes('=') && !service.has(name) && fromImage.some((entry) => entry.startsWith(`${name}=`)),
  );
  return [...changed, ...dropped, ...restored].sort();
}

/** Returns which of `command` and `user` a container has otherwise than its service has now. */
export function changedProcessSettings(
  { process, imageProcess }: Pick<ContainerSettings, 'process' | 'imageProcess'>,
  service: Partial<ProcessSettings>,
): string[] {
  // An entrypoint also discards the image's command.
  const { entrypoint = imageProcess.entrypoint, command = service.entrypoint ? [] : imageProcess.command } =
    service;
  const isSameCommand = isDeepStrictEqual(
    [...entrypoint, ...command],
    [...process.entrypoint, ...process.command],
  );
  return [
    ...(isSameCommand ? [] : ['command']),
    ...((service.user || imageProcess.user) === process.user ? [] : ['user']),
  ];
}

/** Describes the ports that Compose publishes only on specific addresses, but the job does not restrict. */
export function portsOpenedByMigration(
  containers: readonly Pick<ComposeContainer, 'service' | 'publishedPorts'>[],
  groups: readonly Pick<TaskGroup, 'Networks'>[],
): string[] {
  const unrestricted = groups
    .flatMap(({ Networks }) => Networks ?? [])
    .flatMap(({ ReservedPorts }) => ReservedPorts ?? [])
    .filter(({ HostNetwork }) => !HostNetwork || HostNetwork === 'default');
  const published = containers.flatMap(({ service, publishedPorts }) =>
    publishedPorts.map((each) => ({ ...each, service })),
  );
  return [...new Set(unrestricted.map(({ Value }) => Value))].flatMap((port) => {
    const bindings = published.filter((each) => each.port === port);
    const [first] = bindings;
    if (!first || bindings.some(({ address }) => ['', '0.0.0.0', '::'].includes(address))) return [];
    return [
      `${first.service} publishes port ${port} only on ${first.address}, but the job does not restrict it`,
    ];
  });
}

/** Describes the ports that the job publishes for a running service, although Compose does not publish them at all. */
export function portsAddedByMigration(
  containers: readonly Pick<ComposeContainer, 'service' | 'isRunning' | 'publishedPorts'>[],
  groups: readonly Pick<TaskGroup, 'Networks' | 'Tasks'>[],
): string[] {
  const published = new Set(
    containers.flatMap(({ publishedPorts }) => publishedPorts.map(({ port }) => port)),
  );
  return groups.flatMap(({ Networks, Tasks }) => {
    const ports = (Networks ?? []).flatMap(({ Mode, ReservedPorts }) =>
      Mode !== 'host' ? (ReservedPorts ?? []) : [],
    );
    return (Tasks ?? [])
      .filter(({ Name }) => containers.some(({ service, isRunning }) => isRunning && service === Name))
      .flatMap(({ Name, Config }) =>
        ports
          .filter(({ Label, Value }) => [Config?.['ports']].flat().includes(Label) && !published.has(Value))
          .map(({ Value }) => `${Name}: the job publishes port ${Value}, which its container does not`),
      );
  });
}

/** Describes the services that have more running containers than their job has instances, as after `--scale`. */
export function scaledDownByMigration(
  containers: readonly Pick<ComposeContainer, 'service' | 'isRunning'>[],
  groups: readonly { readonly Count: number; readonly Tasks?: readonly Pick<Task, 'Name'>[] | null }[],
): string[] {
  return groups.flatMap(({ Count, Tasks }) =>
    (Tasks ?? []).flatMap(({ Name }) => {
      const running = containers.filter(({ service, isRunning }) => isRunning && service === Name).length;
      return running > Count
        ? [`${Name}: Compose runs ${running} containers, but the job runs ${Count}: set "deploy.replicas"`]
        : [];
    }),
  );
}

/**
 * Finds a container of another Compose project that has the name of one of a job's tasks and writes to the same volume or
 * path. It is most likely the same stack, started with `docker compose -p`.
 */
export function sameServiceOnSameData(
  containers: readonly Pick<ComposeContainer, 'project' | 'service' | 'writableMounts'>[],
  tasks: readonly Pick<Task, 'Name' | 'Config'>[],
  canonical: (source: string) => string,
): { readonly project: string; readonly service: string; readonly source: string } | undefined {
  for (const { project, service, writableMounts } of containers) {
    const mounted = tasks
      .filter(({ Name }) => Name === service)
      .flatMap(mountSources)
      .filter((source) => !isSystemPath(source))
      .map(canonical);
    const shared = writableMounts.find(({ source }) => mounted.includes(canonical(source)));
    if (shared) return { project, service, source: shared.source };
  }
  return undefined;
}

/** Describes the privileges that containers have under Compose and lose as tasks. */
export function privilegesLostByMigration(tasks: readonly Pick<Task, 'Name' | 'Config'>[]): string[] {
  const listOf = ({ Config }: Pick<Task, 'Config'>, key: string): string[] =>
    [Config?.[key] ?? []].flat().map(String);
  const confined = tasks.filter(({ Config }) => Config?.['privileged'] !== true);
  const withoutRaw = confined.filter((task) =>
    [...listOf(task, 'cap_add'), ...listOf(task, 'cap_drop')].every(
      (cap) => !/^((cap_)?net_raw|all)$/i.test(cap),
    ),
  );
  const withoutSetuid = confined.filter(
    (task) =>
      listOf(task, 'cap_add').length === 0 &&
      !listOf(task, 'security_opt').some((option) => option.startsWith('no-new-privileges')),
  );
  const note = (of: typeof tasks, text: string): string[] =>
    of.length === 0 ? [] : [`${of.map(({ Name }) => Name).join(', ')}: ${text}`];
  return [
    ...note(withoutRaw, 'raw sockets, which ping may use, need "cap_add: [NET_RAW]"'),
    ...note(withoutSetuid, 'setuid programs such as sudo need "security_opt: [no-new-privileges=false]"'),
  ];
}

/** Describes the Compose files that running containers were created from, if there are more of them than the `given` ones. */
export function filesOmittedByMigration(
  containers: readonly Pick<ComposeContainer, 'isRunning' | 'files'>[],
  given: number,
): string[] {
  const files = containers.find((each) => each.isRunning && (each.files?.length ?? 0) > given)?.files;
  if (!files) return [];
  return [
    `Compose was started with more files (${files.join(', ')}). Unless you pass each with -f, the job lacks its settings, such as Traefik's authentication labels`,
  ];
}

/** The number of containers that a note names. */
const maxNamedContainers = 5;

/** Describes the connections with containers outside the project that end, because a job joins no Docker network. */
export function connectionsLostByMigration(neighbors: readonly NetworkNeighbors[]): string[] {
  return neighbors.map(({ network, services, containers }) => {
    const more = containers.length - maxNamedContainers;
    const others = `${containers.slice(0, maxNamedContainers).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
    return network === undefined
      ? `${services.join(', ')}: ${others} joined its container's network, and will have none: move them into this project`
      : `${services.join(', ')}: will no longer reach or be reached by ${others} on the Docker network ${network}: use published ports at this machine's address`;
  });
}
