// SPDX-License-Identifier: MPL-2.0
// The `acl policy` commands that read and write the cluster's policies.

import { basename } from 'node:path';
import { ACLPolicy, ApiError, JobACL, make, routes, unlessStatus } from '@serai/api';
import { UsageError } from '#base';
import type { ApiFlag } from '../../../api-flags.ts';
import { type CommandContext, defineCommand } from '../../../command.ts';
import { exactArgs, readDocument } from '../../../common-flags.ts';
import { connect } from '../../../connection/api.ts';
import { attempting } from '../../../failure.ts';
import type { FlagSpecs, Flags } from '../../../flags.ts';
import { type Guarded, guardDeletion, guardFlags, guardWrite } from '../../../guard.ts';
import { listCommand, showCommand } from '../../../verbs.ts';
import { policyText } from '../show.ts';

/** The flags of `acl policy apply` and `create`. */
const policyFlags = {
  description: { kind: 'text', help: 'Description of the policy.' },
  job: {
    kind: 'text',
    hint: 'id',
    help: 'Attach the policy to this job of the namespace. An empty value detaches it.',
  },
  group: { kind: 'text', help: 'Attach the policy to this group of the job only.' },
  task: { kind: 'text', help: 'Attach the policy to this task of the group only.' },
  ...guardFlags,
} satisfies FlagSpecs;

/**
 * Returns the job, group and task that the `-job`, `-group` and `-task` flags attach an ACL policy to: null
 * to detach it, and undefined to keep its attachment.
 */
function policyWorkload(
  context: CommandContext,
  flags: Flags<'job' | 'group' | 'task' | ApiFlag>,
  options: { readonly attach: boolean },
): JobACL | null | undefined {
  const JobID = flags.text('job');
  const Group = flags.text('group');
  const Task = flags.text('task');
  if (Group !== '' && JobID === '') throw new UsageError('-group needs -job');
  if (Task !== '' && Group === '') throw new UsageError('-task needs -group');
  if (JobID === '*') {
    context.ui.warn(
      '-job "*" is ignored: a policy applies to every token that references it. -job attaches it to the tasks of one job.',
    );
    return undefined;
  }
  if (!options.attach) return undefined;
  if (JobID === '' && !flags.has('namespace')) return null;
  const Namespace = connect(context, flags).namespace;
  return make(JobACL, { Namespace, JobID, Group, Task });
}

interface PolicyFile {
  readonly name: string;
  readonly path: string;
  /** Undefined keeps the stored one, as for `workload`. */
  readonly description: string | undefined;
  readonly workload: JobACL | null | undefined;
}

/** Reads an ACL policy file, writes the policy to the servers, and prints warnings and the result. */
async function applyPolicy(
  { context, api, flags }: { readonly context: CommandContext } & Pick<Guarded, 'api' | 'flags'>,
  { name, path, description, workload }: PolicyFile,
): Promise<void> {
  const Rules = await readDocument(context, path, 'policy');
  const reading = unlessStatus([404], api.client.value(routes.aclPolicies.get, { params: { name } }));
  const stored = await attempting('Error writing ACL policy', reading);
  const body = make(ACLPolicy, {
    Name: name,
    Description: description ?? stored?.Description ?? '',
    Rules,
    JobACL: workload === undefined ? (stored?.JobACL ?? null) : workload,
  });
  await guardWrite({ ...context, api, flags }, 'policy', body);
  const response = await attempting(
    'Error writing ACL policy',
    api.client.value(routes.aclPolicies.put, { params: { name }, body }),
  );
  for (const warning of response?.Warnings ?? []) context.ui.warn(warning);
  context.ui.output(`Successfully wrote ${JSON.stringify(name)} ACL policy!`);
}

/** The `serai acl policy apply` command. */
export const apply = defineCommand({
  usage: 'acl policy apply [options] <name> <path>',
  help: `
Creates or updates an ACL policy from an HCL or JSON file. Use "-" for standard input.

-namespace, -job, -group and -task attach the policy to workloads, whose tasks then have its permissions without a
token. Each takes an exact name. -namespace alone attaches it to every job in that namespace. -group requires -job, and
-task requires -group. An update without these flags keeps the attachment.`,
  flags: policyFlags,
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 2, 'the name of the policy and the path of its file');
    const [name = '', path = ''] = args;
    if (flags.text('job') === '*')
      throw new UsageError(
        '-job takes an exact name. To attach the policy to every job, pass only -namespace',
      );
    const api = connect(context, flags);
    const workload = policyWorkload(context, flags, { attach: flags.has('namespace') || flags.has('job') });
    await applyPolicy(
      { context, api, flags },
      { name, path, description: flags.has('description') ? flags.text('description') : undefined, workload },
    );
    return 0;
  },
});

