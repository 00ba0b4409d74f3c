// SPDX-License-Identifier: MPL-2.0
// Resolves the credentials for pulling an image: the task's `auth` block, then the file from `docker login`, then a
// credential helper, following the docker command's rules.

import { readFile } from 'node:fs/promises';
import { map, type Static, str, struct } from '@serai/api';
import { AppError, type Logger } from '#base';
import type { DockerTaskConfig } from '#model';
import { parseCredentials, type RegistryLogin, runCredentialHelper } from './credential-helper.ts';
import { dockerHubHost, dockerHubIndex, type ImageReference } from './image-reference.ts';

/** The docker plugin's `auth` block: the file or credential helper from which the node's registry credentials come. */
export interface CredentialSources {
  /** Path of a file such as ~/.docker/config.json, or empty. */
  readonly config: string;
  /** A credential helper, such as `ecr-login` for docker-credential-ecr-login, or empty. */
  readonly helper: string;
}

const LoginEntry = struct('LoginEntry', {
  /** user:password in Base64 */
  auth: str,
  identitytoken: str,
  username: str,
  password: str,
});
type LoginEntry = Partial<Static<typeof LoginEntry>>;

const DockerConfigFile = struct('DockerConfigFile', {
  auths: map(LoginEntry),
  credHelpers: map(str),
  credsStore: str,
});

/**
 * Returns the credentials for pulling an image, or undefined for an anonymous pull.
 * @throws AppError `denied` if a configured source fails or its helper has nothing for this registry, unless the task
 * sets `auth_soft_fail`
 */
export async function findRegistryLogin(
  image: ImageReference,
  task: Pick<DockerTaskConfig, 'auth' | 'auth_soft_fail'>,
  { sources, log }: { readonly sources: CredentialSources; readonly log: Logger },
): Promise<RegistryLogin | undefined> {
  const { username, password, server_address } = task.auth;
  const server = image.registry === dockerHubHost ? dockerHubIndex : image.registry;
  if (username !== '' || password !== '')
    return { username, password, serveraddress: server_address === '' ? server : server_address };
  try {
    const found =
      (sources.config === '' ? undefined : await fromFile(sources.config, server)) ??
      (sources.helper === '' ? undefined : await fromHelper(sources.helper, server));
    if (!found && sources.config !== '')
      log.info('no credentials for this registry', { registry: image.registry });
    return found;
  } catch (error) {
    if (!task.auth_soft_fail) throw error;
    log.warn('pulling without credentials', {
      registry: image.registry,
      reason: AppError.from(error).message,
    });
    return undefined;
  }
}

async function fromFile(path: string, server: string): Promise<RegistryLogin | undefined> {
  let file: Static<typeof DockerConfigFile>;
  try {
    file = parseCredentials(DockerConfigFile, await readFile(path, 'utf8'), 'the file');
  } catch (error) {
    throw new AppError(
      'denied',
      `"auth.config" of the driver's plugin block can't be read: ${path}: ${AppError.from(error).message}`,
    );
  }
  const helper = registryEntry(file.credHelpers, server) ?? file.credsStore;
  const asked = helper === '' ? undefined : await runCredentialHelper(helper, server);
  return asked ?? loginOf(registryEntry(file.auths, server), server);
}

/** Converts an `auths` entry of Docker's configuration file to registry credentials. */
export function loginOf(entry: LoginEntry | undefined, serveraddress: string): RegistryLogin | undefined {
  if (!entry) return undefined;
  const { auth = '', identitytoken } = entry;
  if (identitytoken) return { identitytoken, serveraddress };
  const text = Buffer.from(auth, 'base64').toString('utf8').replace(/\0+$/, '');
  const colon = text.indexOf(':');
  const username = colon < 0 ? entry.username : text.slice(0, colon);
  const password = colon < 0 ? entry.password : text.slice(colon + 1);
  return username ? { username, password: password ?? '', serveraddress } : undefined;
}

/** Looks up a registry in a map from Docker's configuration file, whose keys are hosts or, from old versions, URLs. */
export function registryEntry<T>(
  entries: Readonly<Record<string, T>> | null | undefined,
  server: string,
): T | undefined {
  if (!entries) return undefined;
  if (Object.hasOwn(entries, server)) return entries[server];
  const wanted = hostOf(server);
  return Object.entries(entries).find(([key]) => hostOf(key) === wanted)?.[1];
}

function hostOf(address: string): string {
  const host = address.replace(/^https?:\/\//i, '').split('/')[0] ?? '';
  return host === 'index.docker.io' ? dockerHubHost : host;
}

async function fromHelper(helper: string, server: string): Promise<RegistryLogin> {
  const found = await runCredentialHelper(helper, server);
  if (found) return found;
  throw new AppError(
    'denied',
    `the credential helper ${JSON.stringify(helper)} has no credentials for ${server}; for a public image, set auth_soft_fail = true in the task's config`,
  );
}
