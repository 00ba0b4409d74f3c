// SPDX-License-Identifier: MPL-2.0
// size: the list of all commands
// The table of all commands. A command's module is loaded only when it runs.

import { closestMatch } from '#base';
import type { Command } from './command.ts';
import { consulCommands } from './consul/table.ts';
import { unsupportedConsulCommands } from './consul/unsupported.ts';

/** An entry in the table of CLI commands: the command's name, its one-line description, and how to load it. */
export interface CommandEntry {
  /** The words after `serai`, such as `job run`. */
  readonly name: string;
  readonly synopsis: string;
  /** False for a legacy name that works but is hidden from help. */
  readonly listed: boolean;
  /** Deprecation warning, printed before the command runs. */
  readonly deprecated?: string;
  readonly load: () => Promise<Command>;
}

const entry = (name: string, synopsis: string, load: () => Promise<Command>): CommandEntry => ({
  name,
  synopsis,
  listed: true,
  load,
});

const commands: readonly CommandEntry[] = [
  entry(
    'acl auth-method create',
    'Create an auth method',
    async () => (await import('./commands/acl/auth-method/create.ts')).command,
  ),
  entry(
    'acl auth-method delete',
    'Delete an auth method',
    async () => (await import('./commands/acl/auth-method/delete.ts')).command,
  ),
  entry(
    'acl auth-method info',
    'Show an auth method',
    async () => (await import('./commands/acl/auth-method/info.ts')).command,
  ),
  entry(
    'acl auth-method list',
    'List the auth methods',
    async () => (await import('./commands/acl/auth-method/list.ts')).command,
  ),
  entry(
    'acl auth-method update',
    'Update an auth method',
    async () => (await import('./commands/acl/auth-method/update.ts')).command,
  ),
  entry(
    'acl binding-rule create',
    'Create a binding rule',
    async () => (await import('./commands/acl/binding-rule/create.ts')).command,
  ),
  entry(
    'acl binding-rule delete',
    'Delete a binding rule',
    async () => (await import('./commands/acl/binding-rule/delete.ts')).command,
  ),
  entry(
    'acl binding-rule info',
    'Show a binding rule',
    async () => (await import('./commands/acl/binding-rule/info.ts')).command,
  ),
  entry(
    'acl binding-rule list',
    'List the binding rules',
    async () => (await import('./commands/acl/binding-rule/list.ts')).command,
  ),
  entry(
    'acl binding-rule update',
    'Update a binding rule',
    async () => (await import('./commands/acl/binding-rule/update.ts')).command,
  ),
  entry(
    'acl bootstrap',
    'Create the initial management token',
    async () => (await import('./commands/acl/bootstrap.ts')).command,
  ),
  entry(
    'acl policy apply',
    'Create or update an ACL policy',
    async () => (await import('./commands/acl/policy/apply.ts')).command,
  ),
  entry(
    'acl policy create',
    'Create an ACL policy from a file',
    async () => (await import('./commands/acl/policy/create.ts')).command,
  ),
  entry(
    'acl policy delete',
    'Delete an ACL policy',
    async () => (await import('./commands/acl/policy/delete.ts')).command,
  ),
  entry(
    'acl policy info',
    'Show an ACL policy',
    async () => (await import('./commands/acl/policy/info.ts')).command,
  ),
  entry(
    'acl policy list',
    'List the ACL policies',
    async () => (await import('./commands/acl/policy/list.ts')).command,
  ),
  entry(
    'acl policy self',
    'List your own ACL policies',
    async () => (await import('./commands/acl/policy/self.ts')).command,
  ),
  entry(
    'acl explain',
    'Explain why an action is allowed or denied',
    async () => (await import('./commands/acl/explain.ts')).command,
  ),
  entry(
    'acl policy generate',
    'Generate a least-privilege policy from the audit log',
    async () => (await import('./commands/acl/policy/generate.ts')).command,
  ),
  entry(
    'acl policy test',
    'Test policies against expected decisions',
    async () => (await import('./commands/acl/policy/test.ts')).command,
  ),
  entry(
    'acl policy validate',
    'Validate policy files',
    async () => (await import('./commands/acl/policy/validate.ts')).command,
  ),
  entry(
    'acl role create',
    'Create an ACL role',
    async () => (await import('./commands/acl/role/create.ts')).command,
  ),
  entry(
    'acl role delete',
    'Delete an ACL role',
    async () => (await import('./commands/acl/role/delete.ts')).command,
  ),
  entry(
    'acl role info',
    'Show an ACL role',
    async () => (await import('./commands/acl/role/info.ts')).command,
  ),
  entry(
    'acl role list',
    'List the ACL roles',
    async () => (await import('./commands/acl/role/list.ts')).command,
  ),
  entry(
    'acl role update',
    'Update an ACL role',
    async () => (await import('./commands/acl/role/update.ts')).command,
  ),
  entry(
    'acl session end',
    'End a web UI session',
    async () => (await import('./commands/acl/session/end.ts')).command,
  ),
  entry(
    'acl session list',
    'List web UI sessions',
    async () => (await import('./commands/acl/session/list.ts')).command,
  ),
  entry(
    'acl status',
    'Show the ACL status and your current token',
    async () => (await import('./commands/acl/status.ts')).command,
  ),
  entry(
    'acl token create',
    'Create an ACL token',
    async () => (await import('./commands/acl/token/create.ts')).command,
  ),
  entry(
    'acl token delete',
    'Delete an ACL token',
    async () => (await import('./commands/acl/token/delete.ts')).command,
  ),
  entry(
    'acl token info',
    'Show an ACL token',
    async () => (await import('./commands/acl/token/info.ts')).command,
  ),
  entry(
    'acl token list',
    'List the ACL tokens',
    async () => (await import('./commands/acl/token/list.ts')).command,
  ),
  entry(
    'acl token self',
    'Show your own ACL token',
    async () => (await import('./commands/acl/token/self.ts')).command,
  ),
  entry(
    'acl token update',
    'Update an ACL token',
    async () => (await import('./commands/acl/token/update.ts')).command,
  ),
  entry('agent', 'Run a Serai agent', async () => (await import('./commands/agent.ts')).command),
  entry(
    'agent-info',
    'Show agent statistics',
    async () => (await import('./commands/agent-info.ts')).command,
  ),
  entry(
    'acl who',
    'List who can perform an action',
    async () => (await import('./commands/acl/who.ts')).command,
  ),
  entry(
    'alloc checks',
    'Show the checks of an allocation',
    async () => (await import('./commands/alloc/checks.ts')).command,
  ),
  entry(
    'alloc exec',
    'Run a command in a task',
    async () => (await import('./commands/alloc/exec.ts')).command,
  ),
  entry(
    'alloc fs',
    'Show files of an allocation',
    async () => (await import('./commands/alloc/fs.ts')).command,
  ),
  entry(
    'alloc logs',
    'Show the logs of a task',
    async () => (await import('./commands/alloc/logs.ts')).command,
  ),
  entry(
    'alloc restart',
    'Restart tasks in place',
    async () => (await import('./commands/alloc/restart.ts')).command,
  ),
  entry(
    'alloc signal',
    'Send a signal to tasks',
    async () => (await import('./commands/alloc/signal.ts')).command,
  ),
  entry(
    'alloc status',
    'Show an allocation',
    async () => (await import('./commands/alloc/status.ts')).command,
  ),
  entry(
    'alloc stop',
    'Stop and replace an allocation',
    async () => (await import('./commands/alloc/stop.ts')).command,
  ),
  entry(
    'apply',
    'Make the cluster match a directory of files',
    async () => (await import('./commands/apply/apply.ts')).command,
  ),
  entry(
    'attention',
    'List issues that need attention, most severe first',
    async () => (await import('./commands/attention.ts')).command,
  ),
  entry(
    'top',
    'List jobs, allocations or nodes by CPU and memory usage',
    async () => (await import('./commands/top.ts')).command,
  ),
  entry(
    'audit posture',
    'Report security findings for the cluster',
    async () => (await import('./commands/audit/posture.ts')).command,
  ),
  entry(
    'audit search',
    'Search an audit log',
    async () => (await import('./commands/audit/search.ts')).command,
  ),
  entry(
    'audit verify',
    'Verify the integrity of an audit log',
    async () => (await import('./commands/audit/verify.ts')).command,
  ),
  entry('ca import', 'Import an existing CA', async () => (await import('./commands/ca/import.ts')).command),
  entry('ca rotate', 'Rotate the root CA', async () => (await import('./commands/ca/rotate.ts')).command),
  entry('ca status', "Show the cluster's CA", async () => (await import('./commands/ca/status.ts')).command),
  entry('cert list', 'List the certificates', async () => (await import('./commands/cert/list.ts')).command),
  entry(
    'cert revoke',
    'Revoke a certificate',
    async () => (await import('./commands/cert/revoke.ts')).command,
  ),
  entry(
    'completion',
    'Print a shell completion script',
    async () => (await import('./commands/completion.ts')).command,
  ),
  {
    ...entry('check', 'Check an agent', async () => (await import('./commands/check.ts')).command),
    listed: false,
  },
  entry(
    'compose down',
    'Stop a Compose project',
    async () => (await import('./commands/compose/down.ts')).command,
  ),
  entry(
    'compose logs',
    'Show the logs of a Compose project',
    async () => (await import('./commands/compose/logs.ts')).command,
  ),
  entry(
    'compose ps',
    'List the services of a Compose project',
    async () => (await import('./commands/compose/ps.ts')).command,
  ),
  entry(
    'compose up',
    'Run or update a Compose project',
    async () => (await import('./commands/compose/up.ts')).command,
  ),
  entry(
    'config validate',
    'Validate agent configuration files',
    async () => (await import('./commands/config/validate.ts')).command,
  ),
  entry(
    'context create',
    'Connect the CLI to the server on this machine',
    async () => (await import('./commands/context/create.ts')).command,
  ),
  entry(
    'context invite',
    'Invite a user or machine to use the CLI',
    async () => (await import('./commands/context/invite.ts')).command,
  ),
  entry(
    'context join',
    'Connect the CLI to a cluster with an invitation',
    async () => (await import('./commands/context/join.ts')).command,
  ),
  entry(
    'deployment fail',
    'Fail a deployment',
    async () => (await import('./commands/deployment/fail.ts')).command,
  ),
  entry(
    'deployment list',
    'List the deployments',
    async () => (await import('./commands/deployment/list.ts')).command,
  ),
  entry(
    'deployment pause',
    'Pause a deployment',
    async () => (await import('./commands/deployment/pause.ts')).command,
  ),
  entry(
    'deployment promote',
    'Promote the canaries of a deployment',
    async () => (await import('./commands/deployment/promote.ts')).command,
  ),
  entry(
    'deployment resume',
    'Resume a paused deployment',
    async () => (await import('./commands/deployment/resume.ts')).command,
  ),
  entry(
    'deployment status',
    'Show a deployment',
    async () => (await import('./commands/deployment/status.ts')).command,
  ),
  entry(
    'deployment unblock',
    'Unblock a multi-region deployment',
    async () => (await import('./commands/deployment/unblock.ts')).command,
  ),
  entry(
    'down',
    'Stop the agent that up or join started',
    async () => (await import('./commands/down.ts')).command,
  ),
  entry('eval delete', 'Delete evaluations', async () => (await import('./commands/eval/delete.ts')).command),
  entry('eval list', 'List the evaluations', async () => (await import('./commands/eval/list.ts')).command),
  entry('eval status', 'Show an evaluation', async () => (await import('./commands/eval/status.ts')).command),
  entry('fmt', 'Format job and configuration files', async () => (await import('./commands/fmt.ts')).command),
  entry(
    'git create',
    'Follow a Git repository',
    async () => (await import('./commands/apply/git.ts')).create,
  ),
  entry(
    'git delete',
    'Stop following a Git repository',
    async () => (await import('./commands/apply/git.ts')).remove,
  ),
  entry(
    'git status',
    'List Git sources or show one',
    async () => (await import('./commands/apply/git.ts')).status,
  ),
  entry(
    'git sync',
    'Fetch and apply a Git source now',
    async () => (await import('./commands/apply/git.ts')).sync,
  ),
  entry(
    'git update',
    'Change, pause or resume a Git source',
    async () => (await import('./commands/apply/git.ts')).update,
  ),
  entry(
    'import client',
    'Migrate the running tasks of a Nomad client',
    async () => (await import('./commands/import/client.ts')).command,
  ),
  entry(
    'import compose',
    'Convert a Compose file to a job file',
    async () => (await import('./commands/import/compose.ts')).command,
  ),
  entry(
    'import nomad',
    'Migrate a running Nomad cluster',
    async () => (await import('./commands/import/nomad.ts')).command,
  ),
  entry(
    'ingress ca',
    'Print the root certificate of the ingress’s local CA',
    async () => (await import('./commands/ingress/status.ts')).ca,
  ),
  entry(
    'ingress certificate delete',
    'Delete a supplied ingress certificate',
    async () => (await import('./commands/ingress/certificates.ts')).remove,
  ),
  entry(
    'ingress certificate put',
    'Supply your own certificate to the ingress',
    async () => (await import('./commands/ingress/certificates.ts')).put,
  ),
  entry(
    'ingress certificate renew',
    'Replace a host’s ingress certificate now',
    async () => (await import('./commands/ingress/certificates.ts')).renew,
  ),
  entry(
    'ingress configure',
    'Show or change ingress settings, such as the ACME CA',
    async () => (await import('./commands/ingress/settings.ts')).configure,
  ),
  entry(
    'ingress password',
    'Generate a password for basic authentication',
    async () => (await import('./commands/ingress/certificates.ts')).password,
  ),
  entry(
    'ingress release',
    'Remove the reservation of a domain or TCP port',
    async () => (await import('./commands/ingress/settings.ts')).release,
  ),
  entry(
    'ingress reserve',
    'Reserve a domain or TCP port for a namespace',
    async () => (await import('./commands/ingress/settings.ts')).reserve,
  ),
  entry(
    'ingress status',
    'Show the ingress’s routes, backends and certificates',
    async () => (await import('./commands/ingress/status.ts')).status,
  ),
  entry(
    'job action',
    'Run an action of a job',
    async () => (await import('./commands/alloc/action.ts')).command,
  ),
  entry(
    'job allocs',
    'List the allocations of a job',
    async () => (await import('./commands/job/allocs.ts')).command,
  ),
  entry(
    'job deployments',
    'List the deployments of a job',
    async () => (await import('./commands/job/deployments.ts')).command,
  ),
  entry(
    'job dispatch',
    'Run an instance of a parameterized job',
    async () => (await import('./commands/job/dispatch.ts')).command,
  ),
  entry(
    'job eval',
    'Force an evaluation of a job',
    async () => (await import('./commands/job/eval.ts')).command,
  ),
  entry(
    'job history',
    'List the versions of a job',
    async () => (await import('./commands/job/history.ts')).command,
  ),
  entry(
    'job init',
    'Write an example job file',
    async () => (await import('./commands/job/init/init.ts')).command,
  ),
  entry('job inspect', 'Show a job as JSON', async () => (await import('./commands/job/inspect.ts')).command),
  entry(
    'job overview',
    'List jobs with their health, worst first',
    async () => (await import('./commands/job/health/overview.ts')).command,
  ),
  entry(
    'job periodic force',
    'Launch a periodic job now',
    async () => (await import('./commands/job/periodic/force.ts')).command,
  ),
  entry(
    'job periodic times',
    'Show the launch times of periodic jobs',
    async () => (await import('./commands/job/periodic/times.ts')).command,
  ),
  entry(
    'job logs',
    'Show the logs of all tasks of a job',
    async () => (await import('./commands/job/logs.ts')).command,
  ),
  entry(
    'job placement',
    'Explain pending allocations and remaining capacity',
    async () => (await import('./commands/job/health/placement.ts')).command,
  ),
  entry(
    'job plan',
    'Preview the changes that running a job would make',
    async () => (await import('./commands/job/plan.ts')).command,
  ),
  entry(
    'job promote',
    'Promote the canaries of a job',
    async () => (await import('./commands/job/promote.ts')).command,
  ),
  entry(
    'job restart',
    'Restart the allocations of a job',
    async () => (await import('./commands/job/restart/restart.ts')).command,
  ),
  entry(
    'job revert',
    'Revert a job to an earlier version',
    async () => (await import('./commands/job/revert.ts')).command,
  ),
  entry('job run', 'Run or update a job', async () => (await import('./commands/job/run.ts')).command),
  entry(
    'job scale',
    'Change the count of a task group',
    async () => (await import('./commands/scaling/job-scale.ts')).command,
  ),
  entry(
    'job scaling-events',
    'List the scaling events of a job',
    async () => (await import('./commands/scaling/job-events.ts')).command,
  ),
  entry('job start', 'Start a stopped job', async () => (await import('./commands/job/start.ts')).command),
  entry(
    'job status',
    'List jobs or show one',
    async () => (await import('./commands/job/status.ts')).command,
  ),
  entry('job stop', 'Stop jobs', async () => (await import('./commands/job/stop.ts')).command),
  entry(
    'job tag apply',
    'Tag a job version',
    async () => (await import('./commands/job/tag/apply.ts')).command,
  ),
  entry(
    'job tag unset',
    'Remove a tag from a job version',
    async () => (await import('./commands/job/tag/unset.ts')).command,
  ),
  entry(
    'job validate',
    'Validate a job file',
    async () => (await import('./commands/job/validate.ts')).command,
  ),
  entry(
    'join-token create',
    'Create a join token',
    async () => (await import('./commands/join-token/create.ts')).command,
  ),
  entry(
    'join-token delete',
    'Delete a join token',
    async () => (await import('./commands/join-token/delete.ts')).command,
  ),
  entry(
    'join-token list',
    'List the join tokens',
    async () => (await import('./commands/join-token/list.ts')).command,
  ),
  entry('join', 'Join a cluster with a token', async () => (await import('./commands/join.ts')).command),
  entry(
    'login',
    'Log in and get an ACL token',
    async () => (await import('./commands/login/login.ts')).command,
  ),
  entry(
    'mesh allow',
    'Allow one mesh service to call another',
    async () => (await import('./commands/mesh/intentions.ts')).allow,
  ),
  entry(
    'mesh ca lifetime',
    'Set the lifetime of mesh certificates',
    async () => (await import('./commands/mesh/ca.ts')).lifetime,
  ),
  entry(
    'mesh ca rotate',
    'Rotate the root of the mesh CA',
    async () => (await import('./commands/mesh/ca.ts')).rotate,
  ),
  entry(
    'mesh ca status',
    'Show the roots of the mesh CA',
    async () => (await import('./commands/mesh/ca.ts')).status,
  ),
  entry(
    'mesh deny',
    'Deny calls from one mesh service to another',
    async () => (await import('./commands/mesh/intentions.ts')).deny,
  ),
  entry(
    'mesh explain',
    'Explain whether one service can reach another',
    async () => (await import('./commands/mesh/status.ts')).explain,
  ),
  entry(
    'mesh intentions',
    'List the intentions',
    async () => (await import('./commands/mesh/intentions.ts')).list,
  ),
  entry(
    'mesh remove',
    'Remove an intention',
    async () => (await import('./commands/mesh/intentions.ts')).remove,
  ),
  entry(
    'mesh status',
    'Show the mesh services and who calls whom',
    async () => (await import('./commands/mesh/status.ts')).status,
  ),
  entry(
    'monitor',
    'Stream the logs of an agent',
    async () => (await import('./commands/monitor.ts')).command,
  ),
  entry(
    'monitor export',
    'Export the past logs of an agent',
    async () => (await import('./commands/monitor-export.ts')).command,
  ),
  entry(
    'namespace apply',
    'Create or update a namespace',
    async () => (await import('./commands/namespace/apply.ts')).command,
  ),
  entry(
    'namespace delete',
    'Delete a namespace',
    async () => (await import('./commands/namespace/delete.ts')).command,
  ),
  entry(
    'namespace inspect',
    'Show a namespace as JSON',
    async () => (await import('./commands/namespace/inspect.ts')).command,
  ),
  entry(
    'namespace list',
    'List the namespaces',
    async () => (await import('./commands/namespace/list.ts')).command,
  ),
  entry(
    'namespace status',
    'Show a namespace',
    async () => (await import('./commands/namespace/status.ts')).command,
  ),
  entry(
    'node config',
    'Show or update the server list of a client',
    async () => (await import('./commands/node/config.ts')).command,
  ),
  entry(
    'node drain',
    'Migrate allocations off a node',
    async () => (await import('./commands/node/drain.ts')).command,
  ),
  entry(
    'node eligibility',
    'Set the scheduling eligibility of a node',
    async () => (await import('./commands/node/eligibility.ts')).command,
  ),
  entry(
    'node identity get',
    "Show the claims of a node's identity",
    async () => (await import('./commands/node/identity/get.ts')).command,
  ),
  entry(
    'node identity renew',
    "Renew a node's identity",
    async () => (await import('./commands/node/identity/renew.ts')).command,
  ),
  entry(
    'node intro create',
    'Create a client introduction token',
    async () => (await import('./commands/node/intro/create.ts')).command,
  ),
  entry(
    'node meta apply',
    'Set metadata of a node',
    async () => (await import('./commands/node/meta/apply.ts')).command,
  ),
  entry(
    'node meta read',
    'Show the metadata of a node',
    async () => (await import('./commands/node/meta/read.ts')).command,
  ),
  entry(
    'node pool apply',
    'Create or update a node pool',
    async () => (await import('./commands/node/pool/apply.ts')).command,
  ),
  entry(
    'node pool delete',
    'Delete a node pool',
    async () => (await import('./commands/node/pool/delete.ts')).command,
  ),
  entry(
    'node pool info',
    'Show a node pool',
    async () => (await import('./commands/node/pool/info.ts')).command,
  ),
  entry(
    'node pool init',
    'Write an example node pool file',
    async () => (await import('./commands/node/pool/init.ts')).command,
  ),
  entry(
    'node pool jobs',
    'List the jobs of a node pool',
    async () => (await import('./commands/node/pool/jobs.ts')).command,
  ),
  entry(
    'node pool list',
    'List the node pools',
    async () => (await import('./commands/node/pool/list.ts')).command,
  ),
  entry(
    'node pool nodes',
    'List the nodes of a node pool',
    async () => (await import('./commands/node/pool/nodes.ts')).command,
  ),
  entry(
    'node revoke',
    'Revoke the identity of a node',
    async () => (await import('./commands/node/revoke.ts')).command,
  ),
  entry(
    'node status',
    'List nodes or show one',
    async () => (await import('./commands/node/status.ts')).command,
  ),
  entry(
    'notify create',
    'Send problems to a webhook, chat or email',
    async () => (await import('./commands/notify/targets.ts')).create,
  ),
  entry(
    'notify delete',
    'Delete a notification target',
    async () => (await import('./commands/notify/targets.ts')).remove,
  ),
  entry(
    'notify list',
    'List notification targets and their deliveries',
    async () => (await import('./commands/notify/targets.ts')).list,
  ),
  entry(
    'notify test',
    'Send a test message to a notification target',
    async () => (await import('./commands/notify/targets.ts')).test,
  ),
  entry(
    'operator api',
    'Send a request to the API',
    async () => (await import('./commands/operator/api.ts')).command,
  ),
  entry(
    'operator autopilot get-config',
    'Show the Autopilot configuration',
    async () => (await import('./commands/operator/autopilot-get-config.ts')).command,
  ),
  entry(
    'operator autopilot health',
    'Show the health of the servers',
    async () => (await import('./commands/operator/autopilot-health.ts')).command,
  ),
  entry(
    'operator autopilot set-config',
    'Update the Autopilot configuration',
    async () => (await import('./commands/operator/autopilot-set-config.ts')).command,
  ),
  entry(
    'operator changes',
    'List recent changes and who made them',
    async () => (await import('./commands/operator/changes.ts')).command,
  ),
  entry(
    'operator debug',
    'Collect a debug bundle',
    async () => (await import('./commands/operator/debug.ts')).command,
  ),
  entry(
    'operator gossip keyring generate',
    'Generate a gossip key',
    async () => (await import('./commands/keyring/generate.ts')).command,
  ),
  entry(
    'operator gossip keyring install',
    'Install a gossip key on all servers',
    async () => (await import('./commands/keyring/install.ts')).command,
  ),
  entry(
    'operator gossip keyring list',
    'List the gossip keys',
    async () => (await import('./commands/keyring/list.ts')).command,
  ),
  entry(
    'operator gossip keyring remove',
    'Remove a gossip key from all servers',
    async () => (await import('./commands/keyring/remove.ts')).command,
  ),
  entry(
    'operator gossip keyring rotate',
    'Rotate the gossip key on all servers',
    async () => (await import('./commands/keyring/rotate.ts')).command,
  ),
  entry(
    'operator gossip keyring use',
    'Change the primary gossip key',
    async () => (await import('./commands/keyring/use.ts')).command,
  ),
  {
    ...entry(
      'operator keyring',
      'Manage gossip keys',
      async () => (await import('./commands/keyring/legacy.ts')).command,
    ),
    listed: false,
  },
  entry(
    'operator impact',
    'Preview the impact of a drain, stop or restart',
    async () => (await import('./commands/operator/impact.ts')).command,
  ),
  entry(
    'operator metrics',
    'Print the metrics of an agent',
    async () => (await import('./commands/operator/metrics.ts')).command,
  ),
  entry(
    'operator raft list-peers',
    'List the Raft peers',
    async () => (await import('./commands/operator/raft-list-peers.ts')).command,
  ),
  entry(
    'operator raft remove-peer',
    'Remove a failed Raft peer',
    async () => (await import('./commands/operator/raft-remove-peer.ts')).command,
  ),
  entry(
    'operator raft transfer-leadership',
    'Transfer leadership to another server',
    async () => (await import('./commands/operator/raft-transfer-leadership.ts')).command,
  ),
  entry(
    'operator root keyring list',
    'List the root keys',
    async () => (await import('./commands/operator/root/keyring-list.ts')).command,
  ),
  entry(
    'operator root keyring remove',
    'Remove a root key',
    async () => (await import('./commands/operator/root/keyring-remove.ts')).command,
  ),
  entry(
    'operator root keyring rotate',
    'Rotate the root key',
    async () => (await import('./commands/operator/root/keyring-rotate.ts')).command,
  ),
  entry(
    'operator scheduler get-config',
    'Show the scheduler configuration',
    async () => (await import('./commands/operator/scheduler-get-config.ts')).command,
  ),
  entry(
    'operator scheduler set-config',
    'Update the scheduler configuration',
    async () => (await import('./commands/operator/scheduler-set-config.ts')).command,
  ),
  entry(
    'operator snapshot agent',
    'Save snapshots periodically',
    async () => (await import('./commands/operator/snapshot/agent.ts')).command,
  ),
  entry(
    'operator snapshot inspect',
    'Verify and describe a snapshot',
    async () => (await import('./commands/operator/snapshot/inspect.ts')).command,
  ),
  entry(
    'operator snapshot restore',
    'Restore a snapshot',
    async () => (await import('./commands/operator/snapshot/restore.ts')).command,
  ),
  entry(
    'operator snapshot save',
    'Save the state to a file',
    async () => (await import('./commands/operator/snapshot/save.ts')).command,
  ),
  entry(
    'plugin status',
    'List the CSI plugins, or show one',
    async () => (await import('./commands/plugin/status.ts')).command,
  ),
  entry(
    'quota apply',
    'Create or update a quota',
    async () => (await import('./commands/quota/apply.ts')).command,
  ),
  entry('quota delete', 'Delete a quota', async () => (await import('./commands/quota/delete.ts')).command),
  entry(
    'quota init',
    'Write an example quota file',
    async () => (await import('./commands/quota/init.ts')).command,
  ),
  entry(
    'quota inspect',
    'Show a quota as JSON',
    async () => (await import('./commands/quota/inspect.ts')).command,
  ),
  entry('quota list', 'List the quotas', async () => (await import('./commands/quota/list.ts')).command),
  entry(
    'quota status',
    'Show a quota and its usage',
    async () => (await import('./commands/quota/status.ts')).command,
  ),
  entry(
    'scaling policy info',
    'Show a scaling policy',
    async () => (await import('./commands/scaling/policy/info.ts')).command,
  ),
  entry(
    'scaling policy list',
    'List the scaling policies',
    async () => (await import('./commands/scaling/policy/list.ts')).command,
  ),
  entry(
    'sentinel apply',
    'Create or update a Sentinel policy',
    async () => (await import('./commands/sentinel/apply.ts')).command,
  ),
  entry(
    'sentinel delete',
    'Delete a Sentinel policy',
    async () => (await import('./commands/sentinel/delete.ts')).command,
  ),
  entry(
    'sentinel list',
    'List the Sentinel policies',
    async () => (await import('./commands/sentinel/list.ts')).command,
  ),
  entry(
    'sentinel read',
    'Show a Sentinel policy',
    async () => (await import('./commands/sentinel/read.ts')).command,
  ),
  entry(
    'sentinel test',
    'Test Sentinel policies offline',
    async () => (await import('./commands/sentinel/test.ts')).command,
  ),
  entry(
    'server force-leave',
    'Force a failed server into the left state',
    async () => (await import('./commands/server/force-leave.ts')).command,
  ),
  entry('server join', 'Join other servers', async () => (await import('./commands/server/join.ts')).command),
  entry(
    'server migrate-state',
    'Migrate server state to or from etcd',
    async () => (await import('./commands/server/migrate-state.ts')).command,
  ),
  entry(
    'server recover-state',
    'Recover a server after loss of quorum',
    async () => (await import('./commands/server/recover-state.ts')).command,
  ),
  entry(
    'server members',
    'List the servers',
    async () => (await import('./commands/server/members.ts')).command,
  ),
  entry(
    'service delete',
    'Remove an instance of a service',
    async () => (await import('./commands/service/delete.ts')).command,
  ),
  entry(
    'service info',
    'Show the instances of a service',
    async () => (await import('./commands/service/info.ts')).command,
  ),
  entry(
    'service list',
    'List the services',
    async () => (await import('./commands/service/list.ts')).command,
  ),
  entry(
    'setup consul',
    'Configure an external Consul for workload identity',
    async () => (await import('./consul/acl/setup.ts')).command,
  ),
  entry(
    'setup vault',
    'Configure Vault for workload identity',
    async () => (await import('./commands/vault/nomad-setup.ts')).command,
  ),
  entry(
    'status',
    'Show the status of an object by ID',
    async () => (await import('./commands/status.ts')).command,
  ),
  entry('system gc', 'Run garbage collection', async () => (await import('./commands/system/gc.ts')).command),
  entry(
    'system reconcile summaries',
    'Recompute job summaries',
    async () => (await import('./commands/system/reconcile-summaries.ts')).command,
  ),
  entry(
    'tls ca create',
    'Create a certificate authority',
    async () => (await import('./commands/tls/ca-create.ts')).command,
  ),
  entry(
    'tls ca info',
    'Show a CA certificate',
    async () => (await import('./commands/tls/ca-info.ts')).command,
  ),
  entry(
    'tls cert create',
    'Create a certificate for an agent or a user',
    async () => (await import('./commands/tls/cert-create.ts')).command,
  ),
  entry(
    'tls status',
    'Show the TLS status of all agents',
    async () => (await import('./commands/tls/status.ts')).command,
  ),
  entry(
    'tls cert info',
    'Show a certificate',
    async () => (await import('./commands/tls/cert-info.ts')).command,
  ),
  entry(
    'tls migrate',
    'Switch a running cluster to TLS',
    async () => (await import('./commands/tls/migrate.ts')).command,
  ),
  entry('ui', 'Open the web UI', async () => (await import('./commands/ui.ts')).command),
  entry(
    'up',
    'Start a secure cluster on this machine',
    async () => (await import('./commands/up.ts')).command,
  ),
  entry('var get', 'Print a variable', async () => (await import('./commands/var/get.ts')).command),
  entry(
    'var init',
    'Write an example variable file',
    async () => (await import('./commands/var/init.ts')).command,
  ),
  entry('var list', 'List the variables', async () => (await import('./commands/var/list.ts')).command),
  entry(
    'var lock',
    'Run a command while holding a lock',
    async () => (await import('./commands/var/lock.ts')).command,
  ),
  entry('var purge', 'Delete a variable', async () => (await import('./commands/var/purge.ts')).command),
  entry('var put', 'Store a variable', async () => (await import('./commands/var/put.ts')).command),
  entry(
    'vault setup',
    'Configure Vault for workload identity',
    async () => (await import('./commands/vault/setup.ts')).command,
  ),
  entry('version', 'Print the version', async () => (await import('./commands/version.ts')).command),
  entry(
    'volume claim delete',
    'Delete a sticky volume claim',
    async () => (await import('./commands/volume/claim/delete.ts')).command,
  ),
  entry(
    'volume claim list',
    'List sticky volume claims',
    async () => (await import('./commands/volume/claim/list.ts')).command,
  ),
  entry(
    'volume create',
    'Create a volume',
    async () => (await import('./commands/volume/create.ts')).command,
  ),
  entry(
    'volume delete',
    'Delete a volume',
    async () => (await import('./commands/volume/delete.ts')).command,
  ),
  entry(
    'volume deregister',
    'Deregister a CSI volume',
    async () => (await import('./commands/volume/deregister.ts')).command,
  ),
  entry(
    'volume detach',
    'Detach a CSI volume from a node',
    async () => (await import('./commands/volume/detach.ts')).command,
  ),
  entry(
    'volume init',
    'Write an example volume file',
    async () => (await import('./commands/volume/init.ts')).command,
  ),
  entry(
    'volume register',
    'Register an existing volume',
    async () => (await import('./commands/volume/register.ts')).command,
  ),
  entry(
    'volume snapshot create',
    'Create a snapshot of a CSI volume',
    async () => (await import('./commands/volume/snapshot/create.ts')).command,
  ),
  entry(
    'volume snapshot delete',
    'Delete a snapshot',
    async () => (await import('./commands/volume/snapshot/delete.ts')).command,
  ),
  entry(
    'volume snapshot list',
    'List the snapshots of a plugin',
    async () => (await import('./commands/volume/snapshot/list.ts')).command,
  ),
  entry(
    'volume status',
    'List volumes, or show one',
    async () => (await import('./commands/volume/status.ts')).command,
  ),
];

