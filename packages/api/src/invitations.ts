// SPDX-License-Identifier: MPL-2.0
// The ready-made roles of an invitation and the command that redeems it, for the CLI and the web UI.

import { type ApiClient, unlessStatus } from './client/index.ts';
import { ACLPolicy } from './objects/acl.ts';
import type { ServerAddresses } from './objects/machine.ts';
import { routes } from './routes/index.ts';
import { make } from './schema.ts';

/** The ready-made roles for one namespace. */
export const namespaceRoles = ['viewer', 'deployer'] as const;
/** A ready-made role for one namespace. */
export type NamespaceRole = (typeof namespaceRoles)[number];

// Stored policies are recognized by this text, so other rules need another policy name.
const grants: Readonly<Record<NamespaceRole, string>> = {
  viewer: '  policy = "read"',
  deployer: `  policy       = "write"
  capabilities = ["host-volume-delete"]

  variables {
    path "nomad/jobs/*" {
      capabilities = ["list", "read", "write", "destroy"]
    }
  }`,
};

/**
 * Creates the ACL policy of a ready-made role unless it exists, and returns its name. Returns a problem instead if the
 * namespace is missing, or if a different policy has that name.
 */
export async function ensureRolePolicy(
  client: ApiClient,
  role: NamespaceRole,
  namespace: string,
): Promise<{ readonly policy: string } | { readonly problem: string }> {
  const name = `serai-${role}-${namespace}`;
  const params = { name };
  const stored = await unlessStatus([404], client.value(routes.aclPolicies.get, { params }));
  const namespaces = await client.value(routes.namespaces.list, {});
  if (!namespaces?.some(({ Name }) => Name === namespace))
    return { problem: `there is no namespace ${JSON.stringify(namespace)}: see "serai namespace list"` };
  // Mounting a CSI volume needs this.
  const plugins = role === 'deployer' ? '\nplugin {\n  policy = "read"\n}\n' : '';
  const Rules = `# The ${role} role of "serai context invite".\nnamespace "${namespace}" {\n${grants[role]}\n}\n${plugins}`;
  if (!stored) {
    const body = make(ACLPolicy, { Name: name, Description: `The ${role} role of ${namespace}`, Rules });
    await client.value(routes.aclPolicies.put, { params, body });
  } else if (stored.Rules !== Rules || stored.JobACL?.Namespace) {
    return {
      problem: `the ACL policy "${name}" exists and is not the ${role} role: delete it, or grant it as it is with "serai context invite -policy=${name}"`,
    };
  }
  return { policy: name };
}

/** Returns the command that redeems an invitation at a server's RPC address. */
export function contextJoinCommand(
  token: string,
  server: string,
  { region = 'global', namespace = 'default' }: Readonly<Record<'region' | 'namespace', string | undefined>>,
): string {
  const words = ['serai context join'];
  if (region !== 'global') words.push(`-region=${region}`);
  if (namespace !== 'default') words.push(`-namespace=${namespace}`);
  return `${words.join(' ')} ${token}@${server}`;
}

/**
 * Returns the RPC address for an invitation: the server's host that the inviter uses, or else an address for operators,
 * or else the leader's.
 */
export async function invitationAddress(client: ApiClient, usedHost: string): Promise<string> {
  const leader = await client.value(routes.status.leader, {});
  // The previous release lacks this.
  const servers = (await unlessStatus([404, 501], client.value(routes.machine.serverAddresses, {}))) ?? [];
  const at = (host: string, { Address }: ServerAddresses): string =>
    (host.includes(':') ? `[${host}]` : host) + Address.slice(Address.lastIndexOf(':'));

  const host = usedHost.replace(/^\[|\]$/g, '');
  const used = servers.find(
    (each) =>
      at(host, each) === each.Address || [each.OperatorHost, ...(each.OtherHosts ?? [])].includes(host),
  );
  if (used && host !== '') return at(host, used);
  const known = servers.find(({ OperatorHost }) => OperatorHost !== '');
  return known ? at(known.OperatorHost, known) : leader;
}
