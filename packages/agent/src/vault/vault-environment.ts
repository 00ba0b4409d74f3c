// SPDX-License-Identifier: MPL-2.0
// Finds the Vault address and token in the CLI's environment, as the Vault and OpenBao commands do.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { AppError, type Clock, type Random, Secret } from '#base';
import { type VaultCaller, VaultClient } from './vault-client.ts';

type Environment = Readonly<Record<string, string | undefined>>;

const usualAddress = 'https://127.0.0.1:8200';

/** Creates a Vault client from the BAO_* and VAULT_* environment variables. @throws AppError if there is no token */
export function vaultOf(
  env: Environment,
  dependencies: { readonly clock: Clock; readonly random: Random },
): { readonly caller: VaultCaller; readonly token: Secret; readonly address: string } {
  const value = (name: string): string => (env[`BAO_${name}`] || env[`VAULT_${name}`] || '').trim();
  const file = (name: string): string | undefined => {
    const path = value(name);
    return path === '' ? undefined : textAt(path);
  };
  const address = value('ADDR') || usualAddress;
  const server = {
    address,
    namespace: value('NAMESPACE'),
    tls: {
      ca: file('CACERT'),
      certificate: file('CLIENT_CERT'),
      key: file('CLIENT_KEY'),
      serverName: value('TLS_SERVER_NAME'),
      skipVerify: ['1', 'true'].includes(value('SKIP_VERIFY').toLowerCase()),
    },
  };
  const token = value('TOKEN') || loggedIn(env);
  if (token === '')
    throw new AppError(
      'invalid',
      `no token for the vault at ${address}: log in with "vault login", or set VAULT_TOKEN to a token that may write policies and auth methods`,
    );
  return { caller: new VaultClient(server, dependencies), token: new Secret(token), address };
}

/** Returns the token that `vault login` saved, or ''. */
function loggedIn({ HOME: home = '' }: Environment): string {
  if (home === '') return '';
  try {
    return readFileSync(join(home, '.vault-token'), 'utf8').trim();
  } catch {
    return '';
  }
}

function textAt(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    throw new AppError('invalid', `can't read "${path}": ${AppError.from(error).message}`);
  }
}
