// SPDX-License-Identifier: MPL-2.0
// Adds the constraints that a job implies without stating them. Pure.

import type { Constraint, Job, TaskGroup } from '@serai/api';
import { mapGroups } from '../job-parts.ts';
import { isSecretPlugin, secretPluginAttribute } from '../secret-plugins.ts';

/** Constraint that selects nodes whose client supports services with the `nomad` provider. */
export const serviceDiscoveryConstraint: Constraint = {
  LTarget: '${attr.nomad.service_discovery}',
  RTarget: 'true',
  Operand: '=',
};

/** Returns the constraint that selects nodes with access to the named Vault cluster. */
export const vaultConstraint = (cluster: string): Constraint => ({
  LTarget: ['', 'default'].includes(cluster) ? '${attr.vault.version}' : `\${attr.vault.${cluster}.version}`,
  RTarget: '>= 0.6.1',
  Operand: 'semver',
});

/** What to do about nodes that fail the constraint which a task's use of Vault implies. */
export const vaultConstraintAdvice =
  'if Vault was just added to the servers, wait: nodes are still detecting it, and the job is then placed. Otherwise add vault { enabled = true, address = "…" } to the client configuration, with its own cert_file and key_file if Vault requires a client certificate. The client log shows why Vault is unreachable';

/** Whether a constraint, as placement metrics print it, is the one that a task's use of Vault implies. */
export function isVaultConstraintText(text: string): boolean {
  return /^\$\{attr\.vault\.([^}]+\.)?version\} semver >= 0\.6\.1$/.test(text);
}

/**
 * Returns the job with the constraints that each group's services, Vault and secret blocks imply, without duplicates,
 * and without those that Nomad adds to Connect groups.
 */
export function withImpliedConstraints(job: Job): Job {
  return mapGroups(job, (group) => withSecretSources(withServiceDiscovery(withoutConnectConstraints(group))));
}

function withSecretSources(group: TaskGroup): TaskGroup {
  const tasks = group.Tasks ?? [];
  const vaults = new Set(tasks.flatMap(({ Vault }) => (Vault ? [Vault.Cluster ?? ''] : [])));
  const providers = new Set(tasks.flatMap(({ Secrets }) => Secrets ?? []).map(({ Provider }) => Provider));
  const constraints = group.Constraints ?? [];
  const known = new Set(constraints.map(keyOf));
  const missing = [
    ...[...vaults].map(vaultConstraint),
    ...[...providers].filter(isSecretProvider).map(secretPluginConstraint),
  ].filter((each) => !known.has(keyOf(each)));
  return missing.length === 0 ? group : { ...group, Constraints: [...constraints, ...missing] };
}

/** A job exported from Nomad requires what Envoy needs, such as the consul-cni plugin. The built-in mesh needs none of it. */
function withoutConnectConstraints(group: TaskGroup): TaskGroup {
  if (!group.Services?.some(({ Connect }) => Connect)) return group;
  const kept = group.Constraints?.filter((each) => !isAddedByNomad(each, { usesMesh: true }));
  return kept && kept.length !== group.Constraints?.length ? { ...group, Constraints: kept } : group;
}

function withServiceDiscovery(group: TaskGroup): TaskGroup {
  const services = [
    ...(group.Services ?? []),
    ...(group.Tasks ?? []).flatMap(({ Services }) => Services ?? []),
  ];
  const constraints = group.Constraints ?? [];
  const needed = services.some(({ Provider }) => Provider === 'nomad');
  return needed && !constraints.some((each) => keyOf(each) === keyOf(serviceDiscoveryConstraint))
    ? { ...group, Constraints: [...constraints, serviceDiscoveryConstraint] }
    : group;
}

/** The built-in providers count too: a client before Nomad 1.11 would start the task with `${secret.…}` unresolved. */
const isSecretProvider = (name: string): boolean =>
  name === 'nomad' || name === 'vault' || isSecretPlugin(name);

const secretPluginConstraint = (name: string): Constraint => ({
  LTarget: `\${attr.${secretPluginAttribute(name)}}`,
  RTarget: '',
  Operand: 'is_set',
});

const keyOf = ({ LTarget, Operand, RTarget }: Constraint): string =>
  JSON.stringify([LTarget, Operand, RTarget]);

/** The constraints that Nomad's servers add to groups for the features that they use, as `attribute operator value`. */
const nomadConstraints: readonly RegExp[] = [
  /^\$\{attr\.nomad\.version\} semver >= 1\.(4\.0|\d+\.\d+-(a|dev))$/,
  /^\$\{attr\.plugins\.cni\.version\.(bridge|firewall|host-local|loopback|portmap)\} semver >= 0\.4\.0$/,
  /^\$\{attr\.plugins\.cni\.version\.consul-cni\} semver >= 1\.4\.2$/,
  /^\$\{attr\.os\.signals\} set_contains SIG[A-Z\d,]+$/,
];

/**
 * Whether Nomad's servers added a group's constraint for a reason that Serai does not have. The one on Consul's version
 * still selects the clients that can register services, unless the mesh's own constraint does.
 */
export function isAddedByNomad(
  { LTarget, Operand, RTarget }: { readonly [K in keyof Constraint]?: string | null | undefined },
  { usesMesh }: { readonly usesMesh: boolean },
): boolean {
  const text = `${LTarget} ${Operand} ${RTarget ?? ''}`;
  if (usesMesh && /^\$\{attr\.consul\.version\} semver >= 1\.[78]\.0$/.test(text)) return true;
  return nomadConstraints.some((pattern) => pattern.test(text));
}
