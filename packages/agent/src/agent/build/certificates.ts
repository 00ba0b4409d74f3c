// SPDX-License-Identifier: MPL-2.0
// Sets up an agent's TLS, including obtaining its certificate when that is automatic.

import { join } from 'node:path';
import type { Logger } from '#base';
import { AgentCertificate, AgentTls } from '#certs';
import { nodeIdOf } from '#client';
import { loadServerId } from '#storage';
import { canReachStateAlone } from '../servers/state-access.ts';
import type { AgentBase } from './agent-base.ts';
import type { Rebooter } from './rebooter.ts';

/**
 * The abort signal and notification callback for an agent startup that has to wait, such as for its first TLS
 * certificate.
 */
export interface StartOptions {
  /** Aborts the wait. */
  readonly signal?: AbortSignal;
  /** Called when startup has to wait. The log gives the reason. */
  readonly onWait?: () => void;
  /** Without it, the agent refuses to reboot its machine. */
  readonly rebooter?: Rebooter;
}

/** An agent's TLS configuration and the manager of its certificate. */
export interface AgentTlsParts {
  readonly tls: AgentTls;
  /** Undefined on a server, which issues its own certificate. */
  readonly certificate: AgentCertificate | undefined;
}

/**
 * Starts an agent's TLS and resolves once it has a certificate, waiting for the first one if a server must issue it.
 */
export async function startTls(
  base: AgentBase,
  start: StartOptions,
  servers: () => readonly string[],
): Promise<AgentTlsParts> {
  const { options, hub, clock, metrics, lifecycle } = base;
  const { tls: wanted, server, region, state } = options;
  const log = hub.logger('tls');
  const obtain = async (role: 'client' | 'server'): Promise<AgentCertificate> => {
    const certificate = await loadCertificate(base, { log, role, servers });
    await certificate.obtain({
      signal: start.signal ?? new AbortController().signal,
      ...(start.onWait ? { onWait: start.onWait } : {}),
    });
    return certificate;
  };
  const certificate = server ? undefined : await obtain('client');
  // A shared state is reached over TLS, so the certificate is needed first.
  const early = state.kind !== 'embedded';
  if (
    server &&
    early &&
    wanted.auto &&
    options.servers.length > 0 &&
    !canReachStateAlone(options, clock.nowMs())
  )
    await obtain('server');
  const context = { server: server !== null, region, early };
  const tls = await AgentTls.load(wanted, context, { clock, log, metrics });
  await lifecycle.start('tls', tls);
  return { tls, certificate };
}

async function loadCertificate(
  { options, clock, random, metrics }: AgentBase,
  of: {
    readonly log: Logger;
    readonly role: 'client' | 'server';
    readonly servers: () => readonly string[];
  },
): Promise<AgentCertificate> {
  const { tls, client, region, name, dataDir } = options;
  const { role, log, servers } = of;
  const stateDir = client?.stateDir ?? join(dataDir, 'client');
  const holder = (): Promise<string> =>
    role === 'server' ? loadServerId(join(dataDir, 'server'), random) : nodeIdOf(stateDir, random);
  return new AgentCertificate(
    {
      tls,
      role,
      region,
      holder: tls.auto ? await holder() : '',
      nodeName: name,
      nodePool: client?.nodePool ?? '',
      names: tls.names,
    },
    { clock, random, log, metrics, servers },
  );
}
