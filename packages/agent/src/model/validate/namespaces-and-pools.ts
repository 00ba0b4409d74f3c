// SPDX-License-Identifier: MPL-2.0
// Validates namespaces and node pools, and checks jobs against their namespace's restrictions.

import type { Job, Namespace, NodePool } from '@serai/api';
import { didYouMean, matchesGlob, shellQuote } from '#base';
import { isAllowableUser, usesRawExec } from '../confinement.ts';
import { knownDrivers } from '../drivers/advice.ts';
import { groupLabel } from '../job-terms.ts';
import { checkEgressModes, validateEgress } from './egress.ts';
import { ErrorList, quote } from './error-list.ts';
import { hostNetworkUses } from './namespace-networks.ts';
import { isInterpolated } from './path.ts';

/**
 * Maximum length in characters of the description of an object such as a namespace, node pool or ACL policy. Longer
 * ones are rejected.
 */
export const maxDescriptionLength = 256;
/** Maximum number of entries in the `meta` or in one list of names of a namespace or node pool. More are rejected. */
export const maxNamespaceOrPoolEntries = 256;
/**
 * Maximum length in characters of one `meta` entry (key plus value) or listed name of a namespace or node pool. Longer
 * ones are rejected.
 */
export const maxNamespaceOrPoolEntryLength = 1_024;

const builtInNetworkModes = ['host', 'bridge', 'cluster', 'none'];
const namespaceName = /^[a-zA-Z0-9-]{1,128}$/;
const poolName = /^[a-zA-Z0-9_-]{1,128}$/;

/** Name of the built-in node pool that contains every node. A job may use it, but a node may not join it. */
export const allNodesPool = 'all';

/** Validates a namespace specification and returns the error messages. */
export function validateNamespace(namespace: Namespace): readonly string[] {
  const errors = new ErrorList();
  errors.addIf(
    !namespaceName.test(namespace.Name),
    `invalid name ${quote(namespace.Name)}. Must match regex ^[a-zA-Z0-9-]{1,128}$`,
  );
  checkDescription(errors, namespace.Description);
  checkMeta(errors, namespace.Meta);
  for (const error of validateEgress(namespace.Egress)) errors.add(error);
  const { Capabilities: capabilities, NodePoolConfiguration: pools } = namespace;
  for (const names of Object.values(capabilities ?? {})) checkNames(errors, 'capabilities', names);
  checkSpelling(errors, capabilities?.DisabledTaskDrivers, Object.keys(knownDrivers));
  checkSpelling(errors, capabilities?.DisabledNetworkModes, builtInNetworkModes);
  for (const user of capabilities?.AllowedUsers ?? [])
    errors.addIf(
      !isAllowableUser(user),
      `allowed_users: ${quote(user)} is not the name of an unprivileged account; for root, grant the capability alloc-node-exec`,
    );
  if (pools) {
    checkNames(errors, 'node_pool_config', pools.Allowed);
    checkNames(errors, 'node_pool_config', pools.Denied);
    errors.addIf(
      listed(pools.Allowed) && listed(pools.Denied),
      'invalid node pool configuration: allowed and denied cannot be defined at the same time',
    );
    errors.addIf(
      pools.Default !== '' && !allowsPool(namespace, pools.Default),
      `invalid node pool configuration: default node pool ${quote(pools.Default)} is not allowed by its own lists`,
    );
  }
  return errors.messages;
}

/** Rejects an entry of a deny list that differs from a known name only in case or separators. It would deny nothing. */
function checkSpelling(
  errors: ErrorList,
  denied: readonly string[] | null | undefined,
  known: readonly string[],
): void {
  const simplify = (name: string): string => name.toLowerCase().replace(/[-_\s]/g, '');
  for (const name of denied ?? []) {
    const meant = known.find((other) => other !== name && simplify(other) === simplify(name));
    if (meant) errors.add(`capabilities: ${quote(name)} would deny nothing; write ${quote(meant)}`);
  }
}

