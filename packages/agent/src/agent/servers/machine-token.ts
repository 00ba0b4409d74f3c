// SPDX-License-Identifier: MPL-2.0
// Keeps a working machine token for the CLI on a server's machine: docs/adr/0038-machine-tokens.md.

import { existsSync, lstatSync } from 'node:fs';
import { join } from 'node:path';
import { make, ServerJoin_OperatorToken } from '@serai/api';
import { AppError, type Logger, retry } from '#base';
import type { Server } from '#server';
import {
  aclToken,
  aclTokenBySecretHash,
  currentSchemaVersion,
  machineSecretAgeMs,
  machineTokenId,
  schemaVersion,
  secretHash,
} from '#state';
import {
  machineTokenLink,
  operatorTokenFile,
  readSecret,
  retireOperatorToken,
  storeMachineSecret,
} from './machine-token-file.ts';

/** Milliseconds between checks of the token, and between attempts to reach the leader. */
const checkEveryMs = 1_000;
/** Milliseconds to wait after a refusal, or a failure to store the secret. */
const afterFailureMs = 60_000;
/** Milliseconds that the leader has for one registration. */
const registrationTimeoutMs = 10_000;

interface Keeper {
  readonly server: Server;
  readonly dataDir: string;
  readonly log: Logger;
  readonly signal: AbortSignal;
}

/** Keeps a valid token for the CLI on this machine until the signal aborts. Calls `onChecked` after every attempt. */
export async function keepMachineToken(keeper: Keeper, onChecked: () => void): Promise<void> {
  const { server, log, signal } = keeper;
  for (;;) {
    let delayMs = checkEveryMs;
    try {
      if (isWanted(keeper.dataDir)) await checkToken(keeper);
    } catch (error) {
      signal.throwIfAborted();
      log.warn('the CLI on this machine got no token', { reason: AppError.from(error).message });
      delayMs = afterFailureMs;
    }
    onChecked();
    await server.context.clock.sleep(delayMs, signal);
  }
}

/** A server with a hand-written configuration has none, as in Nomad, until "serai context create" makes the link. */
const isWanted = (dataDir: string): boolean =>
  [machineTokenLink(dataDir), join(dataDir, 'serai.hcl'), operatorTokenFile(dataDir)].some((path) =>
    lstatSync(path, { throwIfNoEntry: false }),
  );

/** Renews the local CLI's machine token if it is missing or old, then deletes the `operator-token` file that it replaces. */
async function checkToken(keeper: Keeper): Promise<void> {
  const { server, dataDir, log } = keeper;
  const { store, clock } = server.context;
  const state = store.snapshot();
  const isUpgraded = schemaVersion(state) >= currentSchemaVersion;
  const hasOperatorToken = existsSync(operatorTokenFile(dataDir));
  // The previous release needs that file, if this server goes back to it.
  if (hasOperatorToken && !isUpgraded) return;

  const secret = readSecret(machineTokenLink(dataDir));
  const token = secret === '' ? undefined : aclTokenBySecretHash(state, secretHash(secret));
  // A leader of the previous release stores an ordinary token.
  const isValid = token !== undefined && (token.ServerID !== undefined || !isUpgraded);
  if (!isValid || clock.nowMs() - Date.parse(token.RotateTime ?? token.CreateTime) >= machineSecretAgeMs)
    await replaceSecret(keeper, { isLost: secret === '' });

  if (!hasOperatorToken) return;
  await retireOperatorToken(dataDir);
  log.info('deleted operator-token: the CLI on this machine now uses its machine token');
}

/** Registers a new secret for the machine token with the leader, and saves it. `isLost`: the old secret's file is gone. */
async function replaceSecret(keeper: Keeper, { isLost }: { readonly isLost: boolean }): Promise<void> {
  const { authorizer, options, random, store } = keeper.server.context;
  const secret = random.uuid();
  const ID = machineTokenId(options.serverId);
  if (!isLost || !aclToken(store.snapshot(), ID)) {
    await register(keeper, secret);
    await storeMachineSecret(keeper.dataDir, secret, random);
    return;
  }

  // After a reboot there may be no quorum. This server accepts the secret meanwhile, so that root can find out why.
  await authorizer.lend(secret, { Kind: 'token', ID }, async () => {
    await storeMachineSecret(keeper.dataDir, secret, random);
    await register(keeper, secret);
  });
}

/** Returns once the leader has stored the secret's hash. @throws AppError `denied` */
async function register({ server, signal }: Keeper, secret: string): Promise<void> {
  const { clock, options } = server.context;
  const args = make(ServerJoin_OperatorToken.request, {
    ServerID: options.serverId,
    Name: options.name,
    SecretHash: secretHash(secret),
    Region: options.region,
  });
  const when = (error: unknown): boolean => AppError.from(error).code !== 'denied';
  const caller = server.localCaller();
  try {
    await retry({ clock, signal }, { everyMs: checkEveryMs, when }, () =>
      caller.call(ServerJoin_OperatorToken, args, { signal, timeoutMs: registrationTimeoutMs }),
    );
  } finally {
    await caller.stop();
  }
}
