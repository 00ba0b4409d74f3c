// SPDX-License-Identifier: MPL-2.0

import { type ACLExplanation, routes } from '@serai/api';
import { parseAction } from '#acl';
import { UsageError } from '#base';
import { type CommandContext, defineCommand } from '../../command.ts';
import { jsonFlag } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { findTokenAccessorId } from '../../connection/find-acl.ts';
import { formatJson } from '../../output/format.ts';
import { formatKeyValue } from '../../output/ui.ts';

/** Matches the request ID in the response to a denied request. */
const requestId = /^[0-9a-f]{16}$/;
/** Matches an operation name from the audit log, such as `job.register`. */
const operation = /^[a-z-]+\.[a-z-]+\b/;

/** The `serai acl explain` command. */
export const command = defineCommand({
  usage: 'acl explain [options] <action | request id>',
  help: `
Explains whether a token can perform an action: the required capability, the policy rule that decides, and a rule that
would allow it.

Write the action in policy terms:

    serai acl explain submit-job on namespace prod
    serai acl explain -accessor 3b2c… read on variable app/db of namespace prod

or as an operation from the audit log:

    serai acl explain job.register on namespace prod

The command checks the current token (-token or NOMAD_TOKEN). Checking another token with -accessor requires a
management token.

Given the ID of a denied request, it explains the denial. This requires a management token or the operator capability
audit-read.

Exits with 0 if the action is allowed and 2 if it is denied. Explaining a request ID exits with 0.`,
  flags: {
    accessor: {
      kind: 'text',
      hint: 'id',
      help: 'Accessor ID, or ID prefix, of the token to check.',
    },
    ...jsonFlag,
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    const text = args.join(' ');
    if (text === '') throw new UsageError('Must specify an action, such as "submit-job on namespace prod"');
    const api = connect(context, flags);
    const { client } = api;
    if (requestId.test(text)) {
      const refusal = await client.value(routes.aclExplain.refusal, { params: { id: text } });
      if (flags.bool('json')) context.ui.output(formatJson(refusal));
      else {
        const { Time, Operation, RemoteAddress } = refusal;
        const about: (readonly [string, string])[] = [
          ['Time', Time],
          ['Operation', Operation],
        ];
        if (RemoteAddress !== '') about.push(['Address', RemoteAddress]);
        show(context, { ...refusal, Allowed: false }, about);
      }
      return 0;
    }
    // Only the agent can validate operation names.
    if (!operation.test(text)) parseAction(text);
    const accessor = flags.has('accessor') ? await findTokenAccessorId(api, flags.text('accessor')) : '';
    const explanation = await client.value(routes.aclExplain.action, { query: { action: text, accessor } });
    if (flags.bool('json')) context.ui.output(formatJson(explanation));
    else show(context, explanation);
    return explanation.Allowed ? 0 : 2;
  },
});

function show(
  { ui }: CommandContext,
  { Allowed, AccessorID, TokenName, Needed, Rule, Remedy }: ACLExplanation,
  about: readonly (readonly [string, string])[] = [],
): void {
  const rule = Rule ? `${Rule.Block} (policy ${Rule.Policy}, line ${Rule.Line})` : noRule(Allowed, Needed);
  ui.output(
    formatKeyValue([
      ['Decision', Allowed ? 'allowed' : 'refused'],
      ['Needed', Needed],
      ['Token', TokenName === '' ? AccessorID : `${AccessorID} (${TokenName})`],
      ...about,
      ['Rule', rule],
      ...(Rule ? [['Grants', (Rule.Grants ?? []).join(', ')] as const] : []),
    ]),
  );
  if (Remedy !== '')
    ui.output(`\n${Remedy.startsWith('#') ? '' : 'A policy that would allow it:\n\n'}${Remedy.trimEnd()}`);
}

function noRule(allowed: boolean, needed: string): string {
  if (!allowed) return 'no rule in its policies matches';
  return needed === 'any token' ? 'none needed' : 'none needed: a management token';
}
