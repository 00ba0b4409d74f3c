// SPDX-License-Identifier: MPL-2.0
// Handlers of Consul's /v1/agent/service and /v1/agent/check routes.

import { createHash } from 'node:crypto';
import { CatalogCheck, type CatalogService, str, struct } from '@serai/api';
import { AppError, parseGoBool } from '#base';
import {
  type Authorizer,
  allowAll,
  allows,
  CheckDefinition,
  normalizeProxy,
  requirePermission,
  ServiceDefinition,
} from '#consul';
import { proxyDestination, proxyProblem } from '#model';
import type { Call, Entry } from '../../request/call.ts';
import type { Outcome } from '../../response/outcome.ts';
import { jsonBody } from './body.ts';
import { get, put, requiredParam } from './entry.ts';
import { mayAccessLocalService, requireLocalService } from './local-access.ts';
import { waitParam } from './parameters.ts';
import { agentOf, done, json, tokenOf } from './rpc-call.ts';
import { filterOf, serviceSelectors } from './select.ts';

/** Maximum wait in milliseconds of a blocking query for one of an agent's services. Longer waits are clamped. */
const maxWaitMs = 600_000;
const usualWaitMs = 300_000;

/** Resolves a Consul API request's ACL token to the object that checks its permissions. */
export const authorizerOf = (call: Call): Promise<Authorizer> => agentOf(call).authorizer(tokenOf(call));

/** Whether the Consul-compatible catalog enforces ACLs. Uses the agent's cache, so it works without a server. */
export async function hasCatalogAcls(call: Call): Promise<boolean> {
  if ((await authorizerOf(call)) !== allowAll) return true;
  // A management token may do everything too. Without ACLs, so may a caller without a token.
  return (
    (await agentOf(call)
      .authorizer('')
      .catch(() => undefined)) !== allowAll
  );
}

/**
 * Converts a service to the form of Consul's agent API: without catalog indexes, and with mesh fields only if it uses
 * them.
 */
export function agentServiceJson(service: CatalogService, datacenter: string): object {
  const { CreateIndex: _c, ModifyIndex: _m, Proxy: proxy, Connect: connect, ...rest } = service;
  const isProxy = (service.Kind ?? '') !== '';
  const isNative = (connect as { readonly Native?: boolean } | null)?.Native === true;
  return {
    ...rest,
    Datacenter: datacenter,
    ...(isProxy ? { Proxy: proxy } : {}),
    ...(isNative ? { Connect: connect } : {}),
  };
}

async function services(call: Call): Promise<Outcome> {
  const { datacenter } = agentOf(call).local.options;
  const matches = filterOf(call, serviceSelectors);
  const authorizer = await authorizerOf(call);
  const all = agentOf(call)
    .local.services()
    .filter((each) => mayAccessLocalService(call, authorizer, each, 'read') && (!matches || matches(each)));
  return json(Object.fromEntries(all.map((each) => [each.ID, agentServiceJson(each, datacenter)])));
}

function mayReadCheck(
  call: Call,
  authorizer: Authorizer,
  { Node, ServiceID: ID, ServiceName: Service }: CatalogCheck,
): boolean {
  return Service === ''
    ? allows(authorizer.node(Node), 'read')
    : mayAccessLocalService(call, authorizer, { ID, Service }, 'read');
}

/** @throws AppError `denied` */
function requireCheckWrite(authorizer: Authorizer, check: Pick<CatalogCheck, 'ServiceName' | 'Node'>): void {
  if (check.ServiceName === '') requirePermission(authorizer, 'node:write', check.Node);
  else requirePermission(authorizer, 'service:write', check.ServiceName);
}

async function checks(call: Call): Promise<Outcome> {
  const matches = filterOf(call, CatalogCheck);
  const authorizer = await authorizerOf(call);
  const all = agentOf(call)
    .local.checks()
    .filter((each) => mayReadCheck(call, authorizer, each) && (!matches || matches(each)));
  return json(Object.fromEntries(all.map((each) => [each.CheckID, each])));
}

/** Returns a service. With `?hash`, blocks until its content hash differs. */
async function service(call: Call): Promise<Outcome> {
  const id = requiredParam(call, 'Missing service ID', 'id');
  const { local } = agentOf(call);
  const known = call.search.get('hash') ?? '';
  const wait = waitParam(call);
  const { clock } = call.services;
  const untilMs = clock.monotonicMs() + Math.min(wait ? wait / 1e6 : usualWaitMs, maxWaitMs);
  for (;;) {
    const found = local.service(id);
    if (!found) throw new AppError('not-found', `unknown service ID: ${id}`);
    requireLocalService(call, await authorizerOf(call), found, 'read');
    const value = agentServiceJson(found, local.options.datacenter);
    const hash = createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 16);
    const leftMs = untilMs - clock.monotonicMs();
    if (known === '' || known !== hash || leftMs <= 0 || call.signal.aborted)
      return {
        kind: 'json',
        value: { ...value, ContentHash: hash },
        headers: { 'X-Consul-ContentHash': hash },
      };
    await local.nextChange(leftMs, call.signal);
  }
}

