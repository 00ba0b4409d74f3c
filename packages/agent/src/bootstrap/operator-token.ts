// SPDX-License-Identifier: MPL-2.0
// The first management token of a cluster that "serai up" made. It is chosen and written down before it counts, so that
// no interruption leaves a cluster whose token nobody knows.

import { existsSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { ApiClient, ApiError, type ApiTransport, routes } from '@serai/api';
import { AppError, Secret, systemRandom, writeFileAtomic } from '#base';
import type { ConnectToAgent } from './agent-access.ts';
import type { Layout } from './layout.ts';
import type { KnownAgent } from './local-agent.ts';

export interface OperatorToken {
  /** undefined: the cluster knows none of them */
  readonly token: Secret | undefined;
  /** with which the first token can be made once more; '' : unknown */
  readonly resetIndex: string;
}

/**
 * The token in the file. It is made when there is none, unless somebody else has made the first one. After a snapshot of
 * another cluster was restored nobody knows it any more.
 * @param others tokens that do as well
 */
export async function operatorToken(
  agent: KnownAgent,
  { operatorTokenFile: path }: Layout,
  { others, connect }: { readonly others: readonly Secret[]; readonly connect: ConnectToAgent },
): Promise<OperatorToken> {
  const known = existsSync(path);
  if (!known) await writeFileAtomic(path, `${systemRandom.uuid()}\n`);
  const secret = new Secret((await readFile(path, 'utf8')).trim());
  const transport = connect(agent);
  try {
    const resetIndex = await bootstrap(transport.send, secret);
    if (resetIndex === undefined) return { token: secret, resetIndex: '' };
    if (!known) await rm(path, { force: true });
    for (const token of known ? [secret, ...others] : others)
      if (await isKnown(transport.send, token)) return { token, resetIndex };
    return { token: undefined, resetIndex };
  } finally {
    transport.close();
  }
}

/** undefined: it is the first token now; else what is needed to make one again */
async function bootstrap(transport: ApiTransport, secret: Secret): Promise<string | undefined> {
  const body = { BootstrapSecret: secret.reveal() };
  try {
    await new ApiClient({}, { transport }).value(routes.aclTokens.bootstrap, { body });
    return undefined;
  } catch (error) {
    const { message } = AppError.from(error);
    if (!/bootstrap already done|belongs to a token already/.test(message)) throw error;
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
