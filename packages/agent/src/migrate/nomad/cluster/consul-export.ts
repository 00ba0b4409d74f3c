// SPDX-License-Identifier: MPL-2.0
// Exports the keys, services, intentions and ACLs of the Consul beside a Nomad cluster. It only reads.

import { ApiError, type ApiReason, hasApiReason, type ImportKind } from '@serai/api';
import { AppError, counted } from '#base';
import type { TargetSettings } from './checks.ts';
import { catalogSettings } from './consul-agent-settings.ts';
import { note, noteOn, ok, type PreflightFinding, stop } from './finding.ts';
import type { NomadInventory } from './inventory.ts';
import { meshNamespaces } from './job-checks.ts';
import { inParallel, type Json, listOf, memberOf, type NomadApi, stringOf, urlSegment } from './nomad-api.ts';

/** Consul's objects as lines of an import, and the findings about what is left out or will behave differently. */
export interface ConsulExport {
  readonly objects: (readonly [ImportKind, unknown])[];
  readonly findings: PreflightFinding[];
  /** Lines for the `catalog` block of each client, from the configuration of the agent that was read. */
  readonly settings: readonly string[];
}

/** The IDs of Consul's built-in policies and of its anonymous token. */
const builtIn = /^0{8}(-0{4}){3}-0{11}[12]$/;
const managementPolicy = '00000000-0000-0000-0000-000000000001';

/** The kinds of configuration entries that the catalog lacks. */
const entryKinds = [
  ...['service-defaults', 'proxy-defaults', 'service-router', 'service-splitter', 'service-resolver', 'mesh'],
  ...['ingress-gateway', 'terminating-gateway', 'api-gateway', 'exported-services', 'jwt-provider'],
];

/**
 * Reads everything in a Consul datacenter that Serai's catalog can hold.
 * @throws AppError without a management token, since Consul would silently return less
 */
export async function exportConsul(
  api: NomadApi,
  {
    jobs,
    target,
  }: Pick<NomadInventory, 'jobs'> & { readonly target: Pick<TargetSettings, 'acls' | 'catalogDenies'> },
): Promise<ConsulExport> {
  const acls = await hasAcls(api);
  const self = await api.find<Json>('agent/self');
  const version = stringOf(memberOf(memberOf(self, 'Config'), 'Version'));
  if (version === '') throw new AppError('invalid', '-consul is not the HTTP address of a Consul agent');
  const debug = memberOf(self, 'DebugConfig');
  const settings = catalogSettings(debug);
  const out: ConsulExport = {
    objects: [],
    settings,
    findings: [
      ok(`Consul ${version}`),
      note('Consul is copied once and stays as it is: later changes to it are not migrated'),
      note(
        "the catalog's HTTP and DNS ports listen on loopback only: if containers or other machines reach a Consul agent at another address (client_addr), set catalog.addresses on the Serai agent that replaces it",
      ),
      ...noteOn(
        'settings of the Consul agent at -consul',
        settings,
        'the written configuration has them for every client, so edit it where an agent differs. Add them to the catalog block of the new servers too, where those answer DNS queries',
      ),
    ],
  };
  await addKeys(api, out);
  await addServices(api, out);
  const policy =
    memberOf(debug, 'ACLDefaultPolicy') ??
    memberOf(memberOf(debug, 'ACLResolverSettings'), 'ACLDefaultPolicy');
  const allowsByDefault = !acls || policy === 'allow';
  const { catalogDenies = false } = target;
  out.findings.push(...aclFindings(allowsByDefault, catalogDenies));
  const meshDenies = target.acls || catalogDenies;
  await addIntentions(api, out, {
    jobs,
    needsDefault: allowsByDefault === meshDenies && (allowsByDefault ? 'allow' : 'deny'),
  });
  if (acls) await addAcls(api, out);
  const entries = await inParallel(entryKinds, (kind) =>
    api.list(`config/${kind}`).catch(emptyIf('consul-unknown-config-kind')),
  );
  const names = entries.flat().map(({ Kind, Name }) => `${stringOf(Kind)}/${stringOf(Name)}`);
  const datacenters = (await api.find<readonly string[]>('catalog/datacenters')) ?? [];
  const own = memberOf(memberOf(self, 'Config'), 'Datacenter');
  out.findings.push(
    ...noteOn(
      "Consul's configuration entries",
      names,
      'they are left out, since the mesh has no HTTP routing or gateways',
    ),
    ...noteOn(
      "Consul's other datacenters",
      datacenters.filter((name) => name !== own),
      'they are left out',
    ),
  );
  return out;
}

