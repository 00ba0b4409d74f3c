// SPDX-License-Identifier: MPL-2.0
// What has to be known of an allocation's network to take it down, also after the agent was killed half-way or the
// machine started anew: a folder for each allocation, with a file that is written before the first thing is made.

import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { AllocNetworkStatus } from '@serai/api';
import { type Logger, writeFileAtomic } from '#base';
import type { NetworkNamespace } from '#drivers';
import type { CniNetwork } from './cni/network-config.ts';
import type { Attachment } from './cni/plugin-chain.ts';
import type { HostPort } from './ports.ts';
import { noFiles, type TaskFiles } from './task-files.ts';

export interface NetworkRecord {
  readonly allocId: string;
  /** its group's: host, none, bridge or cni/<name> */
  readonly mode: string;
  /** the driver that makes the namespace; null: we do */
  readonly driver: string | null;
  /** null: there is none, or it was not made yet */
  readonly namespace: NetworkNamespace | null;
  readonly attachment: Attachment | null;
  readonly status: AllocNetworkStatus | null;
  readonly files: TaskFiles;
  readonly ports: readonly HostPort[];
  /** ports by number that services name with the allocation's own address */
  readonly servicePorts: readonly number[];
  /** all of it was made */
  readonly ready: boolean;
}

/** Of which only the allocation is known: the bridge's plugins need no more to release its address. */
export function tornRecord(allocId: string, network: CniNetwork): NetworkRecord {
  return {
    allocId,
    mode: 'bridge',
    driver: null,
    namespace: null,
    attachment: { allocId, network, capabilities: {}, args: {}, result: null },
    status: null,
    files: noFiles,
    ports: [],
    servicePorts: [],
    ready: false,
  };
}

const fileName = 'network.json';
const allocId = /^[0-9a-f-]{36}$/;

export class NetworkRecords {
  readonly #dir: string;
  readonly #log: Logger;

  constructor(dir: string, log: Logger) {
    this.#dir = dir;
    this.#log = log;
  }

  /** Where the files of an allocation's network are. */
  folder(id: string): string {
    return join(this.#dir, id);
  }

  /** Of one that can't be read the allocation is known all the same. */
  async load(): Promise<{ readonly records: readonly NetworkRecord[]; readonly torn: readonly string[] }> {
    const records: NetworkRecord[] = [];
    const torn: string[] = [];
    for (const id of (await readdir(this.#dir).catch(() => [])).filter((name) => allocId.test(name))) {
      try {
        const record = JSON.parse(await readFile(join(this.folder(id), fileName), 'utf8')) as NetworkRecord;
        records.push({ ...record, allocId: id });
      } catch (error) {
        this.#log.warn('the record of a network can not be read', { alloc_id: id, error });
        torn.push(id);
      }
    }
    return { records, torn };
  }

  async save(record: NetworkRecord): Promise<void> {
    const path = join(this.folder(record.allocId), fileName);
    await writeFileAtomic(path, JSON.stringify(record), { directoryMode: 0o700 });
  }

  async remove(id: string): Promise<void> {
    await rm(this.folder(id), { recursive: true, force: true });
  }
}
