// SPDX-License-Identifier: MPL-2.0

import { type IngressSettings, type IngressSettingsChange, routes } from '@serai/api';
import { UsageError } from '#base';
import { maxPemBytes } from '#pki';
import { type CommandContext, defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import type { Flags } from '../../flags.ts';
import { confirmUnnamedLoss, guardFlags } from '../../guard.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { formatList } from '../../output/ui.ts';
import { changeCommand } from '../../verbs.ts';
import { applyIngressChange } from './apply.ts';
import { routingChangeOf, routingFlags, routingRows } from './routing.ts';

const directories: ReadonlyMap<string, string> = new Map([
  ['letsencrypt', 'https://acme-v02.api.letsencrypt.org/directory'],
  ['letsencrypt-staging', 'https://acme-staging-v02.api.letsencrypt.org/directory'],
  ['off', ''],
]);

async function changeOf(
  context: CommandContext,
  flags: Flags<
    | 'dns-hook'
    | 'dns-provider'
    | 'dns-credentials'
    | 'dns-resolvers'
    | 'challenges'
    | 'acme'
    | 'email'
    | 'acme-roots'
    | 'eab-key-id'
    | 'eab-key-file'
    | 'ui-host'
    | 'ui-allow'
    | 'webhook-host'
    | 'nodes'
    | 'admit'
    | 'require-reservation'
    | 'allow-static-ports'
  >,
): Promise<IngressSettingsChange> {
  const file = async (name: 'acme-roots' | 'eab-key-file' | 'dns-hook'): Promise<string> =>
    flags.text(name) === '' ? '' : (await context.readInput(flags.text(name), maxPemBytes)).trim();
  const credentials = async (path: string): Promise<string> => {
    if (/^\w+=/.test(path))
      throw new UsageError(
        '-dns-credentials takes a file, or "-" for standard input, since other users can see arguments',
      );
    return path === '' ? '' : await context.readInput(path, maxPemBytes);
  };
  const hook = async (): Promise<string> =>
    flags.text('dns-hook') === '-' ? await file('dns-hook') : flags.text('dns-hook');
  return {
    ...(flags.has('acme') && { ACMEDirectory: directories.get(flags.text('acme')) ?? flags.text('acme') }),
    ...(flags.has('email') && { ACMEEmail: flags.text('email') }),
    ...(flags.has('acme-roots') && { ACMERootsPEM: await file('acme-roots') }),
    ...(flags.has('eab-key-id') && { ACMEKeyID: flags.text('eab-key-id') }),
    ...(flags.has('eab-key-file') && { ACMEMacKey: await file('eab-key-file') }),
    ...(flags.has('dns-hook') && { DNSHook: await hook() }),
    ...(flags.has('dns-provider') && { DNSProvider: flags.text('dns-provider').toLowerCase() }),
    ...(flags.has('dns-credentials') && { DNSCredentials: await credentials(flags.text('dns-credentials')) }),
    ...(flags.has('dns-resolvers') && { DNSResolvers: flags.text('dns-resolvers') }),
    ...(flags.has('challenges') && { ACMEChallenges: flags.text('challenges') }),
    ...(flags.has('ui-host') && { UIHost: flags.text('ui-host').toLowerCase() }),
    ...(flags.has('ui-allow') && { UIAllow: flags.text('ui-allow') }),
    ...(flags.has('webhook-host') && { WebhookHost: flags.text('webhook-host').toLowerCase() }),
    ...(flags.has('nodes') && { Nodes: flags.text('nodes') }),
    ...(flags.has('admit') && { AdmitNode: flags.text('admit') }),
    ...(flags.has('require-reservation') && { RequireReservation: flags.bool('require-reservation') }),
    ...(flags.has('allow-static-ports') && { AllowStaticPorts: flags.bool('allow-static-ports') }),
  };
}

function formatSettings(settings: IngressSettings): string {
  const rows = [
    ['ACME directory', settings.ACMEDirectory || 'none; the local CA signs'],
    ['ACME email', settings.ACMEEmail || 'none'],
    ['ACME roots', settings.ACMERootsPEM === '' ? 'public' : 'custom'],
    ['Account binding', settings.ACMEKeyID || 'none'],
    ['DNS hook', settings.DNSHook || 'none'],
    ['DNS provider', settings.DNSProvider || 'none'],
    ['DNS credentials', settings.DNSVariables?.join(', ') || 'none'],
    ['DNS resolvers', settings.DNSResolvers?.join(', ') || "the leader's"],
    ['Challenges', settings.ACMEChallenges?.join(', ') || 'automatic'],
    ['Web UI host', settings.UIHost || 'none'],
    ['Web UI networks', settings.UIAllow?.join(', ') || 'any'],
    ['Webhook host', settings.WebhookHost || 'none'],
    ['Nodes', settings.Nodes?.join(', ') || 'only servers'],
    ['Require reservation', String(settings.RequireReservation)],
    ['Allow static ports', String(settings.AllowStaticPorts)],
    ...routingRows(settings),
  ];
  const reserved = Object.entries(settings.Reservations ?? {}).sort();
  const lines = rows.map(([name = '', value]) => `${name.padEnd(19)} = ${value}`).join('\n');
  return reserved.length === 0
    ? lines
    : `${lines}\n\nReservations\n${formatList([['Domain or Port', 'Namespace'], ...reserved])}`;
}

/** The `serai ingress configure` command. */
export const configure = defineCommand({
  usage: 'ingress configure [options]',
  help: `
Changes the region's ingress settings, which needs a management token, and prints them. Options that are left out keep
their values, and an empty value clears one. Setting -acme accepts that CA's terms of service.`,
  flags: {
    acme: {
      kind: 'text',
      hint: 'ca',
      help: 'ACME CA for public host names: "letsencrypt", "letsencrypt-staging", a directory URL, or "off".',
    },
    email: { kind: 'text', hint: 'address', help: 'Contact address for a new ACME account.' },
    'acme-roots': {
      kind: 'text',
      hint: 'path',
      help: 'PEM file with the roots of a private ACME server’s own HTTPS certificate.',
    },
    'eab-key-id': {
      kind: 'text',
      hint: 'id',
      help: 'Key ID of an external account binding, for CAs that require one.',
    },
    'eab-key-file': {
      kind: 'text',
      hint: 'path',
      help: 'File with the binding’s base64url key, or "-" for standard input.',
    },
    challenges: {
      kind: 'text',
      hint: 'types',
      help: 'ACME challenges to try, in order: dns-01, http-01 and tls-alpn-01, separated by commas. Default: all that can work.',
    },
    'dns-provider': {
      kind: 'text',
      hint: 'code',
      help: 'DNS provider that publishes DNS-01 records, by its code in "lego dnshelp". The servers need lego.',
    },
    'dns-credentials': {
      kind: 'text',
      hint: 'path',
      help: 'File with the provider’s variables as NAME=value lines, or "-" for standard input. They are stored encrypted.',
    },
    'dns-resolvers': {
      kind: 'text',
      hint: 'addresses',
      help: 'Resolvers with which DNS-01 records are checked, separated by commas. Default: those of the leader’s machine.',
    },
    'dns-hook': {
      kind: 'text',
      hint: 'url',
      help: 'Webhook (HTTPS, or HTTP on loopback) that publishes DNS-01 records instead of a provider, or "-" to read it from standard input.',
    },
    'ui-host': {
      kind: 'text',
      hint: 'name',
      help: 'Publish the web UI and its token-protected API under this name, on ingress nodes that have ui.address.',
    },
    'webhook-host': {
      kind: 'text',
      hint: 'name',
      help: 'Publish only the webhooks of Git sources under this name, on ingress nodes that have ui.address.',
    },
    'ui-allow': {
      kind: 'text',
      hint: 'networks',
      help: 'Client networks that may reach the published web UI, separated by commas. Default: any.',
    },
    nodes: {
      kind: 'text',
      hint: 'ids',
      help: 'IDs of the nodes that may serve the ingress and get its keys, separated by commas. A server always may.',
    },
    admit: { kind: 'text', hint: 'id', help: 'Add one node to those of -nodes.' },
    'require-reservation': {
      kind: 'bool',
      help: 'Let all jobs, not only those of tenants, publish only domains that are reserved for their namespace.',
    },
    'allow-static-ports': {
      kind: 'bool',
      help: 'Let jobs publish static ports, on which any process of the host could be listening.',
    },
    ...routingFlags,
    ...guardFlags,
    ...dataFlags,
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const body = { ...(await changeOf(context, flags)), ...(await routingChangeOf(context, flags)) };
    const api = connect(context, flags);
    if (Object.keys(body).length > 0) await applyIngressChange({ ...context, api, flags }, body);
    const value = await api.client.value(routes.ingress.settings, {});
    if (!(await printData(context, flags, { value, schema: schemaOf(routes.ingress.settings) })))
      context.ui.output(formatSettings(value));
    return 0;
  },
});

/** Returns a warning for the reservation of a TCP port that ingress nodes use for HTTP or HTTPS by default. */
function ownPortLines(name: string): string[] {
  const key = name === 'tcp:80' ? 'http_port' : name === 'tcp:443' ? 'https_port' : undefined;
  return key
    ? [`${name} is the default ingress.${key}, so only nodes that change that setting can serve it.`]
    : [];
}

/** The `serai ingress reserve` command. */
export const reserve = defineCommand({
  usage: 'ingress reserve -namespace=<name> [options] <domain | tcp:port>',
  help: `
Reserves a domain with all its subdomains, or a TCP port, for one namespace. Other namespaces lose those names at once.
Wildcard hosts, TCP ports, and a tenant's hosts outside the namespace "default" can be published only with a reservation.
It needs a management token.`,
  flags: guardFlags,
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'a domain, or tcp:<port>');
    const name = args[0]?.toLowerCase() ?? '';
    const namespace = flags.has('namespace') ? flags.text('namespace') : '';
    if (namespace === '') throw new UsageError('this command needs -namespace');
    await confirmUnnamedLoss(context, ownPortLines(name), flags.bool('yes'));
    await applyIngressChange(
      { ...context, api: connect(context, flags), flags },
      { Reservations: { [name]: namespace } },
    );
    context.ui.output(`Reserved ${name} for namespace "${namespace}"`);
    return 0;
  },
});

/** The `serai ingress release` command. */
export const release = changeCommand({
  usage: 'ingress release [options] <domain | tcp:port>',
  help: 'Removes a reservation. The hosts of tenants, wildcard hosts and TCP ports that depend on it are no longer served.',
  argument: 'a domain, or tcp:<port>',
  flags: guardFlags,
  change: async (call) => {
    const name = call.argument.toLowerCase();
    await applyIngressChange(call, { Reservations: { [name]: '' } });
    return `Released ${name}`;
  },
});
