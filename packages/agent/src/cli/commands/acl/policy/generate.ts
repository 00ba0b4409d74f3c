// SPDX-License-Identifier: MPL-2.0

import { generatePolicy, permissionsOfAuditLine, type UsedPermission } from '#acl';
import { type LoggedCall, linesOf, outcomeOf, readCall, stages } from '#audit';
import { type Command, UsageError } from '../../../command.ts';
import { logFiles, logFlags } from '../../audit/log-files.ts';

export const command: Command = {
  usage: 'acl policy generate -token=<accessor id> [options] [file ...]',
  help: `
Proposes the smallest policy that allows what a token did, as the audit log has it. Give an application a token with more
rights than it needs, let it do all it does, then replace its policy by this one.

Without files it is the log of the agent that "serai up" started; the logs of several agents can be given together. Read what
is proposed before it is used: it allows what was done, good or bad.`,
  flags: {
    token: {
      kind: 'text',
      hint: 'id',
      help: 'Accessor ID of the token, or its beginning; "anonymous" for none.',
    },
    ...logFlags,
  },
  usesApi: false,
  run: async (context, flags, args) => {
    const accessor = flags.text('token');
    if (accessor === '') throw new UsageError('Must specify the accessor ID of a token with -token');
    const { files } = await logFiles(context, flags, args);
    const used: UsedPermission[] = [];
    const unclear = new Set<string>();
    const managing = new Set<string>();
    const accessors = new Set<string>();
    let calls = 0;
    for await (const { text } of linesOf(files)) {
      const call = readCall(text);
      if (!call || !isWanted(call, accessor)) continue;
      calls += 1;
      accessors.add(call.accessorId);
      const rights = permissionsOfAuditLine(call);
      if (rights?.some((each) => each.on === 'management')) managing.add(call.operation);
      if (rights) used.push(...rights);
      else unclear.add(`${call.operation} (needs ${call.capability})`);
    }
    if (accessors.size > 1)
      throw new UsageError(`${accessor} is the beginning of several tokens: ${[...accessors].join(', ')}`);
    if (calls === 0) {
      context.ui.error(`The log has no call of ${accessor} that was allowed.`);
      return 1;
    }
    context.ui.output(generatePolicy(used).trimEnd() || '# What was done needs no rights.');
    if (managing.size > 0)
      context.ui.warn(`Only a management token may do: ${[...managing].sort().join(', ')}`);
    for (const each of unclear)
      context.ui.warn(`Not covered, since the log does not say which object it was: ${each}`);
    return 0;
  },
};

function isWanted(call: LoggedCall, accessor: string): boolean {
  return (
    call.stage === stages.complete && call.accessorId.startsWith(accessor) && outcomeOf(call) !== 'denied'
  );
}
