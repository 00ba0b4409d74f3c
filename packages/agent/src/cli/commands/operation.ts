// SPDX-License-Identifier: MPL-2.0

import { isOperationOpen, type Operation, routes } from '@serai/api';
import { defineCommand } from '../command.ts';
import { exactArgs } from '../common-flags.ts';
import { type Api, connect } from '../connection/api.ts';
import { activityOf, followOperation, outcomeOf, reportOutcome } from '../operations/follow.ts';
import { progressText } from '../operations/progress.ts';
import { formatAge, formatTime, shortId } from '../output/format.ts';
import { formatKeyValue, formatList } from '../output/ui.ts';
import { changeCommand, listCommand, showCommand } from '../verbs.ts';

const idArgument = 'the ID of the operation';

const scopeOf = ({ namespace, namespaceGiven }: Api): string => (namespaceGiven ? namespace : '*');
const starterOf = ({ StartedBy }: Operation): string => StartedBy || 'the servers';

async function findOperation({ client }: Api, prefix: string): Promise<Operation> {
  const matches =
    prefix === '' ? [] : await client.value(routes.operation.list, { options: { namespace: '*', prefix } });
  const [found, other] = matches ?? [];
  if (found && !other) return found;
  throw new Error(
    `${found ? 'More than one' : 'No'} operation has the ID prefix ${JSON.stringify(prefix)}: see "serai operation list"`,
  );
}

const requestFor = ({ ID, Namespace }: Operation) => ({
  params: { id: ID },
  options: { namespace: Namespace || 'default' },
});

/** The `serai operation list` command. */
export const list = listCommand({
  usage: 'operation list [options]',
  help: 'Lists the unfinished and recent operations that the token may see, newest first.',
  route: routes.operation.list,
  input: ({ api }) => ({ options: { namespace: scopeOf(api) } }),
  empty: 'No operations',
  columns: {
    ID: ({ ID }) => shortId(ID),
    Namespace: ({ Namespace }) => Namespace,
    Operation: ({ Description }) => Description,
    'Started By': starterOf,
    Created: ({ Created }, { clock }) => formatAge(Date.parse(Created), clock.nowMs()),
    Status: ({ Status }) => Status,
  },
});

/** The `serai operation status` command. */
export const status = showCommand({
  usage: 'operation status [options] <id>',
  help: 'Shows an operation with its steps and its log.',
  argument: idArgument,
  route: routes.operation.get,
  input: async ({ api, argument }) => requestFor(await findOperation(api, argument)),
  text: statusText,
});

function statusText(operation: Operation): string {
  const { Steps, Position, Status, Log, Progress } = operation;
  const facts: [string, string][] = [
    ['ID', operation.ID],
    ['Operation', operation.Description],
    ['Namespace', operation.Namespace],
    ['Started By', starterOf(operation)],
    ['Created', formatTime(Date.parse(operation.Created))],
    ['Status', Status],
  ];
  const steps = (Steps ?? []).map(({ Description }, at) => [
    Description,
    at < Position ? 'done' : at === Position ? Status : 'not begun',
  ]);
  const lines = [
    ...(Log ?? []).map(({ Time, Text }) => `${formatTime(Date.parse(Time))}  ${Text}`),
    ...(Progress ?? []).map(progressText),
    isOperationOpen(operation) ? operation.Error || activityOf(operation) : outcomeOf(operation),
  ];
  return [formatKeyValue(facts), formatList([['Step', 'Status'], ...steps]), lines.join('\n')].join('\n\n');
}

/** The `serai operation follow` command. */
export const follow = defineCommand({
  usage: 'operation follow [options] <id>',
  help: `
Prints the progress of an operation until it ends. Ctrl-C does not affect the operation. Exits with 0 if it succeeded,
1 if it failed or was canceled, and 2 if it has done its work but not everything is in effect.`,
  flags: {},
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, idArgument);
    const api = connect(context, flags);
    const operation = await findOperation(api, args[0] ?? '');
    return reportOutcome(context, await followOperation(context, api, { operation, isWatching: true }));
  },
});

/** The `serai operation cancel` command. */
export const cancel = defineCommand({
  usage: 'operation cancel [options] <id>',
  help: `
Cancels an operation, and waits until the servers have undone it. It needs the permissions that starting it needs.

An operation that has begun a step that cannot be undone, such as replacing a volume's data, finishes instead.

If a Compose release is already being undone, this ends the waiting: a running migration is interrupted, and the next
command need not wait until the previous release is healthy.`,
  flags: { detach: { kind: 'bool', help: 'Return without waiting for the operation to be undone.' } },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, idArgument);
    const api = connect(context, flags);
    const operation = await api.client.value(
      routes.operation.cancel,
      requestFor(await findOperation(api, args[0] ?? '')),
    );
    context.ui.output(`==> Canceling the ${operation.Description}`);
    if (flags.bool('detach')) return 0;

    const ended = await followOperation(context, api, { operation, isWatching: true });
    // An operation whose undo is canceled may have failed before.
    const isCanceled =
      ended.Status === 'canceled' || (operation.Status === 'undoing' && ended.UndoError === '');
    context.ui[isCanceled ? 'output' : 'error'](`==> ${outcomeOf(ended)}`);
    return isCanceled ? 0 : 1;
  },
});

/** The `serai operation resolve` command. */
export const resolve = changeCommand({
  usage: 'operation resolve [options] <id>',
  help: `
Reports that you have done by other means what a lockout waits for, such as revoking Vault tokens, or what a failed one
has left undone. The servers do not verify it. Usually, run the command that "serai attention" names instead.

For any other operation, it dismisses the issue about a failure that nobody was following.`,
  argument: idArgument,
  change: async ({ api, argument }) => {
    const request = requestFor(await findOperation(api, argument));
    return `Resolved the ${(await api.client.value(routes.operation.resolve, request)).Description}`;
  },
});
