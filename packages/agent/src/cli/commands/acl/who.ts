// SPDX-License-Identifier: MPL-2.0

import { type ACLAccess, type ACLWho, isIndirect, routes } from '@serai/api';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { formatUntil } from '../../output/format.ts';
import { formatList } from '../../output/ui.ts';

/** The `serai acl who` command. */
export const command = defineCommand({
  usage: 'acl who [options] <action>',
  help: `
Lists the tokens, tasks, roles and policies that allow an action. Write the action as for "acl explain":

    serai acl who "submit-job on namespace prod"
    serai acl who "variable.get on variable nomad/jobs/web"

The readers of a variable include those who can get it indirectly: by submitting a job that may read it, by opening a
shell in such a task or reading its files, or by controlling a node. "acl token delete -cascade" counts the same.

Requires a management token or the operator capability audit-read. Exits with 2 if the list is too long to be complete.`,
  flags: { ...dataFlags },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the action');
    const { client } = connect(context, flags);
    const found = await client.value(routes.aclExplain.who, { query: { action: args[0] ?? '' } });
    if (!(await printData(context, flags, { value: found, schema: schemaOf(routes.aclExplain.who) })))
      context.ui.output(whoText(found, context.clock.nowMs()));
    if (!found.More) return 0;
    context.ui.warn(
      'The list is incomplete: more tokens or tasks have access. The policies and roles are complete.',
    );
    return 2;
  },
});

/** Describes how a token or task gets access. `withoutPolicy` labels access that no policy grants, such as "management". */
function accessText(ways: readonly ACLAccess[] | null, withoutPolicy: string): string {
  const texts = (ways ?? []).map(({ Via, Capabilities, Namespace, Policy }) => {
    const source = Policy === '' ? withoutPolicy : `policy ${Policy}`;
    const through = Via === 'node' ? 'control of a node' : 'tasks';
    return Via === 'direct'
      ? source
      : `indirectly, through ${through}: ${Capabilities?.join(', ')} in namespace ${Namespace} (${source})`;
  });
  return texts.join('; ') || withoutPolicy;
}

function whoText({ Needed, Tokens, Tasks, Policies, Roles, IndirectRoles }: ACLWho, nowMs: number): string {
  const tokens = (Tokens ?? []).map(({ AccessorID, Name, Type, Access, ExpirationTime }) => [
    AccessorID,
    Name,
    accessText(Access, Type),
    ExpirationTime === null ? 'never' : formatUntil(Date.parse(ExpirationTime), nowMs),
  ]);
  const tasks = (Tasks ?? []).map(({ Namespace, JobID, Group, Task, Access }) => [
    Namespace,
    JobID,
    Group,
    Task,
    accessText(Access, 'workload identity'),
  ]);
  const policies = (Policies ?? []).map(({ Name, Job, Access }) => {
    const notes = [Job && `tasks of ${Job}`, isIndirect(Access) && 'indirectly'].filter(Boolean);
    return notes.length === 0 ? Name : `${Name} (${notes.join(', ')})`;
  });
  const roles = (Roles ?? []).map((name) => (IndirectRoles?.includes(name) ? `${name} (indirectly)` : name));
  return [
    `${Needed}:`,
    tokens.length === 0
      ? 'No token allows this action'
      : formatList([['Accessor ID', 'Name', 'Allowed By', 'Expires'], ...tokens]),
    ...(tasks.length > 0
      ? ['', formatList([['Namespace', 'Job', 'Group', 'Task', 'Allowed By'], ...tasks])]
      : []),
    ...(policies.length > 0 ? ['', `Policies: ${policies.join(', ')}`] : []),
    ...(roles.length > 0 ? [`Roles: ${roles.join(', ')}`] : []),
  ].join('\n');
}
