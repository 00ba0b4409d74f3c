// SPDX-License-Identifier: MPL-2.0
// The `namespace` commands that need no specification file.

import { hasApiReason, type Namespace, routes } from '@serai/api';
import { poll } from '#base';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { guardDeletion, guardFlags, restartLines } from '../../guard.ts';
import { cascadeId, followLockout, takeVaultStep, unfinishedCascade } from '../../operations/lockout.ts';
import { dataFlags, printData, schemaOf, templateFlag } from '../../output/data.ts';
import { formatJson } from '../../output/format.ts';
import { formatKeyValue, heading } from '../../output/ui.ts';
import type { Ui } from '../../terminal.ts';
import { changeCommand, listCommand } from '../../verbs.ts';
import { quotaLimitsText } from '../quota/limits.ts';
import { egressText } from './egress.ts';

/** The `serai namespace list` command. */
export const list = listCommand({
  usage: 'namespace list [options]',
  help: 'Lists the namespaces.',
  route: routes.namespaces.list,
  empty: 'No namespaces found',
  columns: { Name: (namespace) => namespace.Name, Description: (namespace) => namespace.Description },
});

/** The `serai namespace status` command. */
export const status = defineCommand({
  usage: 'namespace status [options] <namespace>',
  help: 'Shows a namespace: its description, capabilities, node pools and quota usage.',
  flags: { ...dataFlags },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the namespace');
    const { client } = connect(context, flags);
    const namespace = await client.value(routes.namespaces.get, { params: { name: args[0] ?? '' } });
    if (await printData(context, flags, { value: namespace, schema: schemaOf(routes.namespaces.get) }))
      return 0;
    context.ui.output(text(namespace, context.ui));
    if (namespace.Quota === '') return 0;
    const params = { name: namespace.Quota };
    const spec = await client.value(routes.quotas.get, { params });
    const usage = await client.value(routes.quotas.usage, { params });
    context.ui.output(`\n${heading(context.ui, 'Quota Limits')}\n${quotaLimitsText(spec, usage)}`);
    return 0;
  },
});

function text(namespace: Namespace, ui: Ui): string {
  const { Capabilities: capabilities, NodePoolConfiguration: pools, Meta: meta } = namespace;
  const list = (names: readonly string[] | null | undefined, none: string): string =>
    names && names.length > 0 ? names.join(',') : none;
  const users = list(capabilities?.AllowedUsers, '');
  const parts = [
    formatKeyValue([
      ['Name', namespace.Name],
      ['Description', namespace.Description],
      ['Quota', namespace.Quota],
      ['EnabledDrivers', list(capabilities?.EnabledTaskDrivers, '*')],
      ['DisabledDrivers', list(capabilities?.DisabledTaskDrivers, '')],
      ['EnabledNetworkModes', list(capabilities?.EnabledNetworkModes, '*')],
      ['DisabledNetworkModes', list(capabilities?.DisabledNetworkModes, '')],
      ...(users === '' ? [] : [['AllowedUsers', users] as const]),
      ...(namespace.ExemptFrom ? [['ExemptFrom', namespace.ExemptFrom] as const] : []),
    ]),
  ];
  const pairs = Object.entries(meta ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
  if (pairs.length > 0) parts.push(`${heading(ui, 'Metadata')}\n${formatKeyValue(pairs)}`);
  if (pools) {
    const rows: [string, string][] = [['Default', pools.Default]];
    if (pools.Allowed) rows.push(['Allowed', list(pools.Allowed, '')]);
    if (pools.Denied) rows.push(['Denied', list(pools.Denied, '')]);
    parts.push(`${heading(ui, 'Node Pool Configuration')}\n${formatKeyValue(rows)}`);
  }
  if (namespace.Egress) parts.push(`${heading(ui, 'Outbound Rules')}\n${egressText(namespace.Egress)}`);
  return parts.join('\n\n');
}

/** The `serai namespace inspect` command. */
export const inspect = defineCommand({
  usage: 'namespace inspect [options] <namespace>',
  help: 'Prints a namespace as JSON.',
  flags: templateFlag,
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the namespace');
    const { client } = connect(context, flags);
    const namespace = await client.value(routes.namespaces.get, { params: { name: args[0] ?? '' } });
    if (await printData(context, flags, { value: namespace, schema: schemaOf(routes.namespaces.get) }))
      return 0;
    context.ui.output(formatJson(namespace));
    return 0;
  },
});

/** Time in milliseconds that `namespace delete -cascade` waits for allocations to stop. After it, the command fails. */
const stopTimeoutMs = 600_000;

/** The `serai namespace delete` command. */
export const remove = changeCommand({
  usage: 'namespace delete [options] <namespace>',
  help: `
Deletes a namespace with its stopped jobs and their files. It must have no running jobs or allocations, no volumes and no
variables. Its KV keys, and the policies and tokens that are for this namespace alone, are deleted too, for which a script
needs -yes. The "default" namespace cannot be deleted.

-cascade off-boards a team: it also stops the jobs, and deletes the variables. It invalidates its workload identities, and revokes its Vault tokens with your VAULT_ADDR and
VAULT_TOKEN. Volumes are never deleted: delete them yourself, and run it again.`,
  flags: {
    cascade: {
      kind: 'bool',
      help: 'Stop its jobs, and delete everything that belongs to it except volumes.',
    },
    ...guardFlags,
  },
  argument: 'the namespace',
  attempt: 'Error deleting namespace',
  change: async (call) => {
    const { api, argument: name, clock, signal, ui } = call;
    const cascade = call.flags.bool('cascade');
    const impact = await guardDeletion(call, 'namespace', name, cascade);
    const input = { params: { name }, query: cascade ? { cascade } : { references: true } };
    let failure: unknown;
    let isWaiting = false;
    // The last request returns the outcome.
    await poll({ clock, signal }, { everyMs: 1_000, forMs: stopTimeoutMs }, async () => {
      failure = await api.client.value(routes.namespaces.delete, input).then(
        () => undefined,
        (error: unknown) => error,
      );
      if (!(cascade && hasApiReason(failure, 'namespace-has-workloads'))) return true;
      if (isWaiting) return false;
      isWaiting = true;
      ui.warn('Its tokens and policies are deleted. Waiting for its allocations to stop.');
      const id = await cascadeId(api, 'namespace', name);
      if (id) await followLockout(call, api, { id });
      return false;
    });
    // Also while a volume keeps the namespace, since the team is locked out by now.
    const isLockedOut = !failure || hasApiReason(failure, 'namespace-in-use');
    const mounts = cascade ? (impact?.VaultMounts ?? []) : [];
    if (!isLockedOut) throw mounts.length > 0 ? unfinishedCascade(failure) : failure;
    for (const line of restartLines(impact?.Restarts)) ui.output(line);
    const step = {
      mounts,
      matches: (namespace: string) => namespace === name,
      address: impact?.VaultAddress ?? '',
      operationId: mounts.length > 0 ? await cascadeId(api, 'namespace', name) : undefined,
    };
    await takeVaultStep(call, api, step).catch((error: unknown) => {
      failure ??= error;
    });
    if (failure) throw failure;
    if (impact?.AlreadyDeleted) return `Namespace ${JSON.stringify(name)} was already deleted.`;
    return `Successfully deleted namespace ${JSON.stringify(name)}!`;
  },
});
