// SPDX-License-Identifier: MPL-2.0
// Configures Vault for a cluster's tasks: an auth method, policy and role, or the servers' token role. Each is read
// first and left unchanged if it is already correct.

import type { Secret } from '#base';
import { stringOrEmpty, type VaultCaller } from '../vault-client.ts';
import { vaultKeySteps } from './key-steps.ts';
import { taskPolicyStep, vaultPolicyStep } from './policy-steps.ts';
import { type SetupStep, VaultAdmin, type VaultFields, type VaultSetup } from './setup-step.ts';

/**
 * Yields the steps that configure Vault for workload identity logins. Each step is planned after the previous ones are
 * done.
 */
export async function* identitySetup(
  caller: VaultCaller,
  token: Secret,
  setup: VaultSetup,
): AsyncIterable<SetupStep> {
  const vault = new VaultAdmin(caller, token);
  const { mount, role } = setup;
  const accessor = async (): Promise<string> =>
    stringOrEmpty(((await vault.read('sys/auth'))?.[`${mount}/`] as VaultFields | undefined)?.['accessor']);
  yield {
    what: `auth method ${mount}`,
    lacks: (await accessor()) === '' ? 'missing' : '',
    write: () => vault.write({ path: `sys/auth/${mount}`, body: { type: 'jwt' } }),
  };
  yield* vaultKeySteps(vault, setup);
  yield await taskPolicyStep(vault, setup, (await accessor()) || 'ACCESSOR');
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
/** Writes the whole role back, because Vault resets some fields that a write omits. */
const repairCommand = (mount: string, role: string): string =>
  `vault read -format=json auth/${mount}/role/${role} | jq '.data + {user_claim: "${userClaim}", user_claim_json_pointer: false}' | vault write auth/${mount}/role/${role} - && ${revokeCommand(mount)}`;

async function rolesKeyedOnJobId(vault: VaultAdmin, mount: string): Promise<readonly string[]> {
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
  const vault = new VaultAdmin(caller, token);
  const found: UnsafeVaultRole[] = [];
  const { data: methods } = await caller.call({ path: 'sys/auth', token });
  for (const [path, method] of Object.entries(methods)) {
    if (!['jwt', 'oidc'].includes(stringOrEmpty((method as VaultFields | null)?.['type']))) continue;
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

/** Seconds that a token lives after its last renewal. */
const tokenPeriodSeconds = 1_800;

/** Creates or repairs the role. Whatever else the operator has set in it is kept. */
async function roleStep(vault: VaultAdmin, { audience, mount, role }: VaultSetup): Promise<SetupStep> {
  const path = `auth/${mount}/role/${role}`;
  const found = await vault.read(path);
  const claims = ['nomad_namespace', 'nomad_job_id', 'nomad_task'];
  const checked = {
    role_type: 'jwt',
    bound_audiences: [...new Set([audience, ...listOf(found?.['bound_audiences'])])],
    user_claim: userClaim,
    claim_mappings: {
      ...(found?.['claim_mappings'] as VaultFields | null | undefined),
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
  const policyField = found && !('token_policies' in found) ? 'policies' : 'token_policies';
  const step = await vault.roleStep(`role ${role}`, { path, body }, { ...checked, [policyField]: policies });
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

/** Yields the steps that configure Vault for servers that derive task tokens from their own token. */
export async function* tokenSetup(
  caller: VaultCaller,
  token: Secret,
  role: string,
): AsyncIterable<SetupStep> {
  const vault = new VaultAdmin(caller, token);
  yield await vaultPolicyStep(vault, 'nomad-server', {
    wanted: [
      [`auth/token/create/${role}`, 'update'],
      [`auth/token/roles/${role}`, 'read'],
      ['auth/token/lookup-self', 'read'],
      ['auth/token/lookup', 'update'],
      ['auth/token/revoke-accessor', 'update'],
      ['auth/token/renew-self', 'update'],
      ['sys/capabilities-self', 'update'],
    ],
  });
  const disallowed = listOf((await vault.read(`auth/token/roles/${role}`))?.['disallowed_policies']);
  const checked = {
    disallowed_policies: [...new Set(['nomad-server', ...disallowed])],
    orphan: true,
    renewable: true,
  };
  yield await vault.step(
    `token role ${role}`,
    { path: `auth/token/roles/${role}`, body: { ...checked, token_period: 259_200, period: 259_200 } },
    checked,
  );
}
