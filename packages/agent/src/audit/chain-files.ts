// SPDX-License-Identifier: MPL-2.0
// The audit chain's persistent data: its signing key, and its head when the agent last ran.

import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, makeDurableDirectory, writeFileAtomic } from '#base';
import { type ChainHead, emptyChain, readLink, readPrivateKey } from './chain.ts';

/** File name of the private key that signs the audit log. */
export const keyFile = 'signing-key.pem';
/** File name of the public key that verifies the audit log. */
export const publicKeyFile = 'public-key.pem';
const headFile = 'head.json';

/**
 * Maximum number of bytes at the end of an audit log that are searched for its last line. Earlier bytes are not read.
 */
const maxTailBytes = 64 * 1024;

/** Loads the audit log's signing key from a directory, creating it if necessary. */
export async function loadSigningKey(directory: string): Promise<KeyObject> {
  await makeDurableDirectory(directory, 0o700);
  const path = join(directory, keyFile);
  const known = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined;
    throw new AppError('internal', `the audit signing key can't be read: ${error.message}`);
  });
  if (known?.replaceAll('\0', '') === '') {
    throw new AppError(
      'invalid',
      `the audit signing key "${path}" is empty, probably after a power loss: restore it from a backup, or move the directory "${directory}" and the audit log aside to start a new log with a new key`,
    );
  }
  if (known !== undefined) return readPrivateKey(known);
  const { privateKey, publicKey } = generateKeyPairSync('ed25519');
  await writeFileAtomic(
    join(directory, publicKeyFile),
    String(publicKey.export({ type: 'spki', format: 'pem' })),
    { mode: 0o644 },
  );
  await writeFileAtomic(path, String(privateKey.export({ type: 'pkcs8', format: 'pem' })));
  return privateKey;
}

/** Stores the head of the audit hash chain, so that a later truncation of the log is detectable. */
export async function saveHead(directory: string, head: ChainHead): Promise<void> {
  await writeFileAtomic(join(directory, headFile), `${JSON.stringify(head)}\n`);
}

/** Loads the stored head of the audit hash chain. Returns an empty chain if the file is missing or invalid. */
export async function loadHead(directory: string): Promise<ChainHead> {
  const text = await readFile(join(directory, headFile), 'utf8').catch(() => '');
  try {
    const { seq, hash }: Partial<Record<keyof ChainHead, unknown>> = JSON.parse(text);
    if (typeof seq === 'number' && typeof hash === 'string') return { seq, hash };
  } catch {
    // The chain is new or this file was lost. The head is then recovered from the log.
  }
  return emptyChain;
}

/**
 * What the end of an existing audit log file shows: where its hash chain continues, and whether the file is empty or
 * its last line is incomplete.
 */
export interface LogTail {
  /** The position of the last line that belongs to a hash chain. */
  readonly head: ChainHead;
  readonly empty: boolean;
  /** Whether the last line is incomplete, because the agent was killed or the disk was full. */
  readonly torn: boolean;
}

/** Reads the end of an audit log file to find where its hash chain continues. */
export async function readTail(path: string): Promise<LogTail> {
  const file = await open(path, 'r').catch(() => undefined);
  if (!file) return { head: emptyChain, empty: true, torn: false };
  try {
    const { size } = await file.stat();
    const length = Math.min(size, maxTailBytes);
    const { buffer } = await file.read(Buffer.alloc(length), 0, length, size - length);
    const lines = buffer.toString().split('\n');
    const torn = lines.pop() !== '';
    const found = lines
      .reverse()
      .map((line) => readLink(line))
      .find((each) => each !== undefined);
    return {
      head: found ? { seq: found.link.seq, hash: found.link.hash } : emptyChain,
      empty: size === 0,
      torn,
    };
  } finally {
    await file.close();
  }
}
