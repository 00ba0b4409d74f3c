// SPDX-License-Identifier: MPL-2.0
// Encrypted snapshot files: AES-256-GCM in chunks, so that files of any size can be streamed and no unauthenticated data
// is returned.
//
//   magic "SERAIENC" | version u8 | kind of key u8 | salt 16 | chunks
//   chunk: length u32 (the highest bit marks the last one) | sealed bytes | tag 16
//
// Each file's key is derived from the secret and the salt, so chunk numbers can serve as nonces. Decryption fails if a
// chunk is missing, reordered or from another file, or if the file is truncated.

import { createCipheriv, createDecipheriv, hkdfSync, scrypt } from 'node:crypto';
import { promisify } from 'node:util';
import { AppError, type Secret, systemRandom } from '#base';

const magic = Buffer.from('SERAIENC', 'latin1');
const version = 1;
const saltBytes = 16;
const headBytes = magic.length + 2 + saltBytes;
/** Plaintext bytes per chunk. */
const chunkBytes = 64 * 1024;
const tagBytes = 16;
const lastMark = 0x8000_0000;

const keyKind = { random: 0, passphrase: 1 } as const;
type KeyKind = (typeof keyKind)[keyof typeof keyKind];

/** Minimum length of a passphrase, in characters. */
const minPassphraseLength = 12;
/** The cost of one passphrase guess: 64 MiB of memory and a few tenths of a second. */
const scryptCost = { N: 2 ** 16, r: 8, p: 1, maxmem: 256 * 1024 * 1024 };

/** Whether a file's first bytes identify it as an encrypted snapshot. */
export function isEncryptedSnapshot(start: Uint8Array): boolean {
  return magic.equals(start.subarray(0, magic.length));
}

/** Encrypts a snapshot stream. `secret` is a 32-byte key in base64, or any other string as a passphrase. */
export async function* encryptSnapshot(
  source: AsyncIterable<Uint8Array>,
  secret: Secret,
): AsyncGenerator<Buffer> {
  const kind = kindOf(secret);
  const salt = Buffer.from(systemRandom.bytes(saltBytes));
  const head = Buffer.concat([magic, Buffer.from([version, kind]), salt]);
  const key = await fileKey(secret, kind, salt);
  yield head;
  let number = 0;
  let held = Buffer.alloc(0);
  for await (const piece of source) {
    held = Buffer.concat([held, piece]);
    // Hold back one chunk, since only the end of the stream shows which is the last.
    while (held.length > chunkBytes) {
      yield sealChunk(held.subarray(0, chunkBytes), { key, head, number, last: false });
      held = held.subarray(chunkBytes);
      number += 1;
    }
  }
  yield sealChunk(held, { key, head, number, last: true });
}

/** Decrypts and authenticates a snapshot stream. @throws AppError `invalid` for a wrong key or any damage */
export async function* decryptSnapshot(
  source: AsyncIterable<Uint8Array>,
  secret: Secret,
): AsyncGenerator<Buffer> {
  const reader = new ByteReader(source);
  const head = await reader.take(headBytes);
  const kind = head[magic.length + 1] as KeyKind;
  if (!isEncryptedSnapshot(head) || head[magic.length] !== version || kind > keyKind.passphrase) {
    throw new AppError('invalid', 'this snapshot was encrypted by another program or version');
  }
  const key = await fileKey(secret, kind, head.subarray(-saltBytes));
  for (let number = 0; ; number++) {
    const word = (await reader.take(4)).readUInt32LE();
    const last = word >= lastMark;
    const length = last ? word - lastMark : word;
    if (length > chunkBytes) throw unreadable(number);
    const sealed = await reader.take(length + tagBytes);
    yield openChunk(sealed, { key, head, number, last });
    if (!last) continue;
    if (!(await reader.ended())) throw new AppError('invalid', 'the encrypted snapshot has trailing data');
    return;
  }
}

interface ChunkContext {
  readonly key: Buffer;
  readonly head: Buffer;
  readonly number: number;
  readonly last: boolean;
}

function nonceOf({ number, last }: ChunkContext): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeBigUInt64LE(BigInt(number));
  nonce[11] = last ? 1 : 0;
  return nonce;
}

function sealChunk(plain: Buffer, chunk: ChunkContext): Buffer {
  const cipher = createCipheriv('aes-256-gcm', chunk.key, nonceOf(chunk));
  cipher.setAAD(chunk.head);
  const length = Buffer.alloc(4);
  length.writeUInt32LE(plain.length + (chunk.last ? lastMark : 0));
  return Buffer.concat([length, cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
}

function openChunk(sealed: Buffer, chunk: ChunkContext): Buffer {
  const decipher = createDecipheriv('aes-256-gcm', chunk.key, nonceOf(chunk), { authTagLength: tagBytes });
  decipher.setAAD(chunk.head);
  decipher.setAuthTag(sealed.subarray(-tagBytes));
  try {
    return Buffer.concat([decipher.update(sealed.subarray(0, -tagBytes)), decipher.final()]);
  } catch (error) {
    throw unreadable(chunk.number, error);
  }
}

function unreadable(number: number, cause?: unknown): AppError {
  const why = number === 0 ? 'the key is wrong, or it is damaged' : 'it is damaged';
  return new AppError('invalid', `the encrypted snapshot can't be read: ${why}`, { cause });
}

function kindOf(secret: Secret): KeyKind {
  if (randomKey(secret)) return keyKind.random;
  if (secret.reveal().length >= minPassphraseLength) return keyKind.passphrase;
  throw new AppError(
    'invalid',
    `the passphrase for snapshots is too short: use at least ${minPassphraseLength} characters, or 32 random bytes in base64 ("openssl rand -base64 32")`,
  );
}

function randomKey(secret: Secret): Buffer | undefined {
  const text = secret.reveal();
  return /^[A-Za-z0-9+/]{43}=$/.test(text) ? Buffer.from(text, 'base64') : undefined;
}

async function fileKey(secret: Secret, kind: KeyKind, salt: Buffer): Promise<Buffer> {
  if (kind === keyKind.passphrase) {
    const derive = promisify<string, Buffer, number, typeof scryptCost, Buffer>(scrypt);
    return derive(secret.reveal(), salt, 32, scryptCost);
  }
  const key = randomKey(secret);
  if (!key) throw unreadable(0);
  return Buffer.from(hkdfSync('sha256', key, salt, 'serai snapshot', 32));
}

class ByteReader {
  readonly #source: AsyncIterator<Uint8Array>;
  #held = Buffer.alloc(0);

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#source = source[Symbol.asyncIterator]();
  }

  async take(count: number): Promise<Buffer> {
    while (this.#held.length < count) {
      const next = await this.#source.next();
      if (next.done) throw new AppError('invalid', 'the encrypted snapshot is truncated');
      this.#held = Buffer.concat([this.#held, next.value]);
    }
    const taken = this.#held.subarray(0, count);
    this.#held = this.#held.subarray(count);
    return taken;
  }

  async ended(): Promise<boolean> {
    return this.#held.length === 0 && (await this.#source.next()).done === true;
  }
}
