// SPDX-License-Identifier: MPL-2.0

import { type NotifyTarget, routes, unlessStatus } from '@serai/api';
import { UsageError } from '#base';
import { maxPemBytes } from '#pki';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { formatAge } from '../../output/format.ts';
import { formatList } from '../../output/ui.ts';
import { changeCommand } from '../../verbs.ts';

/** Maximum size in bytes of a notification URL on standard input. */
const maxUrlInputBytes = 4_096;

const splitCommas = (values: readonly string[]): string[] =>
  values
    .flatMap((value) => value.split(','))
    .map((value) => value.trim())
    .filter(Boolean);

/** The `serai notify create` command. */
export const create = defineCommand({
  usage: 'notify create [options] -name=<name> -url=<url>',
  help: `
Creates a notification target. It is told when a problem that "serai attention" reports begins, and when it is resolved.
Without -namespaces it also gets high security findings and bursts of denied requests, and needs a management token.

With -format=ping, it gets no alerts, but a GET request every 30 seconds while the region has a leader. An outside monitor
can then report the loss of all servers.

The URL is stored encrypted and never shown again. For a JSON webhook, the command prints the secret that signs its
requests, once.`,
  flags: {
    name: { kind: 'text', hint: 'name', help: 'Name of the target.' },
    url: {
      kind: 'text',
      hint: 'url',
      help: 'An http(s):// or smtp(s):// URL, or "-" to read it from standard input.',
    },
    format: {
      kind: 'text',
      hint: 'format',
      help: 'Message format: webhook, slack, discord, ntfy, email or ping. Defaults to what the URL implies, or webhook.',
    },
    severity: {
      kind: 'text',
      default: 'medium',
      hint: 'level',
      help: 'Lowest severity to send: high, medium or low.',
    },
    namespaces: {
      kind: 'list',
      hint: 'names',
      help: 'Send only the problems of jobs in these namespaces, separated by commas, or "*" for all.',
    },
    from: { kind: 'text', hint: 'address', help: 'Sender of an email.' },
    to: { kind: 'list', hint: 'address', help: 'Recipient of an email.' },
    'receiver-ca': {
      kind: 'text',
      hint: 'file',
      help: 'PEM file of the CA that signed the receiver’s certificate.',
    },
    replace: {
      kind: 'bool',
      help: 'Change an existing target. It keeps the settings that you omit, its signing secret, and the queued alerts of the namespaces that it still covers.',
    },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const name = flags.text('name');
    const url = flags.text('url');
    const ca = flags.text('receiver-ca');
    if (name === '' || (url === '' && !flags.bool('replace')))
      throw new UsageError('-name and -url are required');
    // An unset shell variable must not give a target the problems of all namespaces.
    if (flags.has('namespaces') && splitCommas(flags.list('namespaces')).length === 0)
      throw new UsageError('-namespaces is empty: name them, or pass "*" for all');
    // The general flag would be ignored, and the target would get the problems of all namespaces.
    if (flags.has('namespace')) throw new UsageError('use -namespaces to limit a target to namespaces');
    if (flags.text('format') === 'ping' && flags.has('severity'))
      throw new UsageError('-severity does not apply to a ping, which reports no problems');
    const { client } = connect(context, flags);
    const params = { name };
    const Replace = flags.bool('replace');
    const stored = Replace
      ? await unlessStatus([404], client.value(routes.notify.get, { params }))
      : undefined;
    const list = (flag: 'namespaces' | 'to', kept: readonly string[] | null = null) =>
      flags.has(flag) ? splitCommas(flags.list(flag)) : kept;
    const body = {
      URL: url === '-' ? (await context.readInput('-', maxUrlInputBytes)).trim() : url,
      Format: flags.textOr('format', stored?.Format ?? ''),
      Severity: flags.textOr('severity', stored?.Severity ?? ''),
      Namespaces: flags.list('namespaces').join() === '*' ? null : list('namespaces', stored?.Namespaces),
      From: flags.textOr('from', stored?.From ?? ''),
      To: list('to', stored?.To),
      CACertPEM: flags.has('receiver-ca')
        ? ca && (await context.readInput(ca, maxPemBytes))
        : (stored?.CACertPEM ?? ''),
      Replace,
    };
    const { SigningSecret } = await client.value(routes.notify.put, { params, body });
    context.ui.output(`Saved notification target "${name}". Try it with "serai notify test ${name}".`);
    if (SigningSecret !== '') context.ui.output(`Signing secret (shown only once): ${SigningSecret}`);
    return 0;
  },
});

/** The `serai notify list` command. */
export const list = defineCommand({
  usage: 'notify list [options]',
  help: 'Lists the notification targets with their filters, their undelivered messages and the result of their last delivery.',
  flags: { ...dataFlags },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const targets = (await connect(context, flags).client.value(routes.notify.list, {})) ?? [];
    if (await printData(context, flags, { value: targets, schema: schemaOf(routes.notify.list) })) return 0;
    const rows = targets.map((target) => [
      target.Name,
      target.Format,
      target.Destination,
      target.Namespaces?.join(',') || '*',
      target.Severity,
      ...[target.Firing, target.Queued, target.Dropped].map(String),
      lastDelivery(target, context.clock.nowMs()),
    ]);
    const header = [
      'Name',
      'Format',
      'Destination',
      'Namespaces',
      'Severity',
      'Firing',
      'Queued',
      'Dropped',
      'Last Delivery',
    ];
    context.ui.output(rows.length === 0 ? 'No notification targets found' : formatList([header, ...rows]));
    return 0;
  },
});

function lastDelivery({ LastError, LastSent }: NotifyTarget, nowMs: number): string {
  if (LastError !== '') return `failed: ${LastError}`;
  return Date.parse(LastSent) > 0 ? formatAge(Date.parse(LastSent), nowMs) : 'none yet';
}

/** The `serai notify test` command. */
export const test = changeCommand({
  usage: 'notify test [options] <name>',
  help: 'Has the leader send a test message to a notification target, and reports whether it was accepted.',
  argument: 'the name of the target',
  attempt: 'Error sending the test message',
  change: async ({ api, argument: name }) => {
    await api.client.value(routes.notify.test, { params: { name } });
    return `Notification target "${name}" accepted the test message`;
  },
});

/** The `serai notify delete` command. */
export const remove = changeCommand({
  usage: 'notify delete [options] <name>',
  help: 'Deletes a notification target and its undelivered messages.',
  argument: 'the name of the target',
  change: async ({ api, argument: name }) => {
    await api.client.value(routes.notify.delete, { params: { name } });
    return `Deleted notification target "${name}"`;
  },
});
