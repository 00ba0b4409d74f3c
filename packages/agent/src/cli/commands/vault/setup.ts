// SPDX-License-Identifier: MPL-2.0

import type { JsonWebKey } from 'node:crypto';
import { routes } from '@serai/api';
import { AppError, systemRandom, UsageError } from '#base';
import type { VaultSetup } from '#vault';
import { type CommandContext, defineCommand, type FlagsOf } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { apiSettings } from '../../connection/settings.ts';
import type { Flags } from '../../flags.ts';
import { confirmUnnamedLoss, guardFlags } from '../../guard.ts';
import { performSetup } from '../../setup-steps.ts';

/** Maximum size in bytes of the CA file that `vault setup` reads. Larger files are rejected. */
const maxCaBytes = 1024 * 1024;

/** The `serai vault setup` command. */
export const command = defineCommand({
  usage: 'vault setup [options]',
  help: `
Configures Vault or OpenBao for workload identity: a JWT auth method, a role, and a policy that lets each job read the secrets
under its namespace and job ID. Running it again repairs the role and adds missing rules. It removes no rule from the policy
unless you pass -remove-read, and keeps the earlier -role and -kv-path.

The cluster's public keys are copied into Vault, and the servers keep them current across root key rotations, so Vault needs no
access to the cluster. They replace the keys that the auth method has, so give each cluster and region its own -auth-path. An auth
method that already fetches its keys from a URL keeps doing so.

The connection to Vault is configured by VAULT_ADDR, VAULT_TOKEN, VAULT_CACERT, VAULT_CLIENT_CERT, VAULT_CLIENT_KEY, VAULT_TLS_SERVER_NAME,
VAULT_SKIP_VERIFY and VAULT_NAMESPACE, or the same with BAO_.

Exits with 1 if -check finds a problem, or if a problem remains that you have to fix yourself.`,
  flags: {
    check: { kind: 'bool', help: 'Report what is missing in Vault without changing anything.' },
    'dry-run': { kind: 'bool', help: 'Same as -check.' },
    destroy: {
      kind: 'bool',
      help: 'Delete the auth method and its policies, which revokes the tokens and leases of running tasks. Requires -y.',
    },
    ...guardFlags,
    y: { kind: 'bool', help: 'Confirm -destroy.' },
    'jwks-url': {
      kind: 'text',
      hint: 'url',
      help: "Make Vault fetch the cluster's public keys from this URL instead, such as https://serai.example.com/.well-known/jwks.json.",
    },
    'jwks-ca-file': {
      kind: 'text',
      hint: 'path',
      help: 'CA certificate that Vault uses to verify the JWKS URL.',
    },
    'fixed-keys': {
      kind: 'bool',
      help: 'Copy the public keys into Vault even if it now fetches them from a URL.',
    },
    'auth-path': { kind: 'text', default: 'jwt-nomad', help: 'Mount path of the auth method.' },
    role: { kind: 'text', default: 'nomad-workloads', help: 'Name of the role and the policy.' },
    audience: { kind: 'text', default: 'vault.io', help: 'Audience that identities must have.' },
    'kv-path': { kind: 'text', default: 'secret', help: 'Mount path of the KV secrets engine.' },
    read: {
      kind: 'list',
      hint: 'path',
      help: 'Additional path that every task can read, such as secret/data/database.',
    },
    'remove-read': { kind: 'list', hint: 'path', help: 'Remove a path that -read has added.' },
    legacy: {
      kind: 'bool',
      help: "Configure the legacy integration, in which servers create the tasks' tokens: the policy nomad-server and the token role nomad-cluster.",
    },
  },
  usesApi: true,
  run: async (context, flags, args): Promise<number> => {
    exactArgs(args, 0, '');
    const { identityRemoval, identitySetup, tokenSetup, vaultOf } = await import('#vault');
    const { caller, token, address } = vaultOf(context.env, { clock: context.clock, random: systemRandom });
    const changes = !flags.bool('check') && !flags.bool('dry-run');
    const legacy = flags.bool('legacy');
    const unused = legacy ? identityFlags.find((name) => flags.has(name)) : undefined;
    if (unused) throw new UsageError(`-${unused} is for the workload identity setup: omit it, or -legacy`);
    const guard = async (): Promise<void> => {
      if (!changes) return;
      const path = `auth/${plain(flags, 'auth-path')}/config`;
      const sign = await caller
        .call({ path, token })
        .then((found) => found && signOfOtherCluster(context, flags, found.data))
        .catch(async (error: unknown) => {
          const { code, message } = AppError.from(error);
          const line = `Could not determine whether ${path} is another cluster's: ${message}`;
          if (code !== 'not-found' && code !== 'invalid')
            await confirmUnnamedLoss(context, [line], flags.bool('yes'));
          return undefined;
        });
      if (!sign) return;
      const loss = `${path} ${sign}. If it is another cluster's, its tasks can no longer log in: pass this cluster's -auth-path.`;
      await confirmUnnamedLoss(context, [loss], flags.bool('yes'));
    };
    const names = (): Promise<SetupNames> => setupNames(flags, (path) => caller.call({ path, token }));
    if (flags.bool('destroy')) {
      if (legacy) throw new UsageError('-destroy removes only the workload identity setup: omit -legacy');
      if (changes && !flags.bool('y'))
        throw new UsageError(
          '-destroy revokes the Vault tokens of running tasks: pass -y to confirm, or -check to see what it deletes',
        );
      await guard();
      return (await performSetup(context, identityRemoval(caller, token, await names()), changes)) > 0
        ? 1
        : 0;
    }
    if (!legacy) await guard();
    const setup = legacy ? undefined : await setupOf(context, flags, await names());
    const steps = setup ? identitySetup(caller, token, setup) : tokenSetup(caller, token, 'nomad-cluster');
    const remaining = await performSetup(context, steps, changes);
    if (remaining > 0) {
      const fix = changes ? 'run the commands shown above' : 'run the command without -check and -dry-run';
      context.ui.error(`${remaining} of these need to be fixed: ${fix}.`);
      return 1;
    }
    context.ui.output(
      setup ? identityAdvice(address, setup, context.env) : tokenAdvice(address, context.env),
    );
    return 0;
  },
});

