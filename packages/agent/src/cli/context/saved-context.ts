// SPDX-License-Identifier: MPL-2.0
// The CLI context, which commands use by default: address, CA, certificate, key and token. It is one
// directory, accessible only to its owner, with context.json and the files that it names.

import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { chown, realpath, stat } from 'node:fs/promises';
import { isAbsolute, join, relative, resolve } from 'node:path';
import { AppError, localPlatform, makeDurableDirectory, Secret, writeFileAtomic } from '#base';

/** Maximum size in bytes of context.json, which normally has a few hundred. A larger file is reported as damaged. */
const maxContextBytes = 16_384;
const contextFile = 'context.json';
/** The subdirectory of a context in which `serai machine upgrade` saves snapshots. */
export const snapshotsDirectory = 'snapshots';

/** The names of the files that hold the CLI's saved address and credentials. Saving a CLI context overwrites them. */
export const contextFiles = {
  ca: 'ca.pem',
  certificate: 'cli.pem',
  key: 'cli-key.pem',
  token: 'token',
  context: contextFile,
} as const;
const directoryMode = 0o700;
/** Write permission of group and others. */
const othersWrite = 0o022;

/** The saved CLI context: the address and credentials that commands use by default. */
export interface SavedContext {
  /** absolute path of the directory */
  readonly directory: string;
  /** URL of the HTTP API */
  readonly address: string;
  readonly region: string;
  /** The namespace of commands that select none. */
  readonly namespace?: string;
  /** Server name to verify in the agent's certificate. */
  readonly serverName: string;
  /** absolute paths of PEM files */
  readonly caCert: string;
  readonly clientCert: string;
  readonly clientKey: string;
  /** Secret of the ACL token, if the cluster requires one. */
  readonly token?: Secret;
  /** Absolute path of the token file. */
  readonly tokenFile?: string;
  /** Data directory of the agent that issued the certificate, or '' if it is on another machine. */
  readonly dataDir: string;
  /** Whether it only points to the credentials of the server in `dataDir`, which that server renews. */
  readonly isMachine?: boolean;
  /** For a context from an invitation: the RPC `host:port` at which it renews its certificate. */
  readonly joinAddress?: string;
  /** Time after which the next command renews the certificate, in Unix milliseconds. */
  readonly renewAtMs: number;
  readonly expiresMs: number;
}

interface ContextTexts {
  readonly ca: string;
  readonly certificate: string;
  readonly key: Secret;
}

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Returns the directory of the CLI's saved address and credentials, or undefined if the environment names no home
 * directory.
 */
export function contextDirectory(env: Environment): string | undefined {
  const own = env['SERAI_CONTEXT'];
  if (own) return resolve(own);
  const config = env['XDG_CONFIG_HOME'];
  if (config && isAbsolute(config)) return join(config, 'serai');
  const home = env[localPlatform.homeVariable];
  return home ? join(home, '.config', 'serai') : undefined;
}

/**
 * Reads the CLI's saved address and credentials, if any.
 * @throws AppError `invalid` if a file is corrupt or writable by others
 */
export function readContext(env: Environment): SavedContext | undefined {
  const directory = contextDirectory(env);
  if (directory === undefined) return undefined;
  const path = join(directory, contextFile);
  const text = readContextFile(path);
  return text === undefined ? undefined : parseContext(text, directory);
}

/**
 * Reads the CLI's saved address and credentials, treating unreadable ones as missing. For commands that replace them.
 */
export function readContextIfValid(env: Environment): SavedContext | undefined {
  try {
    return readContext(env);
  } catch {
    return undefined;
  }
}

/**
 * Reads one of the files that hold the CLI's saved address and credentials. Returns undefined if it is missing.
 * @throws AppError if others can write it
 */
export function readContextFile(path: string, maxBytes = maxContextBytes): string | undefined {
  let fd: number;
  try {
    fd = openSync(path, 'r');
  } catch (error) {
    // Another user's home directory, as under sudo, counts as having no context.
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR' || code === 'EACCES') return undefined;
    throw new AppError('invalid', `${path} cannot be read: ${message}`);
  }
  try {
    const { mode, size } = fstatSync(fd);
    if (localPlatform.hasFileModes && (mode & othersWrite) !== 0) {
      throw new AppError(
        'invalid',
        `${path} can be written by other users, who could send your commands elsewhere: chmod 600 ${path}`,
      );
    }
    if (size > maxBytes) throw damaged(path, `is larger than ${maxBytes} bytes`);
    const buffer = Buffer.alloc(size);
    return buffer.toString('utf8', 0, readSync(fd, buffer));
  } finally {
    closeSync(fd);
  }
}

