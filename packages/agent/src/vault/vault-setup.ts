// SPDX-License-Identifier: MPL-2.0
// Configures Vault for a cluster's tasks: an auth method, policy and role, or the servers' token role. Each is read
// first and left unchanged if it is already correct.

import { createPublicKey, type JsonWebKey } from 'node:crypto';
import { AppError, type Secret } from '#base';
import { stringOrEmpty, type VaultCaller } from './vault-client.ts';

/** The settings with which `serai vault setup` configures workload identity login in Vault. */
export interface VaultSetup {
  /** auth method: `jwt-nomad` */
  readonly mount: string;
  /** of tasks that name none */
  readonly role: string;
  readonly audience: string;
  /** where secrets of tasks lie; the engine's place: `secret` */
  readonly keyValue: string;
  /** paths that every task may read besides its own */
  readonly reads: readonly string[];
  /** Shared paths to remove from the policy. Nothing else is ever removed from it. */
  readonly removedReads: readonly string[];
  /** how the vault checks identities */
  readonly keys:
    | { readonly kind: 'url'; readonly url: string; readonly caPem: string }
    | { readonly kind: 'fixed'; readonly jwks: readonly JsonWebKey[] };
}

/** One step of `serai vault setup`: what it checks, what is missing, and the write that fixes it. */
export interface SetupStep {
  readonly what: string;
  /** '' : it is as it should be */
  readonly lacks: string;
  /** Undefined if the operator must fix it manually. */
  readonly write: (() => Promise<void>) | undefined;
  /** What the operator must know after the write. */
  readonly note?: string;
}

type Fields = Readonly<Record<string, unknown>>;

interface Target {
  readonly path: string;
  readonly body: Fields;
}

class Vault {
  readonly #caller: VaultCaller;
  readonly #token: Secret;

  constructor(caller: VaultCaller, token: Secret) {
    this.#caller = caller;
    this.#token = token;
  }

