// SPDX-License-Identifier: MPL-2.0

import { once } from 'node:events';
import { routes } from '@serai/api';
import { AppError, joinHostPort, splitHostPort, UsageError } from '#base';
import { dataDirLayout, readAgentStatus } from '#bootstrap';
import { isUnspecified } from '#config';
import type { ApiFlag } from '../api-flags.ts';
import { type CommandContext, defineCommand } from '../command.ts';
import { type Api, connect, renewIfDue } from '../connection/api.ts';
import { startBrowserProxy } from '../connection/browser-proxy.ts';
import { isLocalUrl, isLoopbackUrl, isSameLocalEndpoint } from '../connection/local-endpoint.ts';
import { apiSettings } from '../connection/settings.ts';
import { transportTls } from '../connection/tls-files.ts';
import type { SavedContext } from '../context/saved-context.ts';
import type { Flags } from '../flags.ts';
import { openBrowser } from '../output/browser.ts';
import { findObjectsByPrefix } from './status.ts';

/** The web UI path of each kind of object. */
const pages: Readonly<Record<string, string>> = {
  Jobs: 'jobs',
  Allocations: 'allocations',
  Nodes: 'clients',
};

/** The `serai ui` command. */
export const command = defineCommand({
  usage: 'ui [options] [id]',
  help: `
Opens the web UI in a browser, optionally at the job, allocation or node with the given ID.

If the server is on another machine and its web UI port cannot be reached from here, the command relays the browser's
connections from a loopback port with your certificate, until you press Ctrl-C.`,
  flags: {
    authenticate: {
      kind: 'bool',
      help: 'Sign the browser in with the current token, using a one-time token in the URL.',
    },
    'show-url': { kind: 'bool', help: 'Print the URL instead of opening it.' },
    proxy: { kind: 'bool', help: 'Relay through this command in any case, also with -show-url.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    if (args.length > 1) throw new UsageError('this command takes either no arguments or one: the id');
    const [id] = args;
    const api = connect(context, flags);
    const start = api.namespaceGiven ? 'jobs' : '';
    const path = id === undefined ? start : await pageOf(api, id);
    const { tls, saved } = apiSettings(flags, context.env);
    const ports = await api.client.value(routes.agent.tlsStatus, {}).catch(() => undefined);
    // A token without agent:read cannot ask for the web UI port.
    const address = ports
      ? ports.Ports?.find(({ Port }) => Port === 'ui')?.Address
      : localUiAddress(api, saved);
    const own = browserUrl(api, address);
    const query = new URLSearchParams({
      ...(id === undefined && api.namespaceGiven ? { namespace: api.namespace } : {}),
      ...(api.region === '' ? {} : { region: api.region }),
      ...(flags.bool('authenticate') ? { ott: await oneTimeSecret(api) } : {}),
    });
    const page = `/ui/${path}${query.size > 0 ? `?${query}` : ''}`;
    const isRemote = !isLocalUrl(api.address());
    const needsProxy =
      tls.clientCert !== '' &&
      (own === undefined
        ? !ports || isRemote || saved?.joinAddress !== undefined
        : isRemote && isLoopbackUrl(own));
    if (flags.bool('proxy') || (needsProxy && !flags.bool('show-url')))
      return await relay(context, flags, { api, page });
    if (needsProxy) context.ui.warn(useProxy);
    else if (own === undefined && (await asksForCertificate(api))) context.ui.warn(noBrowserPort);
    await show(context, flags, (own ?? api.address()) + page);
    return 0;
  },
});

/** Serves the web UI on a loopback port until the command is interrupted. */
async function relay(
  context: CommandContext,
  flags: Flags<ApiFlag | 'show-url'>,
  of: { readonly api: Api; readonly page: string },
): Promise<number> {
  const { ui, signal } = context;
  const address = of.api.address();
  if (!address.startsWith('https://'))
    throw new UsageError(`-proxy is for agents that use TLS: open ${address}/ui/`);
  // Other users of this machine can connect to the port, so it must give them nothing without a token.
  await of.api.client.value(routes.aclTokens.self, {}).catch((cause: unknown) => {
    const why = AppError.from(cause).message;
    throw new AppError('denied', `relaying the web UI needs a cluster with ACLs and a valid token: ${why}`, {
      cause,
    });
  });
  let renewal: Promise<SavedContext> | undefined;
  const proxy = await startBrowserProxy({
    address: of.api.reachableAddress,
    tls: async () => {
      const { saved, tls } = apiSettings(flags, context.env);
      // A browser opens several connections at once, which share one renewal.
      if (saved) {
        renewal ??= renewIfDue(saved, context, of.api.address()).finally(() => {
          renewal = undefined;
        });
        await renewal;
      }
      return await transportTls(tls);
    },
    onError: ({ message }) => ui.warn(`==> The connection to ${of.api.address()} failed: ${message}`),
  });
  try {
    // Without a program that opens browsers, the user opens the printed URL.
    await show(context, flags, proxy.url + of.page).catch((error: unknown) =>
      ui.warn(AppError.from(error).message),
    );
    ui.warn(`Relaying to ${address}. Press Ctrl-C to stop.`);
    if (!signal.aborted) await once(signal, 'abort');
    return 0;
  } finally {
    proxy.close();
  }
}

async function show(context: CommandContext, flags: Flags<'show-url'>, url: string): Promise<void> {
  if (flags.bool('show-url')) context.ui.output(`URL for web UI: ${url}`);
  else await open(context, url);
}

const useProxy =
  'A browser on this machine cannot use this URL without a tunnel or a client certificate. For one that works here, add -proxy.';

const noBrowserPort =
  'This port requires a client certificate, which browsers do not have. Add -proxy to relay the connection, or give the web UI its own port in the agent configuration, ui { address = "127.0.0.1:4649" } with acl { enabled = true }, and restart the agent.';

async function asksForCertificate(api: Api): Promise<boolean> {
  const tls = await api.client
    .value(routes.agent.tls, { query: { configured: false } })
    .catch(() => undefined);
  return tls?.HTTP === true && tls.VerifyHTTPSClient;
}

/** Returns the web UI address of the agent that `serai up` runs on this machine, if the command is connected to it. */
function localUiAddress(api: Api, saved: SavedContext | undefined): string | undefined {
  if (!saved?.dataDir) return undefined;
  if (saved.address !== api.address() && !isSameLocalEndpoint(saved.address, api.address())) return undefined;
  return readAgentStatus(dataDirLayout(saved.dataDir))?.config.ui.address;
}

/** Returns the URL of the agent's dedicated web UI port, given the address that it listens on. */
function browserUrl(api: Api, address: string | undefined): string | undefined {
  const own = address ? splitHostPort(address) : undefined;
  if (own?.port === undefined) return undefined;
  const host = isUnspecified(own.host)
    ? new URL(api.address()).hostname.replace(/^\[(.*)\]$/, '$1')
    : own.host;
  return `https://${joinHostPort(host, own.port)}`;
}

async function oneTimeSecret(api: Api): Promise<string> {
  // The browser signs in to the agent's own region, whichever region the page shows.
  const { OneTimeToken: token } = await api.client.with({ region: '' }).value(routes.aclTokens.oneTime, {});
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
    const namespace = name === 'Jobs' ? `@${await namespaceOfJob(api, found)}` : '';
    return `${page}/${found.split('/').map(encodeURIComponent).join('/')}${namespace}`;
  }
  throw new Error(`No job, allocation or node with prefix or ID ${JSON.stringify(id)} found`);
}

/** Returns the selected namespace or, if that is `*`, the only one that has this job. */
async function namespaceOfJob(api: Api, id: string): Promise<string> {
  if (api.namespace !== '*') return api.namespace;
  const jobs = await api.client.value(routes.jobs.list, { options: { prefix: id, namespace: '*' } });
  const namespaces = (jobs ?? []).filter(({ ID }) => ID === id).map(({ Namespace }) => Namespace);
  const [only] = namespaces;
  if (only !== undefined && namespaces.length === 1) return only;
  throw new Error(
    `job ${JSON.stringify(id)} exists in the namespaces ${namespaces.join(', ')}: choose one with -namespace`,
  );
}

function open({ ui }: CommandContext, url: string): Promise<void> {
  ui.output(`Opening URL "${url}"`);
  return openBrowser(url);
}