/** Returns the entries of a namespace's deny lists that are misspelled, and so deny nothing. */
export function misspelledDenials({ Capabilities: capabilities }: Namespace): readonly string[] {
  const builtIn = Object.keys(knownDrivers);
  // Any other name may be a plugin of a Nomad client, such as exec2.
  const drivers = (capabilities?.DisabledTaskDrivers ?? []).filter(
    (name) => name !== 'exec2' && (/[^\w-]/.test(name) || didYouMean(name, builtIn) !== ''),
  );
  const modes = (capabilities?.DisabledNetworkModes ?? []).filter((mode) => !mode.startsWith('cni/'));
  const unknown = (key: string, names: readonly string[], known: readonly string[]): string[] =>
    names
      .filter((name) => !known.includes(name))
      .map(
        (name) => `${key}: ${quote(name)} is unknown, so it would deny nothing.${didYouMean(name, known)}`,
      );
  return [
    ...unknown('disabled_task_drivers', drivers, builtIn),
    ...unknown('disabled_network_modes', modes, builtInNetworkModes),
  ];
}

/** Validates a node pool and returns Nomad's error messages, without the prefix that the caller adds. */
export function validateNodePool(pool: NodePool): readonly string[] {
  const errors = new ErrorList();
  errors.addIf(
    !poolName.test(pool.Name),
    `invalid name ${quote(pool.Name)}, must match regex ^[a-zA-Z0-9-_]{1,128}$`,
  );
  checkDescription(errors, pool.Description);
  checkMeta(errors, pool.Meta);
  errors.addIf(nodeIdentityTtlNs(pool) < 0, 'node_identity_ttl must not be negative');
  const algorithm = pool.SchedulerConfiguration?.SchedulerAlgorithm ?? '';
  errors.addIf(
    !['', 'binpack', 'spread'].includes(algorithm),
    `invalid scheduler configuration: invalid scheduler algorithm: ${algorithm}`,
  );
  return errors.messages;
}

/** Returns the lifetime of a pool's node identities in nanoseconds: its `node_identity_ttl`, or 24 hours. */
export const nodeIdentityTtlNs = (pool: NodePool | undefined): number =>
  pool?.NodeIdentityTTL || 24 * 3_600e9;

/** Returns an error message for each thing in the job that its namespace forbids. */
export function checkJobInNamespace(job: Job, namespace: Namespace): readonly string[] {
  const errors = checkEgressModes(job, namespace);
  // The scheduler places a job that was stored without a pool on any node.
  const pool = job.NodePool || allNodesPool;
  if (!allowsPool(namespace, pool)) {
    errors.push(`node pool ${quote(pool)} is not allowed in namespace ${quote(namespace.Name)}`);
  }
  if (job.ConfinedAs && usesRawExec(job) && allowsDriver(namespace, 'raw_exec') && !grantsRawExec(namespace))
    errors.push(
      `task driver "raw_exec" has no sandbox, and namespace ${quote(namespace.Name)} doesn't allow it in confined jobs. Use the driver "exec", or ask an operator to run: ${enableDriversCommand(namespace, driversWithRawExec(namespace))}`,
    );
  const { Capabilities: capabilities } = namespace;
  if (!capabilities) return errors;
  const groups = job.TaskGroups ?? [];
  const drivers = groups.flatMap((group) => (group.Tasks ?? []).map((task) => task.Driver));
  const badDrivers = refused(drivers, capabilities.EnabledTaskDrivers, capabilities.DisabledTaskDrivers);
  if (badDrivers.length > 0) errors.push(notAllowed('task driver', badDrivers, namespace.Name));
  return [...errors, ...checkNetworks(job, namespace)];
}

/** Whether a namespace allows a group's network mode. */
export const allowsNetworkMode = ({ Capabilities: rules }: Namespace, mode: string): boolean =>
  refused([mode], rules?.EnabledNetworkModes ?? null, rules?.DisabledNetworkModes ?? null).length === 0;

function checkNetworks(job: Job, { Name: name, Capabilities: rules }: Namespace): string[] {
  const groups = job.TaskGroups ?? [];
  const enabled = rules?.EnabledNetworkModes ?? null;
  const disabled = rules?.DisabledNetworkModes ?? null;
  if (!listed(enabled) && !listed(disabled)) return [];
  const modes = groups.flatMap((group) => (group.Networks ?? []).map((network) => network.Mode || 'host'));
  const badModes = refused(
    modes.filter((mode) => !isInterpolated(mode)),
    enabled,
    disabled,
  );
  const errors = badModes.length > 0 ? [notAllowed('group network mode', badModes, name)] : [];
  for (const mode of new Set(modes.filter(isInterpolated)))
    errors.push(
      `group network mode ${quote(mode)} is not allowed in namespace ${quote(name)}, which restricts network ` +
        'modes; write the mode without variables',
    );
  if (refused(['host'], enabled, disabled).length === 0) return errors;
  const allowed = ['bridge', 'cluster', ...(enabled ?? []), 'none'].find(
    (mode) => refused([mode], enabled, disabled).length === 0,
  );
  const denial = `the host's network is not allowed in namespace ${quote(name)}`;
  return errors.concat(
    groups.flatMap((group) =>
      hostNetworkUses(group, allowed).map((use) => `${groupLabel(job, group.Name)}: ${denial}, and ${use}`),
    ),
  );
}