interface Alias {
  readonly name: string;
  readonly of: string;
  readonly listed: boolean;
  readonly deprecated?: boolean;
}

/** Legacy names and shortcuts. */
const aliases: readonly Alias[] = [
  { name: 'action', of: 'job action', listed: true },
  { name: 'alloc-status', of: 'alloc status', listed: false },
  { name: 'client-config', of: 'node config', listed: false, deprecated: true },
  { name: 'debug', of: 'operator debug', listed: false },
  { name: 'eval-status', of: 'eval status', listed: false },
  { name: 'fs', of: 'alloc fs', listed: true },
  { name: 'init', of: 'job init', listed: true },
  { name: 'inspect', of: 'job inspect', listed: true },
  { name: 'keygen', of: 'operator gossip keyring generate', listed: false },
  { name: 'keyring', of: 'operator keyring', listed: false },
  { name: 'keyring install', of: 'operator gossip keyring install', listed: false },
  { name: 'keyring list', of: 'operator gossip keyring list', listed: false },
  { name: 'keyring remove', of: 'operator gossip keyring remove', listed: false },
  { name: 'keyring use', of: 'operator gossip keyring use', listed: false },
  { name: 'logs', of: 'alloc logs', listed: true },
  { name: 'exec', of: 'alloc exec', listed: true },
  { name: 'namespace create', of: 'namespace apply', listed: false },
  { name: 'node-drain', of: 'node drain', listed: false },
  { name: 'node-status', of: 'node status', listed: false },
  { name: 'operator keygen', of: 'operator gossip keyring generate', listed: false },
  { name: 'plan', of: 'job plan', listed: true },
  { name: 'run', of: 'job run', listed: true },
  { name: 'server-force-leave', of: 'server force-leave', listed: false, deprecated: true },
  { name: 'server-join', of: 'server join', listed: false, deprecated: true },
  { name: 'server-members', of: 'server members', listed: false, deprecated: true },
  { name: 'start', of: 'job start', listed: true },
  { name: 'stop', of: 'job stop', listed: true },
  { name: 'validate', of: 'job validate', listed: true },
];

