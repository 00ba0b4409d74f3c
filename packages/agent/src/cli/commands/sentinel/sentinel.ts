// SPDX-License-Identifier: MPL-2.0
// The `sentinel` commands that read and delete a stored policy.

import { routes, unlessStatus } from '@serai/api';
import { AppError } from '#base';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import type { Flags } from '../../flags.ts';
import { formatKeyValue } from '../../output/ui.ts';
import { changeCommand } from '../../verbs.ts';

/** Returns the stored name of a policy. With -namespace, it finds only one that was applied to that namespace. */
async function storedName({ client }: Api, flags: Flags<'namespace'>, given: string): Promise<string> {
  const namespace = flags.has('namespace') ? flags.text('namespace') : '';
  if (namespace === '') return given;
  for (const name of [`${given}-${namespace}`, given]) {
    const policy = await unlessStatus([404], client.value(routes.sentinel.get, { params: { name } }));
    if (policy?.Namespace === namespace) return name;
  }
  throw new AppError(
    'not-found',
    `the namespace ${JSON.stringify(namespace)} has no policy ${JSON.stringify(given)} of its own: see "serai sentinel list"`,
  );
}

/** The `serai sentinel read` command. */
export const read = defineCommand({
  usage: 'sentinel read [options] <name>',
  help: 'Shows a Sentinel policy and its source. With -namespace, it shows the one that was applied to that namespace.',
  flags: { raw: { kind: 'bool', help: 'Print only the source.' } },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the name of the policy');
    const api = connect(context, flags);
    const name = await storedName(api, flags, args[0] ?? '');
    const policy = await api.client.value(routes.sentinel.get, { params: { name } });
    const text = (policy.Policy ?? '').trimEnd();
    if (flags.bool('raw')) {
      context.ui.output(text);
      return 0;
    }
    const namespace = policy.Namespace ? [['Namespace', policy.Namespace] as const] : [];
    context.ui.output(
      formatKeyValue([
        ['Name', policy.Name],
        ['Scope', policy.Scope],
        ['Enforcement Level', policy.EnforcementLevel],
        ['Description', policy.Description],
        ...namespace,
      ]),
    );
    context.ui.output(`Policy:\n\n${text}`);
    return 0;
  },
});

/** The `serai sentinel delete` command. */
export const remove = changeCommand({
  usage: 'sentinel delete [options] <name>',
  help: 'Deletes a Sentinel policy. With -namespace, it deletes the one that was applied to that namespace.',
  argument: 'the name of the policy',
  attempt: 'Error deleting Sentinel policy',
  change: async ({ api, flags, argument }) => {
    const name = await storedName(api, flags, argument);
    await api.client.value(routes.sentinel.delete, { params: { name } });
    return `Successfully deleted ${JSON.stringify(name)} Sentinel policy!`;
  },
});
