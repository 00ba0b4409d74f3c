// SPDX-License-Identifier: MPL-2.0
// Converts the `consul` block into the services with which an agent registers itself, as Nomad's agents do. Pure.

import { createHash } from 'node:crypto';
import { joinHostPort, splitHostPort } from '#base';
import { type CompiledConfig, isUnspecified } from '#config';
import { usesExternalConsul } from './consul-options.ts';

/** A service with which an agent registers one of its ports, as the body of Consul's `agent/service/register`. */
export interface AgentService {
  readonly ID: string;
  readonly Name: string;
  readonly Tags: readonly string[];
  readonly Address: string;
  readonly Port: number;
  readonly Meta: Readonly<Record<string, string>>;
  readonly Checks: readonly object[];
}

/** How an agent registers itself with an external Consul, and finds the servers there. */
export interface DiscoveryOptions {
  /** Empty if `auto_advertise` is off. */
  readonly services: readonly AgentService[];
  readonly serverServiceName: string;
  readonly clientAutoJoin: boolean;
  readonly serverAutoJoin: boolean;
}

type Role = 'server' | 'client';
type PortName = 'http' | 'rpc' | 'serf';

/** Returns an agent's settings for discovery through an external Consul, or undefined without a `consul` block. */
export function discoveryOptions(config: CompiledConfig): DiscoveryOptions | undefined {
  if (!usesExternalConsul(config)) return undefined;
  const { consul, server, client } = config;
  const ofServer = (): AgentService[] => [
    serviceOf(config, { role: 'server', port: 'http', check: consul.serverHttpCheckName }),
    serviceOf(config, { role: 'server', port: 'rpc', check: consul.serverRpcCheckName }),
    serviceOf(config, { role: 'server', port: 'serf', check: consul.serverSerfCheckName }),
  ];
  const services = [
    ...(server.enabled ? ofServer() : []),
    ...(client.enabled
      ? [serviceOf(config, { role: 'client', port: 'http', check: consul.clientHttpCheckName })]
      : []),
  ];
  return {
    services: consul.autoAdvertise ? services : [],
    serverServiceName: consul.serverServiceName,
    clientAutoJoin: consul.clientAutoJoin,
    serverAutoJoin: consul.serverAutoJoin,
  };
}

function serviceOf(
  config: CompiledConfig,
  { role, port, check }: { readonly role: Role; readonly port: PortName; readonly check: string },
): AgentService {
  const { consul, advertised, bind, ports, tls } = config;
  const own = splitHostPort({ http: advertised.http, rpc: advertised.rpc, serf: advertised.serf }[port]);
  const Address = own?.host ?? '';
  const Port = own?.port ?? ports[port];
  const bound = port === 'http' ? (bind.http[0] ?? '') : bind[port];
  const checked = consul.checksUseAdvertise
    ? joinHostPort(Address, Port)
    : joinHostPort(isUnspecified(bound) ? '127.0.0.1' : bound, ports[port]);
  // Consul has no client certificate for an HTTP check, so it can only see whether the port is open.
  const isHttp = port === 'http' && !(tls.http && tls.verifyHttpsClient);
  const probe = isHttp
    ? {
        HTTP: `${tls.http ? 'https' : 'http'}://${checked}/v1/agent/health?type=${role}`,
        TLSSkipVerify: tls.http,
      }
    : { TCP: checked };
  const [critical, warning] =
    role === 'server'
      ? [consul.serverFailuresBeforeCritical, consul.serverFailuresBeforeWarning]
      : [consul.clientFailuresBeforeCritical, consul.clientFailuresBeforeWarning];
  // Older Consul versions reject fields that they don't know.
  const thresholds = {
    ...(critical > 0 ? { FailuresBeforeCritical: critical } : {}),
    ...(warning > 0 ? { FailuresBeforeWarning: warning } : {}),
  };
  const id = createHash('sha256').update(`${port} ${Address} ${Port}`).digest('hex').slice(0, 32);
  return {
    ID: `_nomad-${role}-${id}`,
    Name: role === 'server' ? consul.serverServiceName : consul.clientServiceName,
    Tags: [port, ...consul.tags],
    Address,
    Port,
    Meta: { 'external-source': 'nomad' },
    Checks: [{ Name: check, Interval: '10s', Timeout: '5s', ...probe, ...thresholds }],
  };
}
