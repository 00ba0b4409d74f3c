// SPDX-License-Identifier: MPL-2.0
// What a server remembers of the others over a restart: whom to turn to, and which cluster it belongs to.

import { readFile } from 'node:fs/promises';
import { AppError, type Logger, writeFileAtomic } from '#base';

/** Name of the file, in the server's directory, that stores the known gossip members. */
export const membersFile = 'members.json';
/**
 * Maximum number of gossip member addresses remembered for rejoining. Further ones are ignored: one reachable member is
 * enough.
 */
const maxAddresses = 64;

export interface KnownMembers {
  readonly clusterId: string;
  /** this server said goodbye */
  readonly left: boolean;
  /** `host:port` of their gossip */
  readonly gossip: readonly string[];
  /** `host:port` of the RPC of servers in the same region */
  readonly rpc: readonly string[];
}

const nobody: KnownMembers = { clusterId: '', left: false, gossip: [], rpc: [] };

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

  /** A file that can't be read is no reason not to start. */
  async load(): Promise<KnownMembers> {
    try {
      const read = JSON.parse(await readFile(this.#path, 'utf8')) as Partial<KnownMembers>;
      this.#known = {
        clusterId: typeof read.clusterId === 'string' ? read.clusterId : '',
        left: read.left === true,
        gossip: texts(read.gossip),
        rpc: texts(read.rpc),
      };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
        this.#log.warn('known servers can not be read', { file: this.#path, error });
    }
    return this.#known;
  }

  /** Written in the background, one after the other. */
  update(change: Partial<KnownMembers>): void {
    const next = { ...this.#known, ...change };
    if (JSON.stringify(next) === JSON.stringify(this.#known)) return;
    this.#known = next;
    this.#writing = this.#writing
      .then(() => this.#write(next))
      .catch((error: unknown) => {
        this.#log.warn('known servers not written', { file: this.#path, error: AppError.from(error) });
      });
  }

  /** Resolves when all is written. */
  async settled(): Promise<void> {
    await this.#writing;
  }

  async #write(known: KnownMembers): Promise<void> {
    await writeFileAtomic(this.#path, `${JSON.stringify(known, null, 2)}\n`);
  }
}

function texts(value: unknown): string[] {
  if (!Array.isArray(value)) return [];
  return value.filter((each): each is string => typeof each === 'string').slice(0, maxAddresses);
}
