// SPDX-License-Identifier: MPL-2.0
// The context of a server's own machine. It holds no credentials, but points to the server's certificate and machine
// token, so it needs no renewal, and stops working when the machine leaves the cluster.

import { hash } from 'node:crypto';
import { lstatSync } from 'node:fs';
import { rm, rmdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { makeDurableDirectory, replaceSymlink, type Secret, writeFileAtomic } from '#base';
import { dataDirLayout, issuedFiles } from '#bootstrap';
import { knownServersFile } from './known-servers.ts';
import { contextFiles, readContextFile, type SavedContext } from './saved-context.ts';

const never = '9999-01-01T00:00:00.000Z';

type Target = Pick<SavedContext, 'directory' | 'address' | 'region' | 'serverName' | 'dataDir' | 'namespace'>;

/** Whether a path is a symbolic link, wherever it leads. */
export const isLink = (path: string): boolean =>
  lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() ?? false;

/** Returns the token that a person has saved in a server's context, as opposed to the server's own. */
export function personalToken({ token, tokenFile, dataDir }: SavedContext): Secret | undefined {
  if (!token || !tokenFile || isLink(tokenFile)) return undefined;
  // Up to 0.6.0, the context had a copy of that file.
  const { operatorTokenFile: file } = dataDirLayout(dataDir);
  const isCopy =
    readContextFile(file)?.trim() === token.reveal() ||
    readContextFile(`${file}.sha256`) === hash('sha256', token.reveal());
  return isCopy ? undefined : token;
}

/** Writes the context. With the token `saved`, it keeps its own token file. */
export async function writeMachineContext(
  target: Target,
  token: 'machine' | 'saved' | 'none',
): Promise<void> {
  const { directory, dataDir } = target;
  const { caCert, clientCert, clientKey } = issuedFiles(dataDir, 'server');
  const { machineTokenFile, operatorTokenFile } = dataDirLayout(dataDir);
  await makeDurableDirectory(directory, 0o700);

  // The link asks the agent for a machine token. Until all servers are upgraded, it leads to the former one.
  if (token === 'machine') await symlink(operatorTokenFile, machineTokenFile).catch(ignoreExisting);
  // These two are links, because other programs read them too.
  if (token === 'machine') await replaceSymlink(join(directory, contextFiles.token), machineTokenFile);
  await replaceSymlink(join(directory, contextFiles.ca), caCert);

  const stored = {
    address: target.address,
    region: target.region,
    namespace: target.namespace || undefined,
    server_name: target.serverName,
    ca_cert: contextFiles.ca,
    client_cert: clientCert,
    client_key: clientKey,
    token_file: token === 'none' ? undefined : contextFiles.token,
    data_dir: dataDir,
    machine: true,
    renew_after: never,
    expires: never,
  };
  await writeFileAtomic(join(directory, contextFiles.context), `${JSON.stringify(stored, null, 2)}\n`);
  for (const name of [contextFiles.key, contextFiles.certificate])
    await rm(join(directory, name), { force: true });
}

function ignoreExisting(error: NodeJS.ErrnoException): void {
  if (error.code !== 'EEXIST') throw error;
}

/** Deletes a context's address and credentials, and its directory unless that has other files. */
export async function deleteContext(directory: string): Promise<void> {
  for (const name of [knownServersFile, ...Object.values(contextFiles)])
    await rm(join(directory, name), { force: true });
  await rmdir(directory).catch(() => {});
}
