// SPDX-License-Identifier: MPL-2.0
// Bootstraps the ACLs of a cluster that "serai up" created. The secret is saved before it is registered, so that an
// interruption cannot leave a cluster whose token is unknown.

import { existsSync } from 'node:fs';
import { readFile, rename, rm } from 'node:fs/promises';
import { ApiClient, ApiError, type ApiTransport, hasApiReason, routes } from '@serai/api';
import { AppError, Secret, systemRandom, writeFileAtomic } from '#base';
import type { ConnectToAgent } from './agent-access.ts';
import type { DataDirLayout } from './layout.ts';
import type { LocalAgent } from './local-agent.ts';

/** The token for the CLI context of a local server, if a valid one was found. */
interface OperatorToken {
  /** Undefined if the cluster accepts none of the candidates. */
  readonly token: Secret | undefined;
  /** The index with which the ACL bootstrap can be reset; empty if unknown. */
  readonly resetIndex: string;
}

/**
 * Returns the ACL management token of a cluster created by "serai up". It bootstraps the ACLs with the token file's
 * secret, generating it if necessary. If they are already bootstrapped, returns the first token that the cluster
 * accepts among that secret and `others`.
 */
export async function operatorToken(
  agent: LocalAgent,
  { operatorTokenFile: path }: DataDirLayout,
  { others, connect }: { readonly others: readonly Secret[]; readonly connect: ConnectToAgent },
): Promise<OperatorToken> {
  const known = existsSync(path);
  if (!known) await writeFileAtomic(path, `${systemRandom.uuid()}\n`);
  const secret = new Secret((await readFile(path, 'utf8')).trim());
  const transport = connect(agent);
  try {
    // Otherwise every start would leave a failed bootstrap in the audit log.
    if (known && (await isKnown(transport.send, secret))) return { token: secret, resetIndex: '' };
    const resetIndex = await bootstrap(transport.send, secret);
    if (resetIndex === undefined) return { token: secret, resetIndex: '' };
    if (!known) await rm(path, { force: true });
    for (const token of known ? [secret, ...others] : others)
      if (await isKnown(transport.send, token)) {
        // After a restore, the file holds the token of the cluster that the snapshot replaced.
        if (known && token !== secret) await rename(path, `${path}.rejected`);
        return { token, resetIndex };
      }
    return { token: undefined, resetIndex };
  } finally {
    transport.close();
  }
}

/** Generates a management token for the CLI of a joining server, which its agent registers when it first starts. */
export async function requestOperatorToken({ operatorTokenFile: path }: DataDirLayout): Promise<void> {
  if (existsSync(path)) return;
  await writeFileAtomic(`${path}.request`, '');
  await writeFileAtomic(path, `${systemRandom.uuid()}\n`);
}

/** Returns undefined if the secret is now the bootstrap token, or else the reset index, which is empty if unknown. */
async function bootstrap(transport: ApiTransport, secret: Secret): Promise<string | undefined> {
  const body = { BootstrapSecret: secret.reveal() };
  try {
    await new ApiClient({}, { transport }).value(routes.aclTokens.bootstrap, { body });
    return undefined;
  } catch (error) {
    // Only the authoritative region can bootstrap, but existing tokens work while it is unreachable.
    if (hasApiReason(error, 'no-path-to-region')) return '';
    const { message } = AppError.from(error);
    if (!hasApiReason(error, 'already-bootstrapped') && !hasApiReason(error, 'secret-in-use')) throw error;
    return /reset index: (\d+)/.exec(message)?.[1] ?? '';
  }
}

async function isKnown(transport: ApiTransport, secret: Secret): Promise<boolean> {
  try {
    await new ApiClient({ token: secret.reveal() }, { transport }).value(routes.aclTokens.self, {});
    return true;
  } catch (error) {
    if (error instanceof ApiError && [403, 404].includes(error.status)) return false;
    throw error;
  }
}