function damaged(path: string, what: string): AppError {
  return new AppError(
    'invalid',
    `${path} ${what}: run "serai up" to recreate it, or remove it to forget the cluster`,
  );
}

/**
 * Parses context.json, the CLI's saved address and credentials, resolving its paths against `directory` and reading the
 * token file that it names.
 */
export function parseContext(text: string, directory: string): SavedContext {
  const path = join(directory, contextFile);
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw damaged(path, 'is not valid JSON');
  }
  if (typeof value !== 'object' || value === null) throw damaged(path, 'is not a JSON object');
  const fields = value as Readonly<Record<string, unknown>>;
  const word = (name: string): string => {
    const found = fields[name];
    if (typeof found !== 'string') throw damaged(path, `has no string field "${name}"`);
    return found;
  };
  const time = (name: string): number => {
    const ms = Date.parse(word(name));
    if (Number.isNaN(ms)) throw damaged(path, `has an invalid time in "${name}"`);
    return ms;
  };
  const tokenFile = fields['token_file'] === undefined ? undefined : resolve(directory, word('token_file'));
  const token = tokenFile === undefined ? undefined : readContextFile(tokenFile);
  return {
    directory,
    ...(token === undefined || tokenFile === undefined ? {} : { token: new Secret(token.trim()), tokenFile }),
    address: word('address'),
    region: word('region'),
    ...(fields['namespace'] === undefined ? {} : { namespace: word('namespace') }),
    serverName: word('server_name'),
    caCert: resolve(directory, word('ca_cert')),
    clientCert: resolve(directory, word('client_cert')),
    clientKey: resolve(directory, word('client_key')),
    dataDir: word('data_dir'),
    ...(fields['machine'] === true ? { isMachine: true } : {}),
    ...(fields['join_address'] === undefined ? {} : { joinAddress: word('join_address') }),
    renewAtMs: time('renew_after'),
    expiresMs: time('expires'),
  };
}

/** Writes a rotated secret to a token file. Returns false instead if the file no longer holds the old one. */
export async function replaceSavedToken(path: string, old: Secret, next: Secret): Promise<boolean> {
  const changed = new Error('the token file has changed');
  const verify = async (temporary: string): Promise<void> => {
    // Under sudo, the file must stay readable to its owner.
    const { uid, gid } = await stat(path);
    if (process.getuid?.() === 0) await chown(temporary, uid, gid);
    if (readContextFile(path)?.trim() !== old.reveal()) throw changed;
  };
  try {
    await writeFileAtomic(await realpath(path), `${next.reveal()}\n`, { verify });
    return true;
  } catch (error) {
    if (error === changed) return false;
    throw error;
  }
}

/**
 * Saves the CLI's default address and credentials, replacing existing ones. Writes the PEM files first and context.json
 * last. A token that was read from its file is not written back, since it may have been rotated meanwhile.
 */
export async function writeContext(
  context: Omit<SavedContext, 'caCert' | 'clientCert' | 'clientKey'>,
  texts: ContextTexts,
): Promise<SavedContext> {
  const { directory } = context;
  await makeDurableDirectory(directory, directoryMode);
  const names = contextFiles;
  if (context.token && context.tokenFile === undefined)
    await writeFileAtomic(join(directory, names.token), `${context.token.reveal()}\n`);
  await writeFileAtomic(join(directory, names.key), texts.key.reveal());
  await writeFileAtomic(join(directory, names.certificate), texts.certificate);
  await writeFileAtomic(join(directory, names.ca), texts.ca);
  return await writeContextSettings(context);
}

/** Writes context.json alone. */
export async function writeContextSettings(
  context: Parameters<typeof writeContext>[0],
): Promise<SavedContext> {
  const names = contextFiles;
  const { directory, tokenFile = join(directory, names.token) } = context;
  const stored = {
    address: context.address,
    region: context.region,
    namespace: context.namespace || undefined,
    server_name: context.serverName,
    ca_cert: names.ca,
    client_cert: names.certificate,
    client_key: names.key,
    ...(context.token ? { token_file: relative(directory, tokenFile) } : {}),
    data_dir: context.dataDir,
    ...(context.joinAddress ? { join_address: context.joinAddress } : {}),
    renew_after: new Date(context.renewAtMs).toISOString(),
    expires: new Date(context.expiresMs).toISOString(),
  };
  const text = `${JSON.stringify(stored, null, 2)}\n`;
  await writeFileAtomic(join(directory, contextFile), text);
  return parseContext(text, directory);
}