/** Compares what Consul and the catalog do with requests that have no token. */
function aclFindings(consulAllows: boolean, catalogDenies: boolean): PreflightFinding[] {
  if (catalogDenies)
    return [
      note(
        consulAllows
          ? "Consul allows requests without a token, and the catalog denies them: give Consul's clients a token, and set catalog.acl.tokens.default for DNS"
          : "the default and DNS tokens of Consul's agents are not copied into the client configuration: if an agent has one, set catalog.acl.tokens.default to the same secret before you replace its client. Otherwise the DNS port returns NXDOMAIN, and requests without a token get empty lists",
      ),
    ];
  if (consulAllows) return [];
  return [
    stop(
      'Consul denies requests without a token, but anyone who reaches the catalog could read and change all copied keys and services: set catalog { acl { enabled = true, default_policy = "deny" } } on the new servers',
    ),
  ];
}

/** Returns an error handler that yields an empty list if Consul's response says that it lacks a feature. */
const emptyIf =
  (reason: ApiReason) =>
  (error: unknown): readonly Json[] => {
    if (hasApiReason(error, reason)) return [];
    throw error;
  };

async function hasAcls(api: NomadApi): Promise<boolean> {
  try {
    const token = await api.find<Json>('acl/token/self');
    if (token === undefined) return false;
    if (listOf(token, 'Policies').some(({ ID }) => ID === managementPolicy)) return true;
  } catch (error) {
    if (!(error instanceof ApiError) || ![401, 403].includes(error.status)) throw error;
    if (error.status === 401) return false;
  }
  throw new AppError(
    'denied',
    'reading all of Consul requires a token with the policy global-management: pass one with -consul-token',
  );
}

/** Locks are identified by flags of 64 bits, of which a JSON number keeps 53. */
const parseKeys = (text: string): unknown =>
  JSON.parse(
    text.replace(/"Flags":\s*(\d{16,})/g, (all, digits: string) =>
      Number.isSafeInteger(Number(digits)) ? all : `${all},"LongFlags":"${digits}"`,
    ),
  );

async function addKeys(api: NomadApi, { objects, findings }: ConsulExport): Promise<void> {
  const pairs = (await api.find<readonly Json[]>('kv/?recurse&consistent', parseKeys)) ?? [];
  for (const pair of pairs) objects.push(['consulKey', pair]);
  const locked = pairs.filter(({ Session }) => Session).map(({ Key }) => stringOf(Key));
  findings.push(
    ...noteOn(
      "Consul's locked keys",
      locked,
      'sessions are left out, so the keys are unlocked. Switch all users of a lock together, or each side elects a leader',
    ),
  );
}

async function addServices(api: NomadApi, { objects, findings }: ConsulExport): Promise<void> {
  const names = Object.keys((await api.find<Json>('catalog/services')) ?? {}).filter(
    (name) => name !== 'consul',
  );
  const instances = await inParallel(names, (name) => api.list(`health/service/${urlSegment(name)}`));
  const atAgents: string[] = [];
  const proxies: string[] = [];
  let ofNomad = 0;
  for (const instance of instances.flat()) {
    const { Node: node, Service: service } = instance;
    const name = `${stringOf(memberOf(service, 'Service'))} on ${stringOf(memberOf(node, 'Node'))}`;
    const checks = listOf(instance, 'Checks');
    if (stringOf(memberOf(service, 'ID')).startsWith('_nomad-')) ofNomad += 1;
    else if (memberOf(service, 'Kind')) proxies.push(name);
    else {
      // A node's ID and liveness belong to its Consul agent.
      const Checks = checks.filter(({ CheckID }) => CheckID !== 'serfHealth');
      if (Checks.length < checks.length) atAgents.push(name);
      objects.push(['consulService', { Node: { ...(node as Json), ID: '' }, Service: service, Checks }]);
    }
  }
  const queries = await api.list('query');
  for (const query of queries) if (!query['Session']) objects.push(['consulQuery', query]);
  findings.push(
    ...(ofNomad > 0
      ? [
          note(
            `${counted(ofNomad, 'service')} that Nomad registered in Consul: those of jobs enter the catalog when their client is replaced`,
          ),
        ]
      : []),
    ...noteOn(
      'services that are registered at a Consul agent',
      atAgents,
      'they are copied with their current health, which nothing updates. Register them at the Serai agent of their machine with "serai consul services register", which runs their checks',
    ),
    ...noteOn(
      'proxies and gateways outside jobs',
      proxies,
      'they are left out; register them again for the built-in mesh',
    ),
    ...noteOn(
      'prepared queries with a session',
      queries.filter(({ Session }) => Session).map(({ ID }) => stringOf(ID)),
      'they are left out',
    ),
  );
}

