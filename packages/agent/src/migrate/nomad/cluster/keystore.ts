// SPDX-License-Identifier: MPL-2.0
// Root keys from the keystore of a server of Nomad. Each file holds a key and, beside it, what it is wrapped with.

import { createDecipheriv } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError } from '#base';

const extension = '.nks.json';
const nonceBytes = 12;
const tagBytes = 16;

interface KeyFile {
  readonly Meta?: { readonly KeyID?: string };
  readonly DEK?: string;
  readonly KEK?: string;
}

/** @param path of the directory, or of one file @throws AppError `invalid` */
export async function readKeystore(
  path: string,
): Promise<{ readonly KeyID: string; readonly Key: string }[]> {
  const names = path.endsWith(extension)
    ? [path]
    : (await readdir(path)).filter((name) => name.endsWith(extension)).map((name) => join(path, name));
  if (names.length === 0)
    throw new AppError(
      'invalid',
      `${path} holds no root key: give the directory server/keystore of a server of the old cluster`,
    );
  return await Promise.all(names.map(readKey));
}

async function readKey(path: string): Promise<{ readonly KeyID: string; readonly Key: string }> {
  try {
    const { Meta, DEK = '', KEK = '' } = JSON.parse(await readFile(path, 'utf8')) as KeyFile;
    const wrapped = Buffer.from(DEK, 'base64');
    const end = wrapped.length - tagBytes;
    const cipher = createDecipheriv(
      'aes-256-gcm',
      Buffer.from(KEK, 'base64'),
      wrapped.subarray(0, nonceBytes),
    );
    cipher.setAuthTag(wrapped.subarray(end));
    const key = Buffer.concat([cipher.update(wrapped.subarray(nonceBytes, end)), cipher.final()]);
    if (!Meta?.KeyID) throw new Error('it names no key');
    return { KeyID: Meta.KeyID, Key: key.toString('base64') };
  } catch (error) {
    throw new AppError(
      'invalid',
      `${path} can not be read as a root key of Nomad 1.6: ${AppError.from(error).message}`,
    );
  }
}
