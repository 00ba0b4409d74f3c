// SPDX-License-Identifier: MPL-2.0
// `serai setup consul`: creates the ACL objects of Nomad's command, under the same names, in an external Consul.

import { any, list, map, opt, type Static, str, struct } from '@serai/api';
import { UsageError } from '#base';
import type { SetupStep } from '#vault';
import type { Command } from '../../command.ts';
import { performSetup } from '../../setup-steps.ts';
import { type ConsulApi, type ConsulCall, consulCommand } from '../api.ts';

/** Maximum size in bytes of the CA file that `setup consul` reads. Larger files are rejected. */
const maxJwksCaBytes = 1024 * 1024;

const method = 'nomad-workloads';
const policy = 'policy-nomad-tasks';
const claims = ['nomad_namespace', 'nomad_job_id', 'nomad_task', 'nomad_service'];
const bindingRules = {
  services: { Selector: '"nomad_service" in value', BindType: 'service', BindName: '${value.nomad_service}' },
  tasks: {
    Selector: '"nomad_service" not in value',
    BindType: 'role',
    BindName: 'nomad-${value.nomad_namespace}-tasks',
  },
};
const lists = { 'auth-method': 'auth-methods', policy: 'policies', role: 'roles' };

const AclObject = struct('AclObject', {
  ID: opt(str),
  Name: opt(str),
  Selector: opt(str),
  Config: opt(map(any)),
});
type AclObject = Static<typeof AclObject>;

const advice = `
Add this to the consul block of servers and clients, restart them, and run your jobs again:

  require_login = true

  service_identity {
    aud = ["consul.io"]
    ttl = "1h"
  }
  task_identity {
    aud = ["consul.io"]
    ttl = "1h"
  }`;

/** The `serai setup consul` command. */
export const command: Command = {
  ...consulCommand({
    usage: '',
    help: `
Configures an external Consul 1.8 or later for workload identity: the JWT auth method ${method}, binding rules for services and
tasks, and a role that lets the tasks of one namespace read all nodes, services and keys. Existing objects are kept, except for the
JWKS settings that you pass. The built-in catalog needs no setup.

Requires Consul's address in -http-addr or CONSUL_HTTP_ADDR, which has no default here, and a token with acl:write. Changes Consul
only with -y. Exits with 1 if -check finds something missing.`,
    flags: {
      y: { kind: 'bool', help: 'Confirm the changes to Consul.' },
      check: { kind: 'bool', help: 'Report what would change without changing anything.' },
      destroy: {
        kind: 'bool',
        help: 'Delete the auth method with its binding rules and tokens, the role and the policy.',
      },
      'jwks-url': {
        kind: 'text',
        hint: 'url',
        default: 'http://localhost:4646/.well-known/jwks.json',
        help: "URL from which Consul's servers fetch the cluster's public keys.",
      },
      'jwks-ca-file': {
        kind: 'text',
        hint: 'path',
        help: 'CA certificate that Consul uses to verify the JWKS URL.',
      },
      'job-namespace': {
        kind: 'text',
        hint: 'name',
        default: 'default',
        help: 'Namespace whose tasks get the role.',
      },
    },
    run: async (call) => {
      const { context, flags, api, print } = call;
      if (!flags.bool('y') && !flags.bool('check'))
        throw new UsageError('pass -check to see what would change in Consul, or -y to change it');
      // The default address could be the built-in catalog, where the role would bypass the isolation of namespaces.
      if (!flags.text('http-addr') && !context.env['CONSUL_HTTP_ADDR'])
        throw new UsageError("pass the external Consul's address in -http-addr or CONSUL_HTTP_ADDR");
      if (!/^https?:\/\//.test(flags.text('jwks-url')))
        throw new UsageError('-jwks-url must start with https:// or http://');
      // Consul lowercases the claims in a bind name.
      const role = `nomad-${flags.text('job-namespace').toLowerCase()}-tasks`;
      const steps = flags.bool('destroy') ? removalSteps(api, role) : setupSteps(call, role);
      if ((await performSetup(context, steps, !flags.bool('check'))) > 0) return 1;
      if (!flags.bool('destroy')) print(advice);
      return 0;
    },
  }),
  usage: 'setup consul [options]',
};

async function find(api: ConsulApi, kind: keyof typeof lists, name: string): Promise<AclObject | undefined> {
  return (await api.read(list(AclObject), `acl/${lists[kind]}`))?.find(({ Name }) => Name === name);
}

async function* setupSteps(
  call: ConsulCall<'jwks-ca-file' | 'jwks-url'>,
  role: string,
): AsyncIterable<SetupStep> {
  const { api } = call;
  const create = (kind: string, exists: unknown, body: object) => ({
    lacks: exists ? '' : 'missing',
    write: () => api.put(`acl/${kind}`, { body }),
  });
  yield await methodStep(call);
  const rules = await api.read(list(AclObject), 'acl/binding-rules', { query: { authmethod: method } });
  for (const [name, rule] of Object.entries(bindingRules)) {
    // A rule that the operator has narrowed counts, since adding the broad one would undo that.
    const exists = rules?.some(({ Selector }) => Selector?.includes(rule.Selector));
    yield {
      what: `binding rule for ${name}`,
      ...create('binding-rule', exists, { ...rule, AuthMethod: method }),
    };
  }
  const Rules = ['node', 'service', 'key'].map((kind) => `${kind}_prefix "" { policy = "read" }\n`).join('');
  yield {
    what: `policy ${policy}`,
    ...create('policy', await find(api, 'policy', policy), { Name: policy, Rules }),
    note: 'This policy lets tasks read every key. Narrow it if the KV store holds secrets.',
  };
  yield {
    what: `role ${role}`,
    ...create('role', await find(api, 'role', role), { Name: role, Policies: [{ Name: policy }] }),
  };
}

async function methodStep({
  api,
  flags,
  context,
}: ConsulCall<'jwks-ca-file' | 'jwks-url'>): Promise<SetupStep> {
  const path = `acl/auth-method/${method}`;
  const found = (await find(api, 'auth-method', method)) && (await api.read(AclObject, path));
  const caFile = flags.text('jwks-ca-file');
  const keys = {
    ...(!found || flags.has('jwks-url') ? { JWKSURL: flags.text('jwks-url') } : {}),
    ...(caFile ? { JWKSCACert: await context.readInput(caFile, maxJwksCaBytes) } : {}),
  };
  const base = found ?? {
    Name: method,
    Type: 'jwt',
    Config: {
      BoundAudiences: ['consul.io'],
      JWTSupportedAlgs: ['RS256'],
      ClaimMappings: Object.fromEntries(claims.map((claim) => [claim, claim])),
    },
  };
  const Config = { ...base.Config, ...keys };
  const differs = Object.entries(keys).some(([key, value]) => found?.Config?.[key] !== value);
  return {
    what: `auth method ${method}${Config.JWKSURL ? ` (keys from ${Config.JWKSURL})` : ''}`,
    lacks: !found ? 'missing' : differs ? 'other JWKS settings' : '',
    write: () => api.put(found ? path : 'acl/auth-method', { body: { ...base, Config } }),
  };
}

async function* removalSteps(api: ConsulApi, role: string): AsyncIterable<SetupStep> {
  for (const [kind, name] of [
    ['auth-method', method],
    ['role', role],
    ['policy', policy],
  ] as const) {
    const found = await find(api, kind, name);
    if (found)
      yield {
        what: `${kind.replace('-', ' ')} ${name}`,
        lacks: 'would be deleted',
        done: 'deleted',
        write: () => api.delete(`acl/${kind}/${found.ID ?? name}`),
      };
  }
}
