// SPDX-License-Identifier: MPL-2.0
// Validates services and checks that are registered with an agent, with Consul's error messages. Pure.

import { type CatalogCheck, type CatalogService, formatDuration } from '@serai/api';
import { AppError } from '#base';
import type { CheckDefinition, ServiceDefinition } from './definitions.ts';
import { normalizeProxy } from './proxy.ts';

const statuses: ReadonlySet<string> = new Set(['', 'passing', 'warning', 'critical']);

const invalid = (text: string, status = 400): AppError => new AppError('invalid', text, { status });

/** The type of a Consul health check. */
export type CheckKind =
  | 'ttl'
  | 'script'
  | 'docker'
  | 'http'
  | 'tcp'
  | 'udp'
  | 'grpc'
  | 'h2ping'
  | 'alias'
  | 'maintenance';

/** Infers a Consul check's type from the fields that its definition sets. */
export function kindOf(check: CheckDefinition): CheckKind {
  if (check.DockerContainerID !== '') return 'docker';
  if (argsOf(check).length > 0) return 'script';
  if (check.HTTP !== '') return 'http';
  if (check.TCP !== '') return 'tcp';
  if (check.UDP !== '') return 'udp';
  if (check.GRPC !== '') return 'grpc';
  if (check.H2PING !== '') return 'h2ping';
  return check.AliasNode !== '' || check.AliasService !== '' ? 'alias' : 'ttl';
}

/** Returns the command line of a script check, from `Args` or `ScriptArgs`. */
export function argsOf({ Args, ScriptArgs }: CheckDefinition): readonly string[] {
  return Args?.length ? Args : (ScriptArgs ?? []);
}

/** Returns why a check definition is invalid, or undefined. */
function problemOf(check: CheckDefinition): string | undefined {
  const kind = kindOf(check);
  const tries = !['ttl', 'alias'].includes(kind);
  if (check.Interval > 0 && check.TTL > 0) return 'Interval and TTL cannot both be specified';
  if (tries && check.Interval <= 0) return 'Interval must be > 0 for Script, HTTP, or TCP checks';
  if (kind === 'alias' && check.TTL > 0) return 'TTL must be not be set for Alias checks';
  if (kind === 'ttl' && check.TTL <= 0) return 'TTL must be > 0 for TTL checks';
  if (check.OutputMaxSize < 0) return 'MaxOutputMaxSize must be positive';
  if (kind === 'docker' && argsOf(check).length === 0) return 'a check in a container needs Args';
  if (check.OSService !== '') return 'this agent runs no checks of type os_service: use Args or another type';
  return undefined;
}

/** The agent settings that restrict which Consul health checks may be registered: whether script checks are allowed. */
export interface CheckRules {
  /** Whether script checks are allowed. */
  readonly scripts: boolean;
}

/** Validates a check definition. @throws AppError with Consul's message */
export function validateCheck(check: CheckDefinition, rules: CheckRules): void {
  const problem = problemOf(check);
  if (problem !== undefined) throw invalid(`Invalid check: ${problem}`);
  if (!statuses.has(check.Status)) throw invalid("Status for checks must 'passing', 'warning', 'critical'");
  if (['script', 'docker'].includes(kindOf(check)) && !rules.scripts)
    throw invalid(
      "Scripts are disabled on this agent from remote calls; to enable, configure 'enable_script_checks' to true",
      500,
    );
}

/** Validates a service definition. @throws AppError with Consul's message */
export function validateService(service: ServiceDefinition, rules: CheckRules): void {
  if (service.Name === '') throw invalid('Missing service name');
  if (service.Address === '0.0.0.0' || service.Address === '::' || service.Address === '[::]')
    throw invalid('Invalid service address');
  for (const { Address } of Object.values(service.TaggedAddresses ?? {}))
    if (Address === '0.0.0.0' || Address === '::') throw invalid('Invalid tagged address');
  if (service.Connect?.SidecarService)
    throw invalid(
      'Connect.SidecarService: only jobs get a built-in sidecar; register the proxy as a service of its own',
    );
  for (const check of checksOf(service)) validateCheck(check, rules);
}

