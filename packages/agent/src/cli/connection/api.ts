// SPDX-License-Identifier: MPL-2.0
// The agent as a command sees it: the typed client with the user's region, namespace and token.

import { ApiClient, type ApiTransport } from '@serai/api';
import type { CommandContext } from '../command.ts';
import type { Flags } from '../flags.ts';
import { NodeTransport } from './node-transport.ts';
import { withOtherServers } from './other-servers.ts';
import { patient } from './patience.ts';
import { type ApiSettings, apiSettings } from './settings.ts';

export interface Api {
  readonly client: ApiClient;
  /** '' : the agent's */
  readonly region: string;
  /** `default` when nothing was given */
  readonly namespace: string;
  /** true when the user asked for one namespace or for all of them */
  readonly namespaceGiven: boolean;
}

/** Connects lazily: the first request opens the connection. */
export function connect(context: CommandContext, flags: Flags): Api {
  const settings = apiSettings(flags, context.env);
  const transport = patient(context.transport ?? transportOf(settings, context), context);
  return {
    client: new ApiClient(
      { region: settings.region, namespace: settings.namespace, token: settings.token },
      { transport },
    ),
    region: settings.region,
    namespace: settings.namespace === '' ? 'default' : settings.namespace,
    namespaceGiven: settings.namespace !== '',
  };
}

/**
 * Timeout in milliseconds for connecting to a server of the saved context. It is needed because a machine that is off
 * never refuses the connection.
 */
const connectTimeoutMs = 3_000;

function transportOf(settings: ApiSettings, context: CommandContext): ApiTransport {
  const { saved, anyServer } = settings;
  const to = (address: string): ApiTransport => nodeTransport({ ...settings, address }, context).send;
  return saved && anyServer ? withOtherServers(saved, to, context) : to(settings.address);
}

/**
 * With the certificates that the settings name.
 * @param context renews the certificate of a saved context when that is due
 */
export function nodeTransport(
  { address, httpAuth, tls, saved }: ApiSettings,
  context?: Pick<CommandContext, 'clock' | 'ui'>,
): NodeTransport {
  return new NodeTransport({
    address,
    caFile: tls.caCert,
    tls: async () => {
      if (saved && context && context.clock.nowMs() >= saved.renewAtMs) {
        await (await import('./renewal.ts')).renewContext(saved, context);
      }
      return (await import('./tls-files.ts')).transportTls(tls);
    },
    ...(saved ? { connectTimeoutMs } : {}),
    ...(saved ? { source: `${saved.directory}/context.json` } : {}),
    ...(httpAuth === '' ? {} : { httpAuth }),
  });
}
