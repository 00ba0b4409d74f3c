// SPDX-License-Identifier: MPL-2.0
// Encrypts gossip packets and streams, and decrypts incoming ones, rejecting forgeries and replays.

import type { Random } from '#base';
import { messageType } from '../codec/messages.ts';
import { decompressMessage } from '../codec/packet.ts';
import { PacketError } from '../codec/packet-error.ts';
import type { Keyring } from '../keyring/keyring.ts';
import { labelHeader, nonceOf, open, seal, sealOverheadBytes, withoutLabel } from '../keyring/seal.ts';
import { ReplayGuard } from './replay-guard.ts';

/** Size in bytes of the type and length that precede each gossip message on a TCP connection. */
export const streamHeaderBytes = 5;
/**
 * Maximum size in bytes of a gossip message over TCP. Larger ones are rejected. A push/pull exchange takes about 350
 * bytes per member.
 */
export const maxStreamMessageBytes = 8 * 1024 * 1024;
/** Maximum decompressed size in bytes of a gossip message over TCP. Larger ones are rejected. */
export const maxStreamUnpackedBytes = 16 * 1024 * 1024;

/** The random source and keyring needed to encrypt and decrypt gossip messages. */
export interface EnvelopeDependencies {
  readonly random: Random;
  /** Returns the current keyring. Called for each message, because the keys can change. */
  readonly keyring: () => Keyring;
}

/** Encrypts and labels outgoing gossip messages, and authenticates and decrypts incoming ones. */
export class Envelope {
  readonly #label: Buffer;
  readonly #deps: EnvelopeDependencies;
  readonly #replays = new ReplayGuard();

  /** @param label of the pool; '' for none, as Nomad's servers have it */
  constructor(label: string, deps: EnvelopeDependencies) {
    this.#label = Buffer.from(label);
    this.#deps = deps;
  }

  /** Bytes that encryption and the label add to each packet. */
  get overheadBytes(): number {
    return sealOverheadBytes + labelHeader(this.#label).length;
  }

  /** The label header that the dialing side writes first. */
  get streamGreeting(): Buffer {
    return labelHeader(this.#label);
  }

  sealPacket(content: Buffer): Buffer {
    const { random, keyring } = this.#deps;
    const sealed = seal(content, this.#label, { random, keyring: keyring() });
    return Buffer.concat([labelHeader(this.#label), sealed]);
  }

  /** @throws PacketError */
  openPacket(packet: Buffer): Buffer {
    const sealed = withoutLabel(packet, this.#label);
    return this.#fresh(sealed, open(sealed, this.#label, this.#deps.keyring()));
  }

  sealStream(message: Buffer): Buffer {
    const { random, keyring } = this.#deps;
    const header = Buffer.allocUnsafe(streamHeaderBytes);
    header[0] = messageType.encrypt;
    header.writeUInt32BE(message.length + sealOverheadBytes, 1);
    const extra = Buffer.concat([header, this.#label]);
    return Buffer.concat([header, seal(message, extra, { random, keyring: keyring() })]);
  }

  /** Bytes of the whole message that begins so. @throws PacketError when it is none that this member reads */
  streamLength(header: Buffer): number {
    if (header[0] !== messageType.encrypt) {
      throw new PacketError('key', 'Encryption is configured but remote state is not encrypted');
    }
    const length = header.readUInt32BE(1);
    if (length > maxStreamMessageBytes)
      throw new PacketError('limit', `Remote node state is larger than limit (${length})`);
    return streamHeaderBytes + length;
  }

  /** @param message with its header @throws PacketError */
  openStream(message: Buffer): Buffer {
    const extra = Buffer.concat([message.subarray(0, streamHeaderBytes), this.#label]);
    const sealed = message.subarray(streamHeaderBytes);
    const plain = this.#fresh(sealed, open(sealed, extra, this.#deps.keyring()));
    return plain[0] === messageType.compress
      ? decompressMessage(plain.subarray(1), maxStreamUnpackedBytes)
      : plain;
  }

  #fresh(sealed: Buffer, plain: Buffer): Buffer {
    if (!this.#replays.isNew(nonceOf(sealed))) throw new PacketError('replay', 'a message that came before');
    return plain;
  }
}
