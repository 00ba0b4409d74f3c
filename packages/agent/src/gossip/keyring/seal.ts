// SPDX-License-Identifier: MPL-2.0
// Encryption of packets: version byte, nonce, ciphertext, tag. A label names the cluster in plain text in front of
// datagrams and is authenticated with them.

import { createCipheriv, createDecipheriv } from 'node:crypto';
import type { Random } from '#base';
import { PacketError } from '../codec/packet-error.ts';
import type { GossipKey } from './gossip-key.ts';
import type { Keyring } from './keyring.ts';

const nonceBytes = 12;
const tagBytes = 16;
/** Number of bytes that encryption adds to a gossip message. */
export const sealOverheadBytes = 1 + nonceBytes + tagBytes;
const labelMark = 244;

/** Encrypts a gossip message with the primary key. `extra` is authenticated but not included in the result. */
export function seal(plain: Uint8Array, extra: Uint8Array, by: { keyring: Keyring; random: Random }): Buffer {
  const { cipher: name, object } = by.keyring.primary;
  const nonce = by.random.bytes(nonceBytes);
  const cipher = createCipheriv(name, object, nonce, { authTagLength: tagBytes });
  cipher.setAAD(extra);
  return Buffer.concat([Buffer.from([1]), nonce, cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
}

/** Decrypts a gossip message with any key in the keyring. @throws PacketError if no key matches */
export function open(sealed: Buffer, extra: Uint8Array, keyring: Keyring): Buffer {
  // Version 0 pads the plaintext and the version byte is not authenticated, so an attacker could flip it to truncate a
  // message. That version has been obsolete for ten years.
  if (sealed[0] !== 1) throw new PacketError('key', `unsupported encryption version ${sealed[0]}`);
  if (sealed.length < sealOverheadBytes) throw new PacketError('size', 'payload is too small to decrypt');
  for (const key of keyring.keys) {
    const plain = tryKey(sealed, extra, key);
    if (plain) return plain;
  }
  throw new PacketError('key', 'No installed keys could decrypt the message');
}

/** Returns an encrypted gossip message's nonce, which identifies it uniquely. */
export function nonceOf(sealed: Buffer): string {
  return sealed.toString('latin1', 1, 1 + nonceBytes);
}

function tryKey(sealed: Buffer, extra: Uint8Array, key: GossipKey): Buffer | undefined {
  const tagAt = sealed.length - tagBytes;
  const nonce = sealed.subarray(1, 1 + nonceBytes);
  const decipher = createDecipheriv(key.cipher, key.object, nonce, { authTagLength: tagBytes });
  decipher.setAAD(extra);
  decipher.setAuthTag(sealed.subarray(tagAt));
  const plain = decipher.update(sealed.subarray(1 + nonceBytes, tagAt));
  try {
    decipher.final();
    return plain;
  } catch {
    return undefined;
  }
}

/**
 * Returns the header that starts each gossip packet or connection with the pool's memberlist label, which keeps pools
 * apart. Empty without a label.
 */
export function labelHeader(label: Uint8Array): Buffer {
  return label.length === 0
    ? Buffer.alloc(0)
    : Buffer.concat([Buffer.from([labelMark, label.length]), label]);
}

/**
 * Strips the header with the pool's memberlist label from a gossip packet.
 * @throws PacketError if it has a different label or none
 */
export function withoutLabel(packet: Buffer, label: Uint8Array): Buffer {
  const header = labelHeader(label);
  if (packet.length < header.length || !packet.subarray(0, header.length).equals(header))
    throw new PacketError('label', 'a packet of another cluster');
  if (label.length === 0 && packet[0] === labelMark)
    throw new PacketError('label', 'a packet of another cluster');
  return packet.subarray(header.length);
}