function withAliases(): readonly CommandEntry[] {
  const byName = new Map(commands.map((command) => [command.name, command]));
  const extra = aliases.map(({ name, of, listed, deprecated }): CommandEntry => {
    const target = byName.get(of);
    if (!target) throw new Error(`alias "${name}" of an unknown command "${of}"`);
    const warning = deprecated ? { deprecated: `"serai ${name}" is an old name: use "serai ${of}"` } : {};
    return { ...target, name, listed, ...warning };
  });
  return [...commands, ...extra, ...consulCommands];
}

/** All commands, including aliases and the Consul-compatible ones. */
export const commandTable: readonly CommandEntry[] = withAliases();

/** The result of looking up a command line: a command, a command group, an unsupported command, or no match. */
export type Resolution =
  | { readonly kind: 'command'; readonly entry: CommandEntry; readonly rest: readonly string[] }
  | {
      readonly kind: 'group';
      readonly name: string;
      readonly unknown: string | undefined;
      readonly suggestion: string;
    }
  /** A known command that is unsupported by design. `instead` names the alternative. */
  | { readonly kind: 'absent'; readonly name: string; readonly instead: string }
  | { readonly kind: 'none'; readonly suggestion: string };

/** Finds the command or group with the longest name that matches the start of `argv`. */
export function resolveCommand(argv: readonly string[]): Resolution {
  const absent = argv.slice(0, 2).join(' ');
  const instead = unsupportedConsulCommands.get(absent);
  if (instead !== undefined) return { kind: 'absent', name: absent, instead };
  const longest = Math.max(...commandTable.map((command) => command.name.split(' ').length));
  for (let words = Math.min(longest, argv.length); words > 0; words--) {
    const name = argv.slice(0, words).join(' ');
    const found = commandTable.find((command) => command.name === name);
    if (found) return { kind: 'command', entry: found, rest: argv.slice(words) };
    if (commandTable.some((command) => command.name.startsWith(`${name} `))) {
      return { kind: 'group', name, unknown: argv[words], suggestion: suggest(argv[words], `${name} `) };
    }
  }
  return { kind: 'none', suggestion: suggest(argv[0], '') };
}

/** Returns a "did you mean" suffix with the subcommand of `prefix` closest to `word`, or ''. */
function suggest(word: string | undefined, prefix: string): string {
  if (word === undefined) return '';
  const words = commandTable
    .filter((command) => command.name.startsWith(prefix))
    .map((command) => command.name.slice(prefix.length).split(' ')[0] ?? '');
  const near = closestMatch(word, [...new Set(words)]);
  return near === undefined ? '' : `; did you mean "${prefix}${near}"?`;
}
