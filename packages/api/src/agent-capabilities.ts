// SPDX-License-Identifier: MPL-2.0
// What the agents of each release can do, and how a peer shows it: by a node `attribute`, by its `version`, or only by
// its response to a `probe`. A probe is a method, route or reply field that earlier releases lack.

import type { Node } from './objects/node.ts';

const releases = ['0.1.0', '0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0'] as const;

const capabilities = {
  rollingRestarts: { since: '0.3.0', attribute: 'serai.rolling_restart' },
  catalogIdentities: { since: '0.3.0', probe: 'TaskScoped in catalog replies' },
  serviceHealth: { since: '0.3.0', probe: 'Status of a service registration' },
  dependencies: { since: '0.3.0', probe: 'Alloc.CheckDependencies, ClientAllocations.Health' },
  systemDeployments: { since: '0.3.0', probe: 'a nomad.version of 1.11 or later' },
  ingressDrain: { since: '0.3.0', probe: 'Ingress.AwaitDrained' },

  /** Honors `run`, `pin_images`, created volumes and Docker volumes' `access_mode`, and carries out backup orders. */
  releases: { since: '0.4.0', attribute: 'serai.releases' },
  confinement: { since: '0.4.0', version: true },
  /** Runs confined `raw_exec` tasks as their namespace's account. Only an agent that runs as root can. */
  confinedRawExec: { since: '0.4.0', attribute: 'driver.raw_exec.confines' },
  /** Reconnects quickly after a leader change, and names the server that runs in its agent. */
  fastFailover: { since: '0.4.0', version: true },
  completeCheckReports: { since: '0.4.0', version: true },
  clusterNetwork: { since: '0.4.0', probe: 'Network.Attach, or the network mode of a node' },
  backendGuard: { since: '0.4.0', probe: 'Ingress.GetNodeAddresses' },
  middlewares: { since: '0.4.0', probe: 'TraefikTags in the ingress settings' },
  pushedImages: { since: '0.4.0', probe: 'the image routes' },
  catalogFilters: { since: '0.4.0', probe: 'Instances in the list of services' },

  /** Lets allocations share ports and single-writer volumes, and lets a command choose its user and directory. */
  handover: { since: '0.5.0', attribute: 'serai.handover' },
  /** Connects a session to a one-off run. A node that disables remote exec can't. */
  attach: { since: '0.5.0', attribute: 'serai.attach' },
  volumeSeeds: { since: '0.5.0', attribute: 'serai.volume_seeds' },
  timeZoneMounts: { since: '0.5.0', attribute: 'driver.docker.volumes.time_zone' },
  allowedUsers: { since: '0.5.0', version: true },
  /** Gives tasks in other network modes their namespace's access to the cluster network. */
  guestFiltering: { since: '0.5.0', version: true },
  /** Reads node variables in a route's host. Without it, a node would leave the port of a guarded route open. */
  hostTemplates: { since: '0.5.0', version: true },
  /** Replaces the Vault tokens that were revoked while the node was down. */
  vaultTokenReplacement: { since: '0.5.0', version: true },
  /** Carries out releases, lockouts and namespace deletions as stored operations. */
  operations: { since: '0.5.0', probe: 'Operation.List' },
  volumeDrain: { since: '0.5.0', probe: 'CanDrain in the backup overview' },
  volumeStages: {
    since: '0.5.0',
    probe: 'the backup order "status", whose result a move stores as HasStages',
  },
  networkConfirmation: { since: '0.5.0', probe: 'Network.AwaitApplied, AwaitKnown and AwaitDrained' },
  connectionTests: { since: '0.5.0', probe: 'Join.Check, ClientNetwork.Try' },
  linkReports: { since: '0.5.0', probe: 'LeaderSilence in Status.RaftStats' },

  seedModes: { since: '0.6.0', attribute: 'serai.volume_seed_modes' },
  tokenRotation: { since: '0.6.0', version: true },
  addressChange: { since: '0.6.0', version: true },
  schedules: { since: '0.6.0', version: true },
  /** Fills in the secrets of a project's routes. Without it, a server would deny all logins. */
  routeSecrets: { since: '0.6.0', version: true },
  reboots: { since: '0.6.0', version: true, probe: 'BootID in the facts of an agent' },
  machines: { since: '0.6.0', probe: 'Machine.List, Machine.Dial' },
  composeDefaults: { since: '0.6.0', probe: 'Project.Defaults, whose result is hasOlderServers' },
  projectDetails: { since: '0.6.0', probe: 'EnvNames, PathSources and service statuses of a project' },
  rehearsals: { since: '0.6.0', probe: 'RehearsalInterval in the backup settings' },
  groupUsage: { since: '0.6.0', probe: 'Memory in the usage history' },
} as const;

type Capability = keyof typeof capabilities;

/** The capabilities that a peer shows in the given way. */
export type CapabilityShownBy<Way extends 'attribute' | 'version'> = {
  [Name in Capability]: Way extends keyof (typeof capabilities)[Name] ? Name : never;
}[Capability];

/** Returns the release that introduced a capability. */
export const firstRelease = (name: Capability) => capabilities[name].since;

const releasesWithout = (name: Capability): string[] =>
  releases.slice(0, releases.indexOf(firstRelease(name)));

/** Returns the last release that lacks a capability. */
export const releaseBefore = (name: Capability) => releasesWithout(name).at(-1);

/** Whether a version of Serai is known to lack a capability. Patches and prereleases count as their minor release. */
export const predates = (version: string | undefined, name: CapabilityShownBy<'version'>): boolean =>
  releasesWithout(name).some((release) => version?.startsWith(release.replace(/0$/, '')));

type MaybeNode = Pick<Node, 'Attributes'> | undefined;

/** Returns the version of Serai that a node runs, or undefined for Nomad's client. */
export const seraiVersion = (node: MaybeNode): string | undefined => node?.Attributes?.['serai.version'];

/** Whether a node has a capability. Nomad's clients have none, and an unknown version of Serai counts as a newer one. */
export function nodeSupports(node: MaybeNode, name: CapabilityShownBy<'attribute' | 'version'>): boolean {
  const capability = capabilities[name];
  if ('attribute' in capability) return node?.Attributes?.[capability.attribute] === 'true';
  return Boolean(seraiVersion(node)) && !predates(seraiVersion(node), name as CapabilityShownBy<'version'>);
}

/** Returns the node attributes with which a client shows these capabilities. */
export const capabilityAttributes = (...names: CapabilityShownBy<'attribute'>[]): Record<string, string> =>
  Object.fromEntries(names.map((name) => [capabilities[name].attribute, 'true']));
