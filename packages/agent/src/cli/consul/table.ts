// SPDX-License-Identifier: MPL-2.0
// size: the list of all commands
// The `consul` subcommands. When the binary is invoked as `consul`, it has only these.

import type { CommandEntry } from '../command-table.ts';

const entry = (name: string, synopsis: string, load: CommandEntry['load']): CommandEntry => ({
  name: `consul ${name}`,
  synopsis,
  listed: true,
  load,
});

/** The command table entries of all `consul` subcommands, each loaded on demand. */
export const consulCommands: readonly CommandEntry[] = [
  entry(
    'acl auth-method create',
    'Create an auth method',
    async () => (await import('./acl/login.ts')).createMethod,
  ),
  entry(
    'acl auth-method delete',
    'Delete an auth method',
    async () => (await import('./acl/login.ts')).removeMethod,
  ),
  entry(
    'acl auth-method list',
    'List the auth methods',
    async () => (await import('./acl/login.ts')).listMethods,
  ),
  entry(
    'acl auth-method read',
    'Show an auth method',
    async () => (await import('./acl/login.ts')).readMethod,
  ),
  entry(
    'acl auth-method update',
    'Change an auth method',
    async () => (await import('./acl/login.ts')).updateMethod,
  ),
  entry(
    'acl binding-rule create',
    'Create a binding rule',
    async () => (await import('./acl/login.ts')).createRule,
  ),
  entry(
    'acl binding-rule delete',
    'Delete a binding rule',
    async () => (await import('./acl/login.ts')).removeRule,
  ),
  entry(
    'acl binding-rule list',
    'List the binding rules',
    async () => (await import('./acl/login.ts')).listRules,
  ),
  entry(
    'acl binding-rule read',
    'Show a binding rule',
    async () => (await import('./acl/login.ts')).readRule,
  ),
  entry(
    'acl binding-rule update',
    'Change a binding rule',
    async () => (await import('./acl/login.ts')).updateRule,
  ),
  entry(
    'acl bootstrap',
    'Create the first management token',
    async () => (await import('./acl/token.ts')).bootstrap,
  ),
  entry('acl explain', 'Explain an access decision', async () => (await import('./acl/explain.ts')).explain),
  entry('acl policy create', 'Create a policy', async () => (await import('./acl/policy.ts')).create),
  entry('acl policy delete', 'Delete a policy', async () => (await import('./acl/policy.ts')).remove),
  entry('acl policy list', 'List the policies', async () => (await import('./acl/policy.ts')).list),
  entry('acl policy read', 'Show a policy', async () => (await import('./acl/policy.ts')).read),
  entry('acl policy update', 'Change a policy', async () => (await import('./acl/policy.ts')).update),
  entry('acl role create', 'Create a role', async () => (await import('./acl/role.ts')).create),
  entry('acl role delete', 'Delete a role', async () => (await import('./acl/role.ts')).remove),
  entry('acl role list', 'List the roles', async () => (await import('./acl/role.ts')).list),
  entry('acl role read', 'Show a role', async () => (await import('./acl/role.ts')).read),
  entry('acl role update', 'Change a role', async () => (await import('./acl/role.ts')).update),
  entry(
    'acl set-agent-token',
    'Set one of the agent’s tokens',
    async () => (await import('./acl/token.ts')).setAgentToken,
  ),
  entry('acl token clone', 'Clone a token', async () => (await import('./acl/token.ts')).clone),
  entry('acl token create', 'Create a token', async () => (await import('./acl/token.ts')).create),
  entry('acl token delete', 'Delete a token', async () => (await import('./acl/token.ts')).remove),
  entry('acl token list', 'List the tokens', async () => (await import('./acl/token.ts')).list),
  entry('acl token read', 'Show a token', async () => (await import('./acl/token.ts')).read),
  entry('acl token update', 'Change a token', async () => (await import('./acl/token.ts')).update),
  entry(
    'acl translate-rules',
    'Convert legacy rules to the current syntax',
    async () => (await import('./acl/translate-rules.ts')).translateRules,
  ),
  entry(
    'agent',
    'Run an agent from Consul’s configuration',
    async () => (await import('./agent/agent.ts')).agent,
  ),
  entry(
    'catalog datacenters',
    'List the datacenters',
    async () => (await import('./catalog.ts')).datacenters,
  ),
  entry('catalog nodes', 'List the nodes', async () => (await import('./catalog.ts')).nodes),
  entry('catalog services', 'List the services', async () => (await import('./catalog.ts')).services),
  entry('debug', 'Record a debug archive of an agent', async () => (await import('./agent/debug.ts')).debug),
  entry('event', 'Send an event', async () => (await import('./agent/control.ts')).event),
  entry(
    'force-leave',
    'Mark a failed node as having left',
    async () => (await import('./agent/members.ts')).forceLeave,
  ),
  entry(
    'info',
    'Show diagnostic information about the agent',
    async () => (await import('./agent/control.ts')).info,
  ),
  entry('join', 'Join the agent to a cluster', async () => (await import('./agent/members.ts')).join),
  entry('keygen', 'Generate a gossip encryption key', async () => (await import('./plain.ts')).keygen),
  entry(
    'keyring',
    'Manage gossip encryption keys',
    async () => (await import('./agent/operator.ts')).keyring,
  ),
  entry('kv delete', 'Delete keys', async () => (await import('./kv.ts')).remove),
  entry('kv export', 'Print keys as JSON', async () => (await import('./kv.ts')).exportKeys),
  entry('kv get', 'Print the value of a key', async () => (await import('./kv.ts')).get),
  entry('kv import', 'Write keys that were exported', async () => (await import('./kv.ts')).importKeys),
  entry('kv put', 'Write a key', async () => (await import('./kv.ts')).put),
  entry('leave', 'Leave the cluster and shut down', async () => (await import('./agent/members.ts')).leave),
  entry('lock', 'Run a command while holding a lock', async () => (await import('./lock.ts')).lock),
  entry('login', 'Log in with an auth method', async () => (await import('./acl/login.ts')).login),
  entry('logout', 'Delete the token of a login', async () => (await import('./acl/login.ts')).logout),
  entry(
    'maint',
    'Set node or service maintenance mode',
    async () => (await import('./agent/control.ts')).maint,
  ),
  entry('members', 'List the agents', async () => (await import('./agent/members.ts')).members),
  entry('monitor', 'Follow the log of the agent', async () => (await import('./agent/control.ts')).monitor),
  entry(
    'operator autopilot get-config',
    'Show the Autopilot configuration',
    async () => (await import('./agent/operator.ts')).getAutopilot,
  ),
  entry(
    'operator raft list-peers',
    'List the servers that hold the state',
    async () => (await import('./agent/operator.ts')).listPeers,
  ),
  entry(
    'operator raft remove-peer',
    'Remove a failed server from the peer set',
    async () => (await import('./agent/operator.ts')).removePeer,
  ),
  entry(
    'reload',
    'Reload the agent’s configuration',
    async () => (await import('./agent/control.ts')).reload,
  ),
  entry(
    'rtt',
    'Estimate round-trip time between nodes',
    async () => (await import('./agent/control.ts')).rtt,
  ),
  entry(
    'services deregister',
    'Remove services from the agent',
    async () => (await import('./services.ts')).deregister,
  ),
  entry(
    'services register',
    'Register services with the agent',
    async () => (await import('./services.ts')).register,
  ),
  entry('snapshot inspect', 'Inspect a snapshot file', async () => (await import('./snapshot.ts')).inspect),
  entry('snapshot restore', 'Restore a snapshot', async () => (await import('./snapshot.ts')).restore),
  entry('snapshot save', 'Save a snapshot', async () => (await import('./snapshot.ts')).save),
  entry('tls ca create', 'Create a certificate authority', async () => (await import('./tls.ts')).createCa),
  entry(
    'tls cert create',
    'Create a certificate for an agent or a user',
    async () => (await import('./tls.ts')).createCertificate,
  ),
  entry('validate', 'Check configuration files', async () => (await import('./agent/agent.ts')).validate),
  entry('version', 'Show the compatible Consul version', async () => (await import('./plain.ts')).version),
  entry('watch', 'Watch the catalog for changes', async () => (await import('./watch.ts')).watch),
];
