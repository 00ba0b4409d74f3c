// SPDX-License-Identifier: MPL-2.0
// Describes the entries of Docker's container list in the terms of Compose. Pure.

import { any, bool, float, list, map, opt, ptr, type Static, str, struct } from '@serai/api';
import type { AnonymousVolume } from '../convert/service-context.ts';

/** The label that names the Compose project of a container or volume. */
export const composeProjectLabel = 'com.docker.compose.project';

/** The fields of Docker's container list that are used here. */
export const ListedContainer = struct('ListedContainer', {
  Id: str,
  ImageID: opt(str),
  Names: opt(list(str)),
  State: str,
  Labels: map(str),
  Ports: opt(list(struct('Ports', { IP: opt(str), PublicPort: opt(float) }))),
  HostConfig: opt(struct('HostConfig', { NetworkMode: opt(str) })),
  NetworkSettings: opt(ptr(struct('NetworkSettings', { Networks: opt(map(any)) }))),
  Mounts: list(
    struct('Mounts', { Type: str, Name: opt(str), Source: opt(str), Destination: str, RW: opt(bool) }),
  ),
});
export type ListedContainer = Static<typeof ListedContainer>;

/** A container that Docker Compose has created for a service. */
export interface ComposeContainer {
  readonly id: string;
  readonly imageId: string;
  readonly project: string;
  readonly service: string;
  readonly isRunning: boolean;
  /** The paths of the Compose files that it was created from, if its labels say. */
  readonly files?: readonly string[];
  readonly anonymousVolumes: readonly AnonymousVolume[];
  /** The named volumes and host paths that it can write to. */
  readonly writableMounts: readonly { readonly source: string; readonly target: string }[];
  /** The host addresses and ports that it is published on. */
  readonly publishedPorts: readonly { readonly address: string; readonly port: number }[];
}

/** Describes a listed container by its Compose labels. */
export function composeContainerOf({
  Id,
  ImageID = '',
  State,
  Labels,
  Mounts,
  Ports,
}: ListedContainer): ComposeContainer {
  const service = Labels?.['com.docker.compose.service'] ?? '';
  const files = Labels?.['com.docker.compose.project.config_files']?.split(',');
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
    project: Labels?.[composeProjectLabel] ?? '',
    service,
    isRunning: ['running', 'restarting', 'paused'].includes(State),
    ...(files && { files }),
    anonymousVolumes,
    writableMounts,
    publishedPorts: (Ports ?? []).flatMap(({ IP = '', PublicPort }) =>
      PublicPort ? [{ address: IP, port: PublicPort }] : [],
    ),
  };
}

/** The running containers outside a Compose project that share a network with some of its services. */
export interface NetworkNeighbors {
  /** Undefined for containers that joined a service's own network stack, with `network_mode: container:…`. */
  readonly network: string | undefined;
  readonly services: readonly string[];
  readonly containers: readonly string[];
}

/** Docker's built-in networks, on which containers have no names. */
const builtInNetworks = ['bridge', 'host', 'none'];

/** Finds the neighbors of a project's containers among the `running` containers of a daemon. */
export function networkNeighborsOf(
  own: readonly Pick<ComposeContainer, 'id' | 'service'>[],
  running: readonly ListedContainer[],
): NetworkNeighbors[] {
  const serviceOf = new Map(own.map(({ id, service }) => [id, service]));
  const members = running.flatMap(({ Id, Names, NetworkSettings }) =>
    Object.keys(NetworkSettings?.Networks ?? {})
      .filter((network) => !builtInNetworks.includes(network))
      .map((network) => ({ network, service: serviceOf.get(Id), name: nameOf({ Id, Names }) })),
  );
  const onNetworks = [...Map.groupBy(members, ({ network }) => network)].map(([network, each]) => ({
    network,
    services: [...new Set(each.flatMap(({ service }) => service ?? []))],
    containers: each.filter(({ service }) => service === undefined).map(({ name }) => name),
  }));
  const guests = own.map(({ id, service }) => ({
    network: undefined,
    services: [service],
    containers: running
      .filter(({ Id, HostConfig }) => !serviceOf.has(Id) && HostConfig?.NetworkMode === `container:${id}`)
      .map(nameOf),
  }));
  return [...onNetworks, ...guests].filter(
    ({ services, containers }) => services.length > 0 && containers.length > 0,
  );
}

const nameOf = ({
  Id,
  Names,
}: {
  readonly Id: string;
  readonly Names?: ListedContainer['Names'] | undefined;
}): string => Names?.[0]?.slice(1) ?? Id.slice(0, 12);