/** The `serai acl policy create` command. */
export const create = defineCommand({
  usage: 'acl policy create [options] <path>',
  help: `
Creates or updates an ACL policy from an HCL or JSON file. The name defaults to the file name without its extension:
deployer-policy.hcl creates the policy deployer-policy. "acl policy apply" does the same but takes the name as its
first argument.

The file defines what the policy allows and in which namespaces. -namespace does not change that: with -job, it is the
namespace of the job whose tasks get the permissions.`,
  flags: {
    name: { kind: 'text', help: 'Name of the policy.', alias: 'policy-name' },
    ...policyFlags,
  },
  usesApi: true,
  run: async (context, flags, args) => {
    const [last, first, ...more] = [...args].reverse();
    if (last === undefined || more.length > 0) {
      throw new UsageError('This command takes the path of a file, optionally preceded by a name');
    }
    if (first !== undefined && flags.has('name')) throw new UsageError('The name is given twice');
    const name = first ?? (flags.text('name') || nameOf(last));
    const api = connect(context, flags);
    const workload = policyWorkload(context, flags, { attach: flags.has('job') });
    await applyPolicy(
      { context, api, flags },
      {
        name,
        path: last,
        description: flags.has('description') ? flags.text('description') : undefined,
        workload,
      },
    );
    return 0;
  },
});

function nameOf(path: string): string {
  if (path === '-') throw new UsageError('A policy from standard input needs -name');
  return basename(path).replace(/\.(hcl|json|policy|nomad)$/, '');
}

/** The `serai acl policy delete` command. */
export const remove = defineCommand({
  usage: 'acl policy delete [options] <name>',
  help: `
Deletes an ACL policy, removes it from tokens and roles, and deletes its binding rules, invitations and catalog policy. So a
new policy of the same name inherits nothing.`,
  flags: {
    cascade: {
      kind: 'bool',
      help: 'Accept that the logins through its binding rules are revoked.',
    },
    ...guardFlags,
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the name of the policy');
    const name = args[0] ?? '';
    const api = connect(context, flags);
    const { client } = api;
    const cascade = flags.bool('cascade');
    await guardDeletion({ ...context, api, flags }, 'policy', name, cascade);
    // As in Nomad, deleting an unknown policy succeeds, which would hide a mistyped name.
    const isMissing = await client.value(routes.aclPolicies.get, { params: { name } }).then(
      () => false,
      (error: unknown) => error instanceof ApiError && error.status === 404,
    );
    await attempting(
      'Error deleting ACL policy',
      client.value(routes.aclPolicies.delete, { params: { name }, query: { cascade: true } }),
    );
    if (isMissing)
      context.ui.warn(
        `Policy ${JSON.stringify(name)} does not exist. Check its name with "serai acl policy list".`,
      );
    else context.ui.output(`Successfully deleted ${name} policy!`);
    return 0;
  },
});

/** The `serai acl policy info` command. */
export const info = showCommand({
  usage: 'acl policy info [options] <name>',
  help: 'Shows the rules of an ACL policy and the workloads that it is attached to.',
  argument: 'the name of the policy',
  attempt: 'Error fetching info on ACL policy',
  route: routes.aclPolicies.get,
  input: ({ argument: name }) => ({ params: { name } }),
  text: (policy, { ui }) => policyText(policy, ui),
});

/** The `serai acl policy list` command. */
export const list = listCommand({
  usage: 'acl policy list [options]',
  help: 'Lists ACL policies. A management token sees all policies; other tokens see their own.',
  route: routes.aclPolicies.list,
  empty: 'No policies found',
  columns: { Name: (policy) => policy.Name, Description: (policy) => policy.Description },
});

/** The `serai acl policy self` command. */
export const self = listCommand({
  usage: 'acl policy self [options]',
  help: 'Lists the ACL policies of the current token and its roles. A management token has none.',
  route: routes.aclPolicies.self,
  empty: 'No policies found',
  columns: { Name: (policy) => policy.Name, Description: (policy) => policy.Description },
});