/** `needsDefault` is Consul's default action, if Serai's is the other one. */
async function addIntentions(
  api: NomadApi,
  { objects, findings }: ConsulExport,
  { jobs, needsDefault }: Pick<NomadInventory, 'jobs'> & { readonly needsDefault: 'allow' | 'deny' | false },
): Promise<void> {
  const all = await api.list('connect/intentions').catch(emptyIf('consul-connect-disabled'));
  const nameOf = ({ SourceName, DestinationName }: Json): string =>
    `${stringOf(SourceName)} => ${stringOf(DestinationName)}`;
  const isForeign = ({ SourcePeer, SourceSamenessGroup }: Json): boolean =>
    Boolean(SourcePeer || SourceSamenessGroup);
  const isHttp = (intention: Json): boolean => listOf(intention, 'Permissions').length > 0;
  const local = all.filter((each) => !isForeign(each));
  const homes = meshNamespaces(jobs);
  if (needsDefault && homes.size > 0 && !local.some((each) => nameOf(each) === '* => *')) {
    local.push({
      SourceName: '*',
      DestinationName: '*',
      Action: needsDefault,
      Description: "Consul's default policy",
    });
    findings.push(
      note(`Consul's default is to ${needsDefault} connections: the intention */* => */* keeps that`),
    );
  }
  // A name in Consul stands for the services of all Nomad namespaces. Those outside jobs belong to `default`.
  const namespacesOf = (name: unknown): string[] =>
    name === '*' ? ['*'] : [...(homes.get(stringOf(name)) ?? ['default'])];
  for (const intention of local) {
    const Action = isHttp(intention) ? 'deny' : intention['Action'];
    for (const SourceNS of namespacesOf(intention['SourceName']))
      for (const DestinationNS of namespacesOf(intention['DestinationName']))
        objects.push(['consulIntention', { ...intention, SourceNS, DestinationNS, Action }]);
  }
  findings.push(
    ...noteOn(
      'intentions with HTTP permissions',
      local.filter(isHttp).map(nameOf),
      'they become "deny", since the mesh decides per connection. Allow them with "serai mesh allow"',
    ),
    ...noteOn('intentions from other clusters', all.filter(isForeign).map(nameOf), 'they are left out'),
    ...noteOn(
      'mesh services whose names have variables',
      [...homes.keys()].filter((name) => name.includes('${')),
      'their intentions are put in the namespace "default"',
    ),
  );
}

async function addAcls(api: NomadApi, { objects, findings }: ConsulExport): Promise<void> {
  const each = async (list: string, one: string, id: string): Promise<Json[]> => {
    const found = await inParallel(await api.list(`acl/${list}`), (stub) =>
      api.find<Json>(`acl/${one}/${urlSegment(stringOf(stub[id]))}`),
    );
    return found.filter((object) => object !== undefined);
  };
  for (const policy of await each('policies', 'policy', 'ID'))
    if (!builtIn.test(stringOf(policy['ID']))) objects.push(['consulPolicy', policy]);
  const roles = await api.list('acl/roles');
  for (const role of roles) objects.push(['consulRole', role]);
  const methods = await each('auth-methods', 'auth-method', 'Name');
  for (const method of methods) objects.push(['consulAuthMethod', method]);
  for (const rule of await api.list('acl/binding-rules')) objects.push(['consulBindingRule', rule]);
  const tokens = await each('tokens', 'token', 'AccessorID');
  const idOf = (object: Json): string => stringOf(object['AccessorID'] ?? object['Name']);
  const anonymous = tokens.find((token) => builtIn.test(idOf(token)));
  for (const token of tokens) if (token !== anonymous) objects.push(['consulToken', token]);
  const isPartial = (object: Json): boolean =>
    Boolean(object['Rules']) || listOf(object, 'TemplatedPolicies').length > 0;
  findings.push(
    ...noteOn(
      "the grants of Consul's anonymous token",
      [...listOf(anonymous, 'Policies'), ...listOf(anonymous, 'Roles')].map(idOf),
      'they are not attached here, where tasks resolve names with their own identity. For other callers, use "serai consul acl set-agent-token default"',
    ),
    ...noteOn(
      'Consul tokens and roles with legacy rules or templated policies',
      [...tokens, ...roles].filter(isPartial).map(idOf),
      'they lose those; attach a policy instead',
    ),
    ...noteOn(
      "Consul's auth methods",
      methods.map(idOf),
      'if one trusts the old Nomad servers, change its JWKS URL in both Consul and the catalog',
    ),
  );
}