async function register(call: Call): Promise<Outcome> {
  const definition = await jsonBody(call, ServiceDefinition);
  const { local } = agentOf(call);
  const authorizer = await authorizerOf(call);
  const known = local.service(definition.ID || definition.Name);
  const proxy = { Kind: definition.Kind, Proxy: normalizeProxy(definition.Proxy) };
  const problem = proxyProblem(proxy);
  if (problem) throw new AppError('invalid', problem);
  for (const name of [definition.Name, known?.Service, proxyDestination(proxy)])
    if (name) requirePermission(authorizer, 'service:write', name);
  const replaceChecks = ['', 'true', '1'].includes(call.search.get('replace-existing-checks') ?? 'no');
  const Token = definition.Token || call.token;
  await local.registerService({ ...definition, Token }, { replaceChecks });
  return done;
}

async function deregister(call: Call): Promise<Outcome> {
  const id = requiredParam(call, 'Missing service ID', 'id');
  const { local } = agentOf(call);
  const known = local.service(id);
  if (known) requireLocalService(call, await authorizerOf(call), known, 'write');
  await local.deregisterService(id);
  return done;
}

/**
 * Parses the required `enable` query parameter of a Consul maintenance mode request as a Go boolean.
 * @throws AppError `invalid`
 */
export function enableOf(call: Call): boolean {
  const text = call.search.get('enable');
  if (text === null) throw new AppError('invalid', 'Missing value for enable');
  const value = parseGoBool(text);
  if (value !== undefined) return value;
  throw new AppError('invalid', `Invalid value for enable: ${JSON.stringify(text)}`);
}

async function maintenance(call: Call): Promise<Outcome> {
  const id = requiredParam(call, 'Missing service ID', 'id');
  const on = enableOf(call);
  const { local } = agentOf(call);
  const known = local.service(id);
  if (known) requireLocalService(call, await authorizerOf(call), known, 'write');
  await local.maintain(on, { service: id, reason: call.search.get('reason') ?? '' });
  return done;
}

async function registerCheck(call: Call): Promise<Outcome> {
  const definition = await jsonBody(call, CheckDefinition);
  const { local } = agentOf(call);
  const of = local.service(definition.ServiceID);
  requireCheckWrite(await authorizerOf(call), { ServiceName: of?.Service ?? '', Node: local.options.node });
  await mayChange(call, definition.ID || definition.Name);
  const Token = definition.Token || call.token;
  await local.registerCheck({ ...definition, Token });
  return done;
}

async function mayChange(call: Call, id: string): Promise<void> {
  const known = agentOf(call).local.check(id);
  if (!known) return;
  const authorizer = await authorizerOf(call);
  if (known.ServiceID === '') requireCheckWrite(authorizer, known);
  else requireLocalService(call, authorizer, { ID: known.ServiceID, Service: known.ServiceName }, 'write');
}

async function deregisterCheck(call: Call): Promise<Outcome> {
  const id = requiredParam(call, 'Missing check ID', 'id');
  await mayChange(call, id);
  await agentOf(call).local.deregisterCheck(id);
  return done;
}

const reports =
  (status: 'passing' | 'warning' | 'critical') =>
  async (call: Call): Promise<Outcome> => {
    const id = requiredParam(call, 'Missing check ID', 'id');
    await mayChange(call, id);
    await agentOf(call).local.report(id, { status, output: call.search.get('note') ?? '' });
    return done;
  };

const updateBody = struct('CheckUpdate', { Status: str, Output: str });
/** Maximum length in characters of the output in a check update. Longer output is truncated. */
const maxOutputLength = 4_096;

async function update(call: Call): Promise<Outcome> {
  const id = requiredParam(call, 'Missing check ID', 'id');
  const { Status: status, Output } = await jsonBody(call, updateBody);
  if (status !== 'passing' && status !== 'warning' && status !== 'critical')
    throw new AppError('invalid', `Invalid check status: '${status}'`);
  await mayChange(call, id);
  const output =
    Output.length > maxOutputLength
      ? `${Output.slice(0, maxOutputLength)} ... (captured ${maxOutputLength} of ${Output.length} bytes)`
      : Output;
  await agentOf(call).local.report(id, { status, output });
  return done;
}

/** The routes of Consul's API for the services and checks registered with this agent. */
export const localEntries: readonly Entry[] = [
  ...get('/v1/agent/services', services),
  ...get('/v1/agent/checks', checks),
  ...get('/v1/agent/service/:id', service),
  ...put('/v1/agent/service/register', register),
  ...put('/v1/agent/service/deregister/:id', deregister),
  ...put('/v1/agent/service/maintenance/:id', maintenance),
  ...put('/v1/agent/check/register', registerCheck),
  ...put('/v1/agent/check/deregister/:id', deregisterCheck),
  ...put('/v1/agent/check/pass/:id', reports('passing')),
  ...put('/v1/agent/check/warn/:id', reports('warning')),
  ...put('/v1/agent/check/fail/:id', reports('critical')),
  ...put('/v1/agent/check/update/:id', update),
];
