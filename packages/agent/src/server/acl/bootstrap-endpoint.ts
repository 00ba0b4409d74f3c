// SPDX-License-Identifier: MPL-2.0
// ACL.Bootstrap creates the first management token, so it requires no token, unless a server has reserved it.

import { readFile } from 'node:fs/promises';
import { ACL_Bootstrap, ACLToken, make } from '@serai/api';
import { AppError } from '#base';
import { aclToken, aclTokenBySecretHash, bootstrapAcl, secretHash } from '#state';
import type { Endpoint } from '../core/endpoint.ts';
import { aclEndpoint } from './acl-endpoint.ts';
import type { AclContext } from './context.ts';
import { sealedTokenSecret, toApiToken, tokenContentHash } from './token.ts';

const uuid = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

/** Returns the ACL.Bootstrap endpoint, which creates the first management token. */
export function aclBootstrapEndpoint(context: AclContext): Endpoint {
  return aclEndpoint(context, ACL_Bootstrap, async ({ BootstrapSecret }, { guard }) => {
    if (BootstrapSecret !== '' && !uuid.test(BootstrapSecret)) {
      throw new AppError('invalid', 'invalid acl token');
    }
    const { clock, random, store, writes, log } = context;
    const secret = BootstrapSecret === '' ? random.uuid() : BootstrapSecret;
    if (aclTokenBySecretHash(store.snapshot(), secretHash(secret))) {
      throw new AppError('invalid', 'this secret belongs to a token already: use a new one', {
        reason: 'secret-in-use',
      });
    }
    const {
      SecretID: _,
      CreateIndex: _created,
      ModifyIndex: _modified,
      ...fields
    } = make(ACLToken, {
      AccessorID: random.uuid(),
      Name: 'Bootstrap Token',
      Type: 'management',
      Global: true,
      CreateTime: clock.nowIso(),
    });
    const { AccessorID } = fields;
    const token = {
      ...fields,
      SecretHash: secretHash(secret),
      ...sealedTokenSecret({ AccessorID, secret }, context),
    };
    const row = { ...token, Hash: tokenContentHash(token) };
    const resetIndex = await readResetIndex(context);
    const isMachine = aclToken(store.snapshot(), guard.knownCaller?.id ?? '')?.ServerID !== undefined;
    const { index, result } = await writes.write('bootstrap ACLs', (tx) =>
      bootstrapAcl(tx, row, { resetIndex, isMachine }),
    );
    log.info('acl bootstrapped', { accessor_id: row.AccessorID, reset: resetIndex > 0 });
    return { Tokens: result ? [toApiToken(result, secret)] : [], Index: index };
  });
}

/** Reads the index in this server's ACL reset file. Returns 0 if the file is missing or invalid. */
async function readResetIndex({ options, log }: AclContext): Promise<number> {
  const { resetFile } = options.acl;
  if (resetFile === undefined) return 0;
  let text: string;
  try {
    text = await readFile(resetFile, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') {
      log.warn('acl reset file can not be read', { path: resetFile, error: AppError.from(error).message });
    }
    return 0;
  }
  if (/^\d{1,15}$/.test(text.trim())) return Number(text.trim());
  log.warn('acl reset file does not hold an index', { path: resetFile });
  return 0;
}