  async read(path: string, method: 'GET' | 'LIST' = 'GET'): Promise<Fields | undefined> {
    try {
      return (await this.#caller.call({ path, method, token: this.#token })).data;
    } catch (error) {
      // An auth method that is not there answers like this, too.
      if (['not-found', 'invalid'].includes(AppError.from(error).code)) return undefined;
      throw error;
    }
  }

  async write({ path, body }: Target): Promise<void> {
    await this.#caller.call({ path, body, token: this.#token });
  }

  /** Returns a step that writes the target if Vault's current value differs. */
  async step(
    what: string,
    target: Target,
    compared: Fields = target.body,
  ): Promise<SetupStep & { readonly write: () => Promise<void> }> {
    const found = await this.read(target.path);
    const differs = found && Object.keys(compared).filter((key) => !isSame(found[key], compared[key]));
    const lacks = !found ? 'missing' : differs?.length ? `other ${differs.join(', ')}` : '';
    return { what, lacks, write: () => this.write(target) };
  }
}

/**
 * Yields the steps that configure Vault for workload identity logins. Each step is planned after the previous ones are
 * done.
 */
export async function* identitySetup(
  caller: VaultCaller,
  token: Secret,
  setup: VaultSetup,
): AsyncIterable<SetupStep> {
  const vault = new Vault(caller, token);
  const { mount, role } = setup;
  const accessor = async (): Promise<string> =>
    stringOrEmpty(((await vault.read('sys/auth'))?.[`${mount}/`] as Fields | undefined)?.['accessor']);
  yield {
    what: `auth method ${mount}`,
    lacks: (await accessor()) === '' ? 'missing' : '',
    write: () => vault.write({ path: `sys/auth/${mount}`, body: { type: 'jwt' } }),
  };
  const keys = await vault.step(`keys that identities are checked by`, {
    path: `auth/${mount}/config`,
    body: { ...keysOf(setup), default_role: role },
  });
  yield { ...keys, write: () => keys.write().catch((error: unknown) => explainKeys(error, setup)) };
  yield await policyStep(vault, setup, (await accessor()) || 'ACCESSOR');
  yield await roleStep(vault, setup);
  for (const other of await rolesKeyedOnJobId(vault, mount))
    if (other !== role)
      yield {
        what: `role ${other}`,
        lacks: `${keyedOnJobId}. Run: ${repairCommand(mount, other)}`,
        write: undefined,
      };
}

/** The claim that names a task's entity in Vault. It holds the namespace and the job. */
const userClaim = 'serai_job';
const keyedOnJobId =
  "user_claim is nomad_job_id, so jobs with the same ID in different namespaces can read each other's secrets";

const revokeCommand = (mount: string): string => `vault lease revoke -prefix auth/${mount}/login`;
const repairCommand = (mount: string, role: string): string =>
  `vault write auth/${mount}/role/${role} role_type=jwt user_claim=${userClaim} user_claim_json_pointer=false && ${revokeCommand(mount)}`;

async function rolesKeyedOnJobId(vault: Vault, mount: string): Promise<readonly string[]> {
  const found: string[] = [];
  for (const name of listOf((await vault.read(`auth/${mount}/role`, 'LIST'))?.['keys'])) {
    const claim = stringOrEmpty((await vault.read(`auth/${mount}/role/${name}`))?.['user_claim']);
    // With user_claim_json_pointer, as in Nomad's tutorial, the claim has a leading slash.
    if (claim === 'nomad_job_id' || claim === '/nomad_job_id') found.push(name);
  }
  return found;
}

/** An insecurely configured Vault role, with the problem and its fix. */
export interface UnsafeVaultRole {
  /** `auth/jwt-nomad/role/nomad-workloads` */
  readonly path: string;
  readonly problem: string;
  readonly fix: string;
}

/**
 * Finds the roles of Vault's JWT auth methods that merge jobs of different namespaces into one Vault entity. Rejects if
 * Vault denies a read.
 */
export async function unsafeVaultRoles(
  caller: VaultCaller,
  token: Secret,
): Promise<readonly UnsafeVaultRole[]> {
  const vault = new Vault(caller, token);
  const found: UnsafeVaultRole[] = [];
  const { data: methods } = await caller.call({ path: 'sys/auth', token });
  for (const [path, method] of Object.entries(methods)) {
    if (!['jwt', 'oidc'].includes(stringOrEmpty((method as Fields | null)?.['type']))) continue;
    const mount = path.replace(/\/$/, '');
    for (const role of await rolesKeyedOnJobId(vault, mount))
      found.push({
        path: `auth/${mount}/role/${role}`,
        problem: keyedOnJobId,
        fix: repairCommand(mount, role),
      });
  }
  return found;
}

const listOf = (value: unknown): string[] => (Array.isArray(value) ? value.map(String) : []);

/** One that can't reach the address, or is so old that it only takes the keys themselves. */
function explainKeys(error: unknown, { keys }: VaultSetup): never {
  const { code, message } = AppError.from(error);
  if (code !== 'invalid' || keys.kind === 'fixed') throw error;
  throw new AppError(
    code,
    `Vault can't get the keys of this cluster from ${keys.url}: name an address that it reaches with -jwks-url, or give it the keys themselves with -fixed-keys (${message})`,
    { cause: error },
  );
}

function keysOf({ keys }: VaultSetup): Fields {
  if (keys.kind === 'url')
    return { jwks_url: keys.url, ...(keys.caPem === '' ? {} : { jwks_ca_pem: keys.caPem }) };
  const pems = keys.jwks
    .filter(({ kty }) => kty === 'RSA')
    .map((key) =>
      createPublicKey({ key, format: 'jwk' }).export({ type: 'spki', format: 'pem' }).toString().trim(),
    );
  return { jwt_validation_pubkeys: pems };
}

/** Seconds that a token lives after its last renewal. */
const tokenPeriodSeconds = 1_800;

/** Creates or repairs the role. Policies, claim mappings and a period that the operator has added are kept. */
async function roleStep(vault: Vault, { audience, mount, role }: VaultSetup): Promise<SetupStep> {
  const path = `auth/${mount}/role/${role}`;
  const found = await vault.read(path);
  const claims = ['nomad_namespace', 'nomad_job_id', 'nomad_task'];
  const checked = {
    role_type: 'jwt',
    bound_audiences: [audience],
    user_claim: userClaim,
    claim_mappings: {
      ...(found?.['claim_mappings'] as Fields | null | undefined),
      ...Object.fromEntries(claims.map((claim) => [claim, claim])),
    },
  };
  const policies = [...new Set([role, ...listOf(found?.['token_policies']), ...listOf(found?.['policies'])])];
  const period = Number(found?.['token_period'] ?? found?.['period']) || tokenPeriodSeconds;
  // Vault before 1.2 reads `policies` and `period`.
  const body = {
    ...checked,
    user_claim_json_pointer: false,
    token_type: 'service',
    token_policies: policies,
    token_period: period,
    policies,
    period,
  };
  const step = await vault.step(`role ${role}`, { path, body }, checked);
  if (!stringOrEmpty(found?.['user_claim']).endsWith('nomad_job_id')) return step;
  return {
    ...step,
    lacks: keyedOnJobId,
    note: `The role was keyed on the job ID alone. Tokens issued before now may still read another namespace's secrets.
Revoke them; tasks log in again and apply their change_mode:

  ${revokeCommand(mount)}

If two namespaces had jobs with the same ID, rotate the secrets of those jobs.`,
  };
}

const rule = (path: string, capability: string): string =>
  `path ${JSON.stringify(path)} {\n  capabilities = ["${capability}"]\n}`;

/** Adds the missing rules to the policy: a task reads what is under its namespace and job, and the shared paths. */
async function policyStep(vault: Vault, setup: VaultSetup, accessor: string): Promise<SetupStep> {
  const { role, keyValue, reads, removedReads } = setup;
  const path = `sys/policies/acl/${role}`;
  const claim = (name: string): string => `{{identity.entity.aliases.${accessor}.metadata.${name}}}`;
  const own = `${claim('nomad_namespace')}/${claim('nomad_job_id')}`;
  const wanted = [
    rule(`${keyValue}/data/${own}/*`, 'read'),
    rule(`${keyValue}/data/${own}`, 'read'),
    rule(`${keyValue}/metadata/${own}/*`, 'list'),
    ...reads.map((each) => rule(each, 'read')),
  ];
  const before = stringOrEmpty((await vault.read(path))?.['policy']).trim();
  if (before.startsWith('{'))
    throw new AppError(
      'invalid',
      `Vault policy ${role} is written in JSON and can't be extended: rewrite it in HCL, or choose another name with -role`,
    );
  const removed = removedReads.filter((each) => before.includes(JSON.stringify(each)));
  const kept = removed.reduce((text, each) => text.replaceAll(rule(each, 'read'), ''), before);
  const edited = removed.find((each) => kept.includes(JSON.stringify(each)));
  if (edited !== undefined)
    throw new AppError(
      'invalid',
      `the rule for ${edited} in Vault policy ${role} was edited by hand: remove it with "vault policy write"`,
    );
  const missing = wanted.filter((each) => !kept.includes(each));
  const policy = `${[kept.trim(), ...missing].filter(Boolean).join('\n\n')}\n`;
  const changes = [
    ...(missing.length > 0 ? [`${missing.length} of ${wanted.length} rules missing`] : []),
    ...removed.map((each) => `still allows ${each}`),
  ];
  return {
    what: `policy ${role}`,
    lacks: before === '' ? 'missing' : changes.join(', '),
    write: () => vault.write({ path, body: { policy } }),
    ...(removed.length > 0 && { note: `Removed from the policy: ${removed.join(', ')}` }),
  };
}

/** Yields the steps that configure Vault for servers that derive task tokens from their own token. */
export async function* tokenSetup(
  caller: VaultCaller,
  token: Secret,
  role: string,
): AsyncIterable<SetupStep> {
  const vault = new Vault(caller, token);
  const policy = serverPolicy(role);
  yield await vault.step('policy nomad-server', { path: 'sys/policies/acl/nomad-server', body: { policy } });
  const checked = { disallowed_policies: ['nomad-server'], orphan: true, renewable: true };
  yield await vault.step(
    `token role ${role}`,
    { path: `auth/token/roles/${role}`, body: { ...checked, token_period: 259_200, period: 259_200 } },
    checked,
  );
}

const serverPolicy = (role: string): string =>
  (
    [
      [`auth/token/create/${role}`, 'update'],
      [`auth/token/roles/${role}`, 'read'],
      ['auth/token/lookup-self', 'read'],
      ['auth/token/lookup', 'update'],
      ['auth/token/revoke-accessor', 'update'],
      ['auth/token/renew-self', 'update'],
      ['sys/capabilities-self', 'update'],
    ] as const
  )
    .map(([path, capability]) => `path "${path}" {\n  capabilities = ["${capability}"]\n}\n`)
    .join('\n');

/** Compares a value from Vault with the desired one. Vault may reorder a list or return it as one string. */
function isSame(found: unknown, wanted: unknown): boolean {
  if (found === undefined || found === null) return Array.isArray(wanted) && wanted.length === 0;
  if (Array.isArray(wanted)) {
    const list = (Array.isArray(found) ? found : [found]).map((each) => String(each).trim());
    return list.length === wanted.length && wanted.every((each) => list.includes(String(each).trim()));
  }
  if (typeof wanted === 'object' && wanted !== null)
    return JSON.stringify(Object.entries(found).sort()) === JSON.stringify(Object.entries(wanted).sort());
  return String(found).trim() === String(wanted).trim();
}
