// SPDX-License-Identifier: MPL-2.0
// Reads the operator's CNI networks from `cni_config_dir`.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, decodeTextFile } from '#base';
import { type CniNetwork, parseCniNetwork } from './network-config.ts';
import { namesIn } from './plugin-directories.ts';

/** The CNI networks loaded from configuration files, and the problems found in them. */
export interface NetworkFiles {
  /** By name. If two files use one name, the first wins. */
  readonly networks: ReadonlyMap<string, CniNetwork>;
  /** Errors in the files that were skipped. */
  readonly problems: readonly string[];
}

/** Reads all CNI network configurations in a directory, collecting errors instead of throwing. */
export async function readCniNetworks(directory: string): Promise<NetworkFiles> {
  const networks = new Map<string, CniNetwork>();
  const problems: string[] = [];
  const files = namesIn(directory).filter((name) => /\.(conf|conflist|json)$/.test(name));
  for (const file of files) {
    const path = join(directory, file);
    try {
      const network = parseCniNetwork(decodeTextFile(await readFile(path), path), path);
      if (networks.has(network.name))
        problems.push(`${path}: an earlier file already defines the network "${network.name}"`);
      else networks.set(network.name, network);
    } catch (error) {
      problems.push(AppError.from(error).message);
    }
  }
  return { networks, problems };
}

/** Returns the CNI network with a name. @throws AppError `not-found` that names the directory */
export async function findCniNetwork(directory: string, name: string): Promise<CniNetwork> {
  const { networks, problems } = await readCniNetworks(directory);
  const network = networks.get(name);
  if (network) return network;
  const hint = problems.length > 0 ? `; skipped files: ${problems.join('; ')}` : '';
  throw new AppError(
    'not-found',
    `no .conflist, .conf or .json file in ${directory} describes a CNI network "${name}"${hint}`,
  );
}
