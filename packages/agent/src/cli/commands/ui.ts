// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { UsageError } from '#base';
import { isUnspecified, joinHostPort, splitHostPort } from '#config';
import type { Command, CommandContext } from '../command.ts';
import { type Api, connect } from '../connection/api.ts';
import { apiSettings } from '../connection/settings.ts';
import { openBrowser } from '../output/browser.ts';
import { findObjectsByPrefix } from './status.ts';

/** The web UI path of each kind of object. */
const pages: Readonly<Record<string, string>> = {
  Jobs: 'jobs',
  Allocations: 'allocations',
  Nodes: 'clients',
};

/** The `serai ui` command. */
export const command: Command = {
  usage: 'ui [options] [id]',
  help: 'Opens the web UI in a browser, optionally at the job, allocation or node with the given ID.',
  flags: {
    authenticate: {
      kind: 'bool',
      help: 'Sign the browser in with the current token, using a one-time token in the URL.',
    },
    'show-url': { kind: 'bool', help: 'Print the URL instead of opening it.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    if (args.length > 1) throw new UsageError('this command takes either no arguments or one: the id');
    const [id] = args;
    const api = connect(context, flags);
    const path = id === undefined ? '' : await pageOf(api, id);
    const input = apiSettings(flags, context.env).address;
    const own = await browserAddress(api, input);
    if (own === undefined && (await asksForCertificate(api))) context.ui.warn(noBrowserPort);
    const address = own ?? input;
    const url = `${address}/ui/${path}${flags.bool('authenticate') ? `?ott=${await oneTimeSecret(api)}` : ''}`;
    if (flags.bool('show-url')) context.ui.output(`URL for web UI: ${url}`);
    else await open(context, url);
    return 0;
  },
};

const noBrowserPort =
  'This port requires a client certificate, which browsers do not have. Give the web UI its own port in the agent configuration, ui { address = "127.0.0.1:4649" } with acl { enabled = true }, and restart the agent.';

async function asksForCertificate(api: Api): Promise<boolean> {
  const tls = await api.client
    .value(routes.agent.tls, { query: { configured: false } })
    .catch(() => undefined);
  return tls?.HTTP === true && tls.VerifyHTTPSClient;
}

/** Returns the URL of the agent's dedicated web UI port, if it has one. */
async function browserAddress(api: Api, address: string): Promise<string | undefined> {
  const status = await api.client.value(routes.agent.tlsStatus, {}).catch(() => undefined);
  const port = status?.Ports?.find(({ Port }) => Port === 'ui');
  const own = port && splitHostPort(port.Address);
  if (own?.port === undefined) return undefined;
  const host = isUnspecified(own.host) ? new URL(address).hostname.replace(/^\[(.*)\]$/, '$1') : own.host;
  return `https://${joinHostPort(host, own.port)}`;
}

async function oneTimeSecret(api: Api): Promise<string> {
  const { OneTimeToken: token } = await api.client.value(routes.aclTokens.oneTime, {});
  if (!token) throw new Error('the agent returned no one-time token');
  return token.OneTimeSecretID;
}

async function pageOf(api: Api, id: string): Promise<string> {
  for (const { name, ids } of await findObjectsByPrefix(api, id)) {
    const page = pages[name];
    const [found] = ids.includes(id) ? [id] : ids;
    if (page === undefined || found === undefined) continue;
    if (ids.length > 1 && found !== id)
      throw new Error(`${JSON.stringify(id)} matches multiple IDs: ${ids.join(', ')}`);
    return `${page}/${encodeURIComponent(found)}`;
  }
  throw new Error(`No job, allocation or node with prefix or ID ${JSON.stringify(id)} found`);
}

function open({ ui }: CommandContext, url: string): Promise<void> {
  ui.output(`Opening URL "${url}"`);
  return openBrowser(url);
}
