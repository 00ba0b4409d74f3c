// SPDX-License-Identifier: MPL-2.0
// Wires up an agent's Consul-compatible services: local registrations, agent tokens, ACL resolution and DNS.

import { join } from 'node:path';
import { type Clock, joinHostPort, type Lifecycle, type LogHub, type Random, splitHostPort } from '#base';
import type { CatalogOptions } from '#consul';
import {
  AgentTokens,
  type Authorizer,
  AuthorizerCache,
  type CatalogAgent,
  type ConfiguredRegistrations,
  compileAuthorizer,
  DnsServer,
  httpAccess,
  type JobServiceSource,
  LocalCatalog,
  type Rule,
  type RunProgram,
  rpcSource,
} from '#consul';
import { networkHost, runHostCommand } from '#network';
import type { RpcCaller } from '#rpc';
import { hasSocketKeeper } from '#supervisor';
import { MovableListener } from '../movable-listener.ts';
import type { AgentOptions } from '../options.ts';
import { deniedLookupWarning } from './denied-lookups.ts';
import { NodeResolvers } from './node-resolvers.ts';

/** Runs a script check directly, or through the shell that the check names. */
const runScript: RunProgram = async (args, { shell }) => {
  const [file = '', ...rest] = shell === '' ? args : [shell, '-c', args.join(' ')];
  const { exitCode, stdout, stderr } = await runHostCommand({ file, args: rest });
  return { exitCode, output: stdout + stderr };
};

/** The dependencies of `startCatalogAgent`. */
interface CatalogAgentDependencies {
  readonly options: AgentOptions;
  readonly hub: LogHub;
  readonly clock: Clock;
  readonly random: Random;
  readonly lifecycle: Lifecycle;
  readonly rpc: RpcCaller;
  readonly nodeId: () => string;
  /** The services of this node's jobs, unless the agent runs no client or registers them with an external Consul. */
  readonly jobs: JobServiceSource | undefined;
  /** Returns the token that identifies this agent to the servers, or '' if it has none. */
  readonly ownToken: () => Promise<string>;
  /** Whether the region's own ACLs are enabled. */
  readonly regionHasAcls: () => boolean;
  readonly resolvers: NodeResolvers | undefined;
}

/**
 * The running Consul-compatible part of an agent (local service registrations, tokens and DNS), which can be
 * reconfigured on reload.
 */
export interface RunningCatalog extends CatalogAgent {
  /** Applies tokens, DNS settings and listeners, services and checks. @throws AppError; apply the old options then */
  readonly configure: (catalog: CatalogOptions) => Promise<void>;
}

/**
 * Starts the Consul-compatible part of an agent (local service registrations, tokens and DNS), and registers the
 * services from its configuration.
 */
