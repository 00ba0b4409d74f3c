// SPDX-License-Identifier: MPL-2.0
// Pulls a private image with this user's `docker login`, so that it can be pushed. The login never leaves this machine.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { any, decode, map, struct } from '@serai/api';
import { localPlatform } from '#base';
import {
  discard,
  type EngineOptions,
  type ImageEngine,
  inspectImage,
  type LocalImage,
  run,
  runningEngine,
} from './engine.ts';
import { isPublic, manifestUrl } from './registry-probe.ts';

/** A registry whose login is in a credential store has an empty entry in `auths`. */
const DockerConfig = struct('DockerConfig', { auths: map(any), credHelpers: map(any) });

const hostOf = (address: string): string =>
  address
    .replace(/^https?:\/\//, '')
    .replace(/\/.*/, '')
    .replace(/^index\.(?=docker\.io$)/, '');

const registryOf = (image: string): string =>
  /^([^/.:]*[.:][^/]*|localhost)\//.test(image) ? hostOf(image) : 'docker.io';

const succeeds = (engine: ImageEngine, words: readonly string[], options: EngineOptions): Promise<boolean> =>
  run(engine, words, { ...options, read: discard }).then(
    () => true,
    () => {
      options.signal.throwIfAborted();
      return false;
    },
  );

async function hasLogin(engine: ImageEngine, registry: string, options: EngineOptions): Promise<boolean> {
  if (engine === 'podman') return await succeeds(engine, ['login', '--get-login', '--', registry], options);
  const directory =
    options.env['DOCKER_CONFIG'] || join(options.env[localPlatform.homeVariable] ?? '', '.docker');
  const text = await readFile(join(directory, 'config.json'), 'utf8').catch(() => '{}');
  const { auths, credHelpers } = decode(DockerConfig, JSON.parse(text));
  return Object.keys({ ...auths, ...credHelpers }).some((address) => hostOf(address) === registry);
}

/** Whether this user is logged in to an image's registry, and can't get the image without that. @throws if that is unknown */
export async function needsOwnLogin(
  engine: ImageEngine,
  image: string,
  options: EngineOptions,
): Promise<boolean> {
  const registry = registryOf(image);
  if (!(await hasLogin(engine, registry, options))) return false;
  return !(await isPublic(manifestUrl(registry, image), options.signal));
}

/** Whether the engine can pull an image, which it then keeps. */
export const canPull = (engine: ImageEngine, image: string, options: EngineOptions): Promise<boolean> =>
  succeeds(engine, ['pull', '--quiet', '--', image], options);

/** Pulls an image. Disposing of the result removes its name again, unless the engine had that before. */
export async function pullImage(
  name: string,
  platform: string,
  given: EngineOptions,
): Promise<LocalImage & AsyncDisposable> {
  const engine = await runningEngine(given);
  const options = { ...given, engine, read: discard };
  const wasThere = await succeeds(engine, ['image', 'inspect', '--', name], options);
  await run(engine, ['pull', `--platform=${platform}`, '--', name], options);
  const untag = async (): Promise<void> => {
    // It also runs after an interrupt. Podman's `rmi --force` would remove the image's containers.
    const words = engine === 'docker' ? ['rmi', '--force', '--', name] : ['untag', '--', name, name];
    if (!wasThere) await succeeds(engine, words, { ...options, signal: new AbortController().signal });
  };
  return { ...(await inspectImage(name, options)), [Symbol.asyncDispose]: untag };
}
