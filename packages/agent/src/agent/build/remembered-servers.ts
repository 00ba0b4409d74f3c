// SPDX-License-Identifier: MPL-2.0
// Keeps the server addresses that a client learned from heartbeats, so that it can restart while the server that it
// joined through is gone.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { decode, list, str, struct } from '@serai/api';
import { type Logger, writeFileAtomic } from '#base';

const Stored = struct('RememberedServers', { configured: list(str), learned: list(str) });

/** The servers that a client knew before it restarted. */
export interface RememberedServers {
  readonly addresses: readonly string[];
  /** Stores the addresses in the background if they changed. A failure is logged. */
  save(addresses: readonly string[]): void;
  /** Resolves once all writes have finished. */
  flush(): Promise<void>;
}

/**
 * Reads the remembered servers from a client's state directory. They are ignored if the file is damaged, or if the
 * configured servers have changed, because the operator may be moving the client to other servers.
 */
export async function loadRememberedServers(
  stateDir: string,
  configured: readonly string[],
  log: Pick<Logger, 'warn'>,
): Promise<RememberedServers> {
  const file = join(stateDir, 'servers.json');
  const stored = await readFile(file, 'utf8')
    .then((text) => decode(Stored, JSON.parse(text)))
    .catch(() => undefined);
  const addresses = stored?.configured?.join() === configured.join() ? (stored.learned ?? []) : [];
  let saved = addresses.join();
  let writes = Promise.resolve();
  return {
    addresses,
    save(current) {
      const learned = current.toSorted();
      if (learned.join() === saved) return;
      saved = learned.join();
      writes = writes
        .then(() => writeFileAtomic(file, `${JSON.stringify({ configured, learned })}\n`))
        .catch((error: unknown) => {
          saved = '';
          log.warn('failed to save the server addresses', { error });
        });
    },
    flush: () => writes,
  };
}