/** Returns all checks of a service definition, from both `Check` and `Checks`. */
export function checksOf({ Check, Checks }: ServiceDefinition): readonly CheckDefinition[] {
  return [...(Check && !isEmpty(Check) ? [Check] : []), ...(Checks ?? [])];
}

/** API clients send an empty `Check` object for a service without one. */
function isEmpty(check: CheckDefinition): boolean {
  return Object.values(check).every(
    (value) => value === '' || value === 0 || value === false || value === null,
  );
}

/**
 * Converts a Consul service definition, as registered with an agent, into the record that the servers' catalog stores.
 */
export function serviceOf(definition: ServiceDefinition): CatalogService {
  const { Name, Address, Port, Kind, SocketPath, Weights, Connect } = definition;
  const tagged = { ...(Address === '' ? {} : taggedOf(Address, Port)), ...definition.TaggedAddresses };
  return {
    ...(Kind === '' ? {} : { Kind }),
    ID: definition.ID === '' ? Name : definition.ID,
    Service: Name,
    Tags: definition.Tags ?? [],
    Address,
    ...(Object.keys(tagged).length === 0 ? {} : { TaggedAddresses: tagged }),
    Meta: definition.Meta ?? {},
    Port,
    ...(SocketPath === '' ? {} : { SocketPath }),
    Weights: Weights ?? { Passing: 1, Warning: 1 },
    EnableTagOverride: definition.EnableTagOverride,
    Proxy: normalizeProxy(definition.Proxy),
    Connect: Connect?.Native ? { Native: true } : {},
    ...(definition.Locality ? { Locality: definition.Locality } : {}),
    CreateIndex: 0,
    ModifyIndex: 0,
  };
}

function taggedOf(address: string, port: number): NonNullable<CatalogService['TaggedAddresses']> {
  const family = /^\d+(\.\d+){3}$/.test(address) ? 'ipv4' : address.includes(':') ? 'ipv6' : undefined;
  if (!family) return {};
  const own = { Address: address, Port: port };
  return { [`lan_${family}`]: own, [`wan_${family}`]: own };
}

/** Returns a service's checks with Consul's default IDs and names filled in. */
export function namedChecks(definition: ServiceDefinition, id: string): readonly CheckDefinition[] {
  const all = checksOf(definition);
  return all.map((check, i) => ({
    ...check,
    CheckID: check.CheckID || check.ID || (all.length > 1 ? `service:${id}:${i + 1}` : `service:${id}`),
    Name: check.Name || `Service '${definition.Name}' check`,
    ServiceID: id,
  }));
}

/**
 * Converts a Consul health check definition, as registered with an agent, into the record that the servers' catalog
 * stores before the check's first run.
 */
export function checkRow(
  definition: CheckDefinition,
  of: { readonly node: string; readonly service: CatalogService | undefined },
): CatalogCheck {
  const { service } = of;
  return {
    Node: of.node,
    CheckID: definition.CheckID || definition.ID || definition.Name,
    Name: definition.Name,
    Status: definition.Status === '' ? 'critical' : definition.Status,
    Notes: definition.Notes,
    Output: '',
    ServiceID: service?.ID ?? '',
    ServiceName: service?.Service ?? '',
    ServiceTags: service?.Tags ?? [],
    Type: kindOf(definition),
    Definition: shownDefinition(definition),
    CreateIndex: 0,
    ModifyIndex: 0,
  };
}

function shownDefinition(definition: CheckDefinition): Readonly<Record<string, unknown>> {
  const { HTTP, TCP, Method, Header, Body, TLSSkipVerify, Interval, Timeout } = definition;
  if (HTTP === '' && TCP === '') return {};
  const after = definition.DeregisterCriticalServiceAfter;
  return {
    ...(HTTP === '' ? {} : { HTTP }),
    ...(TCP === '' ? {} : { TCP }),
    ...(Method === '' ? {} : { Method }),
    ...(Header ? { Header } : {}),
    ...(Body === '' ? {} : { Body }),
    ...(TLSSkipVerify ? { TLSSkipVerify } : {}),
    ...(Interval === 0 ? {} : { Interval: formatDuration(Interval) }),
    ...(Timeout === 0 ? {} : { Timeout: formatDuration(Timeout) }),
    ...(after === 0 ? {} : { DeregisterCriticalServiceAfter: formatDuration(after) }),
  };
}