function notAllowed(what: string, names: readonly string[], namespace: string): string {
  const [only = ''] = names;
  return names.length === 1
    ? `used ${what} ${quote(only)} is not allowed in namespace ${quote(namespace)}`
    : `used ${what}s [${names.map(quote).join(' ')}] are not allowed in namespace ${quote(namespace)}`;
}

/** Those that are disabled, or not among the enabled ones when there is such a list. */
function refused(
  used: readonly string[],
  enabled: readonly string[] | null,
  disabled: readonly string[] | null,
): string[] {
  const bad = used.filter(
    (name) =>
      disabled?.includes(name) || (listed(enabled) && !enabled?.some((each) => matchesGlob(each, name))),
  );
  return [...new Set(bad)].sort();
}

/** Whether jobs of the namespace may use the task driver. */
export function allowsDriver({ Capabilities: capabilities }: Namespace, driver: string): boolean {
  return (
    !capabilities ||
    refused([driver], capabilities.EnabledTaskDrivers, capabilities.DisabledTaskDrivers).length === 0
  );
}

/** Whether confined jobs of the namespace may use `raw_exec`. It must be enabled by its name, not by a pattern. */
export const grantsRawExec = (namespace: Namespace): boolean =>
  allowsDriver(namespace, 'raw_exec') &&
  namespace.Capabilities?.EnabledTaskDrivers?.includes('raw_exec') === true;

/** Returns the enabled task drivers that grant `raw_exec`, and otherwise allow what the namespace allows now. */
export function driversWithRawExec({ Capabilities: capabilities }: Namespace): string[] {
  const enabled = capabilities?.EnabledTaskDrivers;
  return [...(enabled?.length ? enabled : ['*']), 'raw_exec'];
}

/** Returns the command that sets a namespace's enabled task drivers. */
export const enableDriversCommand = ({ Name }: Namespace, drivers: readonly string[]): string =>
  `serai namespace apply -enabled-task-drivers=${shellQuote([...new Set(drivers)].join(','))} ${Name}`;

/** Whether jobs of the namespace may name the node pool. Without lists, every pool is allowed; an empty `allowed` leaves the default pool. */
export function allowsPool(namespace: Namespace, pool: string): boolean {
  const { NodePoolConfiguration: config } = namespace;
  if (!config || pool === '') return true;
  if (listed(config.Allowed)) return config.Allowed?.some((name) => matchesGlob(name, pool)) ?? false;
  if (config.Allowed && !listed(config.Denied)) return pool === (config.Default || 'default');
  // The built-in pool `all` contains the nodes of the denied pools.
  return !config.Denied?.some((name) => pool === 'all' || matchesGlob(name, pool));
}

function listed(names: readonly string[] | null | undefined): boolean {
  return names !== null && names !== undefined && names.length > 0;
}

function checkDescription(errors: ErrorList, description: string): void {
  errors.addIf(description.length > maxDescriptionLength, `description longer than ${maxDescriptionLength}`);
}

function checkMeta(errors: ErrorList, meta: Readonly<Record<string, string>> | null): void {
  const entries = Object.entries(meta ?? {});
  const long = entries.some(([key, value]) => key.length + value.length > maxNamespaceOrPoolEntryLength);
  errors.addIf(
    entries.length > maxNamespaceOrPoolEntries,
    `meta has more than ${maxNamespaceOrPoolEntries} entries`,
  );
  errors.addIf(long, `an entry of meta is longer than ${maxNamespaceOrPoolEntryLength} characters`);
}

function checkNames(errors: ErrorList, what: string, names: readonly string[] | null): void {
  const long = names?.some((name) => name.length > maxNamespaceOrPoolEntryLength) ?? false;
  errors.addIf(
    (names?.length ?? 0) > maxNamespaceOrPoolEntries,
    `a list of ${what} has more than ${maxNamespaceOrPoolEntries} names`,
  );
  errors.addIf(long, `a name in ${what} is longer than ${maxNamespaceOrPoolEntryLength} characters`);
}