export async function startCatalogAgent(
  {
    options,
    hub,
    clock,
    random,
    lifecycle,
    rpc,
    nodeId,
    jobs,
    ownToken,
    regionHasAcls,
    resolvers,
  }: CatalogAgentDependencies,
  catalog: CatalogOptions,
): Promise<RunningCatalog> {
  const directory = join(options.dataDir, 'catalog');
  const { name: node, region } = options;
  const { datacenter, address, scripts, localScripts, meta } = catalog;
  const log = hub.logger('catalog');
  const tokens = new AgentTokens(
    {
      configured: catalog.tokens,
      path: catalog.persistTokens ? join(directory, 'tokens.json') : undefined,
    },
    { log },
  );
  await tokens.load();
  // The default token is the last resort, since it may allow no more than DNS needs.
  const ownOrGiven = async (): Promise<string> =>
    tokens.get('agent') || (await ownToken()) || tokens.get('default');
  const path = options.temporaryData ? undefined : join(directory, 'registrations.json');
  const local = new LocalCatalog(
    { node, region, datacenter, address, nodeId, path, scripts, localScripts, meta },
    {
      rpc,
      clock,
      random,
      log,
      jobs,
      token: ownOrGiven,
      runProgram: scripts || localScripts ? runScript : undefined,
    },
  );
  await lifecycle.start('catalog', local);
  const known = new AuthorizerCache({ region, downPolicy: catalog.downPolicy }, { rpc, clock });
  const dnsDependencies = {
    source: rpcSource({ region, datacenter, node }, { rpc }),
    token: () => tokens.get('default'),
    clock,
    random,
    log: hub.logger('dns'),
    onMissing: deniedLookupWarning(() => known.of(tokens.get('default')), { clock, log: hub.logger('dns') }),
  };
  let current = catalog;
  const dns = new MovableListener(
    current.dns.listeners,
    (listeners) => new DnsServer({ ...current.dns, listeners }, dnsDependencies),
  );
  await lifecycle.start('dns', dns);
  const offer = async (
    { services, checks }: ConfiguredRegistrations = { services: [], checks: [] },
  ): Promise<void> => {
    const token = tokens.get('config_file_service_registration') || tokens.get('default');
    await local.configure({
      services: services.map((each) => ({ ...each, Token: each.Token || token })),
      checks: checks.map((each) => ({ ...each, Token: each.Token || token })),
    });
  };
  await offer(catalog.offers);
  const recovery = recoveryPermissions(node);
  const isRecovery = (token: string): boolean => token !== '' && token === tokens.get('agent_recovery');
  return {
    local,
    isServer: options.server !== null,
    httpAddresses: () => current.http.map(({ host, port }) => `tcp://${joinHostPort(host, port)}`),
    admit: httpAccess(catalog.access),
    configure: async (next) => {
      dns.server.configure(next.dns);
      resolvers?.configure(next);
      current = next;
      await dns.moveTo(next.dns.listeners);
      tokens.configure(next.tokens);
      await offer(next.offers);
    },
    firstServer: (address, token) => {
      const { join: rule } = catalog;
      const host = splitHostPort(address)?.host;
      return rule && host && (rule.isOpen || isRecovery(token))
        ? joinHostPort(host, rule.rpcPort)
        : undefined;
    },
    defaultToken: () => tokens.get('default'),
    setToken: (kind, token) => tokens.set(kind, token),
    authorizer: async (token) => (isRecovery(token) ? recovery : await known.of(token)),
    explicitAuthorizer: async (token) => {
      if (!regionHasAcls()) return undefined;
      return isRecovery(token) ? recovery : await known.explicitOf(token);
    },
  };
}

/**
 * Starts the DNS resolvers through which a client's tasks look up names in the built-in Consul-compatible catalog,
 * before any task is restored. Returns undefined without that catalog, and where port 53 is out of reach: without root,
 * or on systems other than Linux.
 */
export async function startNodeResolvers(
  {
    options,
    hub,
    lifecycle,
    ...tools
  }: Pick<CatalogAgentDependencies, 'options' | 'hub' | 'clock' | 'random' | 'lifecycle'>,
  catalogAccess: { readonly rpc: RpcCaller; readonly token: () => string },
): Promise<NodeResolvers | undefined> {
  const { catalog, dataDir, region, name: node } = options;
  if (!catalog || options.consul || !networkHost.isRoot || !hasSocketKeeper()) return undefined;
  const { datacenter, dns, taskDns: isEnabled } = catalog;
  const resolvers = new NodeResolvers(
    { directory: join(dataDir, 'resolvers'), region, datacenter, node, settings: dns.settings, isEnabled },
    { ...tools, ...catalogAccess, log: hub.logger('dns'), machine: networkHost },
  );
  await lifecycle.start('task resolvers', resolvers);
  return resolvers;
}

/** The permissions of the recovery token, which lets an operator fix an agent while no server responds. */
function recoveryPermissions(node: string): Authorizer {
  const rule = { line: 0, block: 'agent_recovery' } as const;
  const rules: readonly Rule[] = [
    { ...rule, on: 'agent', name: node, isPrefix: false, level: 'write' },
    { ...rule, on: 'node', name: '', isPrefix: true, level: 'read' },
  ];
  return compileAuthorizer([{ name: 'agent_recovery', rules }]);
}
