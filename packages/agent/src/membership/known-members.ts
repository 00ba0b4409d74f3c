// SPDX-License-Identifier: MPL-2.0
// What a server remembers across restarts: its peers and its cluster ID.

import { readFile } from 'node:fs/promises';
import { bool, decode, list, str, struct } from '@serai/api';
import { AppError, type Logger, writeFileAtomic } from '#base';

/** Name of the file, in the server's directory, that stores the known gossip members. */
export const membersFile = 'members.json';
/**
 * Maximum number of gossip member addresses remembered for rejoining. Further ones are ignored: one reachable member is
 * enough.
 */
const maxAddresses = 64;

/** The contents of a server's members file. */
interface KnownMembers {
  readonly clusterId: string;
  /** This server left the pool gracefully. */
  readonly left: boolean;
  /** The peers' gossip addresses, as `host:port`. */
  readonly gossip: readonly string[];
  /** The RPC addresses of the servers in the same region, as `host:port`. */
  readonly rpc: readonly string[];
  /** The version of Serai with which this server last started. */
  readonly version: string;
}

const nobody: KnownMembers = { clusterId: '', left: false, gossip: [], rpc: [], version: '' };

/** The file in which a server stores its peers' addresses and its cluster ID. */
export class MembersFile {
  readonly #path: string;
  readonly #log: Logger;
  #known = nobody;
  #writing: Promise<void> = Promise.resolve();

  constructor(path: string, log: Logger) {
    this.#path = path;
    this.#log = log;
  }

  get known(): KnownMembers {
    return this.#known;
  }

  /** Loads the file. An unreadable one is logged and ignored. */
  async load(): Promise<KnownMembers> {
    try {
      this.#known = parseKnownMembers(await readFile(this.#path, 'utf8'));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
        this.#log.warn('cannot read the known servers', { file: this.#path, error });
    }
    return this.#known;
  }

  /** Applies a change and writes the file in the background. */
  update(change: Partial<KnownMembers>): void {
    const next = { ...this.#known, ...change };
    if (JSON.stringify(next) === JSON.stringify(this.#known)) return;
    this.#known = next;
    this.#writing = this.#writing
      .then(() => this.#write(next))
      .catch((error: unknown) => {
        this.#log.warn('failed to save the known servers', { file: this.#path, error: AppError.from(error) });
      });
  }

  /** Resolves when all pending writes have finished. */
  async settled(): Promise<void> {
    await this.#writing;
  }

  async #write(known: KnownMembers): Promise<void> {
    await writeFileAtomic(this.#path, `${JSON.stringify(known, null, 2)}\n`);
  }
}

const StoredMembers = struct('KnownMembers', {
  clusterId: str,
  left: bool,
  gossip: list(str),
  rpc: list(str),
  version: str,
});

/**
 * Parses the file in which a server stores its known peers' addresses and its cluster ID.
 * @throws if it is not JSON or a field has the wrong type
 */
export function parseKnownMembers(json: string): KnownMembers {
  const { clusterId, left, gossip, rpc, version } = decode(StoredMembers, JSON.parse(json));
  return {
    clusterId,
    left,
    gossip: gossip?.slice(0, maxAddresses) ?? [],
    rpc: rpc?.slice(0, maxAddresses) ?? [],
    version,
  };
}