/** The flags that the legacy integration has no use for. */
const identityFlags = [
  'jwks-url',
  'jwks-ca-file',
  'fixed-keys',
  'auth-path',
  'role',
  'audience',
  'kv-path',
  'read',
  'remove-read',
] as const;

const plain = <Name extends string>(flags: Flags<Name>, name: Name): string =>
  flags.text(name).replace(/^\/+|(?<!\/)\/+$/g, '');

const jwksUrl = ({ env }: CommandContext, flags: FlagsOf<typeof command>): string =>
  flags.text('jwks-url') ||
  `${apiSettings(flags, env).address.replace(/(?<!\/)\/+$/, '')}/.well-known/jwks.json`;

type SetupNames = Pick<VaultSetup, 'mount' | 'role' | 'keyValue'>;

/** Returns Vault's auth path, role and KV path: from flags, an earlier setup, or defaults. Later steps report read errors. */
export async function setupNames(
  flags: FlagsOf<typeof command>,
  read: (path: string) => Promise<{ readonly data: Readonly<Record<string, unknown>> }>,
): Promise<SetupNames> {
  const field = async (path: string, name: string): Promise<string> =>
    String((await read(path).catch(() => undefined))?.data[name] ?? '');
  const mount = plain(flags, 'auth-path');
  const role = await field(`auth/${mount}/config`, 'default_role');
  const policy = role && (await field(`sys/policies/acl/${role}`, 'policy'));
  // The policy of an earlier setup has rules such as: path "<KV path>/data/{{identity.…}}".
  const keyValue = /path "([^"{]+?)\/(data\/|metadata\/)?\{\{identity\./.exec(policy)?.[1];

  return {
    mount,
    role: (!flags.has('role') && role) || plain(flags, 'role'),
    keyValue: (!flags.has('kv-path') && keyValue) || plain(flags, 'kv-path'),
  };
}

/** Describes what in an auth method's configuration suggests that it belongs to another cluster, if anything. */
async function signOfOtherCluster(
  context: CommandContext,
  flags: FlagsOf<typeof command>,
  config: Readonly<Record<string, unknown>>,
): Promise<string | undefined> {
  const url = config['jwks_url'];
  if (typeof url === 'string' && url !== '') {
    const keepsUrl = !(['jwks-url', 'jwks-ca-file', 'fixed-keys', 'destroy'] as const).some((name) =>
      flags.has(name),
    );
    if (keepsUrl || url === jwksUrl(context, flags)) return undefined;
    return `fetches its keys from ${url}, not from ${jwksUrl(context, flags)}`;
  }
  const theirs = (config['jwt_validation_pubkeys'] ?? []) as readonly string[];
  if (theirs.length === 0) return undefined;
  const keys = await connect(context, flags).client.value(routes.wellKnown.keys, {});
  const { vaultPublicKeys } = await import('#vault');
  const own = vaultPublicKeys((keys.keys ?? []) as JsonWebKey[]);
  if (theirs.some((pem) => own.includes(pem.trim()))) return undefined;
  return "has none of this cluster's keys";
}

async function setupOf(
  context: CommandContext,
  flags: FlagsOf<typeof command>,
  names: SetupNames,
): Promise<VaultSetup> {
  const api = connect(context, flags);
  const caFile = flags.text('jwks-ca-file');
  const url = jwksUrl(context, flags);
  if (!/^https?:\/\//.test(url))
    throw new UsageError(
      `-jwks-url ${JSON.stringify(url)} is not an HTTP URL: use https://…, or pass -fixed-keys`,
    );
  const isFetched = flags.text('jwks-url') !== '' || caFile !== '';
  if (isFetched && flags.bool('fixed-keys'))
    throw new UsageError('-fixed-keys excludes -jwks-url and -jwks-ca-file: pass only one of them');
  const keys: VaultSetup['keys'] = !isFetched
    ? {
        kind: flags.bool('fixed-keys') ? 'fixed' : 'auto',
        jwks: ((await api.client.value(routes.wellKnown.keys, {})).keys ?? []) as JsonWebKey[],
      }
    : { kind: 'url', url, caPem: caFile === '' ? '' : await context.readInput(caFile, maxCaBytes) };
  return {
    ...names,
    audience: flags.text('audience'),
    reads: flags.list('read').map((path) => path.replace(/^\/+/, '')),
    removedReads: flags.list('remove-read').map((path) => path.replace(/^\/+/, '')),
    keys,
  };
}

/** Not the command's own files, which identify a person. */
const certificateKeys = `
  # If Vault requires client certificates, each server and each client needs this block with its own:
  # cert_file = "…"
  # key_file  = "…"`;

/** Returns the lines of a `vault` block that correspond to the command's own connection settings. */
export function connectionKeys(env: CommandContext['env']): string {
  const keys = { CACERT: 'ca_file', TLS_SERVER_NAME: 'tls_server_name', NAMESPACE: 'namespace' };
  return Object.entries(keys)
    .map(([name, key]) => [key, env[`BAO_${name}`] || env[`VAULT_${name}`]] as const)
    .map(([key, value]) => (value ? `\n  ${key} = ${JSON.stringify(value)}` : ''))
    .concat(env['BAO_CLIENT_CERT'] || env['VAULT_CLIENT_CERT'] ? certificateKeys : [])
    .join('');
}

const identityAdvice = (
  address: string,
  { mount, audience, keyValue }: VaultSetup,
  env: CommandContext['env'],
): string => `
Add this to the configuration of the servers, and reload them:

vault {
  enabled = true
  address = ${JSON.stringify(address)}${connectionKeys(env)}${
    mount === 'jwt-nomad' ? '' : `\n  jwt_auth_backend_path = ${JSON.stringify(mount)}`
  }
  default_identity {
    aud = [${JSON.stringify(audience)}]
    ttl = "1h"
  }
}

A job "web" reads its secrets below ${keyValue}/default/web:

  vault kv put ${keyValue}/default/web/database password=…`;

const tokenAdvice = (address: string, env: CommandContext['env']): string => `
Token of the servers, for their environment as VAULT_TOKEN:

  vault token create -policy nomad-server -period 72h -orphan

Configuration of servers and clients:

vault {
  enabled          = true
  address          = ${JSON.stringify(address)}
  create_from_role = "nomad-cluster"${connectionKeys(env)}
}`;

/** The `serai setup vault` command, which is `vault setup` under Nomad's name. */
export const nomadSetup = defineCommand({
  ...command,
  usage: 'setup vault [options]',
  help: `
Configures Vault for workload identity, like "serai vault setup". Nomad's command asks before each change, so this one
changes Vault only with -y.`,
  flags: { ...command.flags, y: { kind: 'bool', help: 'Confirm the changes to Vault.' } },
  run: async (context, flags, args) => {
    if (!(['y', 'check', 'dry-run', 'destroy'] as const).some((name) => flags.bool(name)))
      throw new UsageError('pass -check to see what is missing in Vault, or -y to configure it');
    return await command.run(context, flags, args);
  },
});
