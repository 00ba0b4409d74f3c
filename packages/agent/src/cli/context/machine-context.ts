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
  // A context from 0.6.0 or earlier has a copy of the server's operator token. Once that file is deleted, its hash remains.
  const { operatorTokenFile: file } = dataDirLayout(dataDir);
  const isCopy =
    readContextFile(file)?.trim() === token.reveal() ||
    readContextFile(`${file}.sha256`) === hash('sha256', token.reveal());
  return isCopy ? undefined : token;
}

/**
 * Writes a CLI context that points to the local server's credentials. `token` selects the server's machine token, the
 * token that a person has already saved in the context, or none.
 */
export async function writeMachineContext(
  target: Target,
  token: 'machine' | 'saved' | 'none',
): Promise<void> {
  const { directory, dataDir } = target;
  const { caCert, clientCert, clientKey } = issuedFiles(dataDir, 'server');
  const { machineTokenFile, operatorTokenFile } = dataDirLayout(dataDir);
  await makeDurableDirectory(directory, 0o700);

  // The agent issues a machine token if this link exists. Until all servers are upgraded, it points to the operator token.
  if (token === 'machine') await symlink(operatorTokenFile, machineTokenFile).catch(ignoreExisting);
  // The token and CA are links in the context's directory, because other tools read them there.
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
  // The server's key and certificate replace any that the context had.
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
