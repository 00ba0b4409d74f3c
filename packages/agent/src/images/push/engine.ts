// SPDX-License-Identifier: MPL-2.0
// Inspects images with the `docker` or `podman` command. The commands know how to reach their engine,
// whether it is local, in a virtual machine or behind a context.

import { type StdioOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';
import { any, decode, list, opt, str, struct } from '@serai/api';
import { AppError, readBody, readTar } from '#base';
import type { ImageConfig } from '../archive/image-config.ts';

/** Maximum size in bytes of what `docker image inspect` prints for an image to push. More is an error. */
const maxInspectBytes = 4 * 1024 * 1024;
/** Characters of a failed command's last output that its error quotes. */
const quotedLength = 2_000;

/** The commands that build and save images, in the order in which they are tried. */
export const imageEngines = ['docker', 'podman'] as const;
/** A command that builds and saves images. */
export type ImageEngine = (typeof imageEngines)[number];

/** How to run the local container engine. */
export interface EngineOptions {
  /** By default, the first one that works. */
  readonly engine?: ImageEngine | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
}

interface Run<T> extends EngineOptions {
  readonly read: (output: Readable) => Promise<T>;
  /** A file descriptor that gets the output instead of `read`. */
  readonly outputFd?: number;
  /** Receives standard error, which is otherwise quoted if the command fails. */
  readonly onErrorOutput?: (chunk: Buffer) => void;
  readonly input?: string | undefined;
  readonly cwd?: string | undefined;
}

/** Runs a command of a container engine. @throws AppError if it is missing or fails */
export async function run<T>(
  engine: ImageEngine | 'docker-compose',
  args: readonly string[],
  options: Run<T>,
): Promise<T> {
  const { env, signal, read, onErrorOutput, input, cwd, outputFd } = options;
  const stdio: StdioOptions = ['pipe', outputFd ?? 'pipe', 'pipe'];
  const child = spawn(engine, args, { env, signal, cwd, stdio, windowsHide: true });
  // The exit code says why a command did not read its input.
  child.stdin?.on('error', () => {}).end(input);
  let lastOutput = '';
  child.stderr?.on('data', (chunk: Buffer) => {
    if (onErrorOutput) onErrorOutput(chunk);
    else lastOutput = (lastOutput + chunk.toString()).slice(-quotedLength);
  });
  const reading = read(child.stdout ?? Readable.from([])).catch((error: unknown) => {
    child.kill();
    throw error;
  });
  const [exit, output] = await Promise.allSettled([once(child, 'close'), reading]);
  signal.throwIfAborted();
  if (exit.status === 'rejected') {
    const isMissing = (exit.reason as NodeJS.ErrnoException).code === 'ENOENT';
    throw isMissing ? new AppError('not-found', `${engine} is not installed`) : exit.reason;
  }
  if (output.status === 'rejected') throw output.reason;
  if (exit.value[0] === 0) return output.value;
  const command = args.slice(0, args[0] === 'image' ? 2 : 1).join(' ');
  throw new AppError('invalid', `${engine} ${command} failed${lastOutput && `: ${lastOutput.trim()}`}`);
}

/** Returns the result of the first engine for which `attempt` succeeds. */
async function withFirstEngine<T>(
  { engine: chosen, signal }: EngineOptions,
  attempt: (engine: ImageEngine) => Promise<T>,
): Promise<T> {
  const failures: string[] = [];
  for (const engine of chosen ? [chosen] : imageEngines) {
    try {
      return await attempt(engine);
    } catch (error) {
      signal.throwIfAborted();
      failures.push(AppError.from(error).message);
    }
  }
  throw new AppError('invalid', failures.join('; '));
}

/** Reads a command's output to its end. */
export const discard = (output: Readable): Promise<void> => finished(output.resume());

/** Reads a command's output as a string. */
export async function readText(output: Readable): Promise<string> {
  const error = (): AppError => new AppError('limit', 'the output of the container engine is too large');
  return String(await readBody(output, { maxBytes: maxInspectBytes, error }));
}

/** Returns the first engine that responds. @throws AppError if none does */
export function runningEngine(options: EngineOptions): Promise<ImageEngine> {
  return withFirstEngine(options, async (engine) => {
    await run(engine, ['version'], { ...options, read: discard });
    return engine;
  });
}

const Inspected = list(
  struct('Image', {
    Id: str,
    Os: str,
    Architecture: str,
    RepoDigests: list(str),
    Config: opt(any),
    RootFS: struct('RootFS', { Layers: list(str) }),
  }),
);

/** An image of the local container engine. */
export interface LocalImage extends ImageConfig {
  readonly engine: ImageEngine;
  /** The digest of its configuration, except in Docker's containerd store, where it is that of a manifest. */
  readonly id: string;
  /** As `repository@sha256:…`. */
  readonly digests: readonly string[];
}

/** Whether Docker keeps its images in containerd, as version 29 does by default. */
export async function hasContainerdStore(options: EngineOptions): Promise<boolean> {
  const words = ['info', '--format={{json .DriverStatus}}'];
  const status = await run('docker', words, { ...options, read: readText }).catch(() => '');
  return status.includes('io.containerd.snapshotter');
}

/** Finds a local image. @throws AppError if no engine has it */
export function inspectImage(image: string, options: EngineOptions): Promise<LocalImage> {
  return withFirstEngine(options, async (engine) => {
    const output = await run(engine, ['image', 'inspect', '--', image], { ...options, read: readText });
    const [found] = decode(Inspected, JSON.parse(output)) ?? [];
    if (!found) throw new AppError('not-found', `${engine} has no image ${image}`);
    return {
      engine,
      id: `sha256:${found.Id.replace(/^sha256:/, '')}`,
      digests: found.RepoDigests ?? [],
      platform: `${found.Os}/${found.Architecture}`,
      layers: found.RootFS.Layers ?? [],
      settings: found.Config,
    };
  });
}

/**
 * Calls `save` with the arguments that export an image. If Docker's containerd store has pulled only a foreign platform of
 * it, that must be named. Other engines lack the flag, and it leaves out further platforms, so it is the second attempt.
 */
export function exporting<T>(
  { id, platform }: LocalImage,
  save: (words: string[]) => Promise<T>,
): Promise<T> {
  return save(['save', '--', id]).catch((error: unknown) =>
    save(['save', `--platform=${platform}`, '--', id]).catch(() => Promise.reject(error)),
  );
}

/** The digests of configurations that were seen in the archives of the containerd store, which shows them nowhere else. */
const configDigests = new WeakMap<LocalImage, string>();

/** Returns the digest of an image's configuration, or else its ID. That saves a push from exporting it again. */
export const configDigestOf = (image: LocalImage): string => configDigests.get(image) ?? image.id;

/** Whether the engine has neither pulled an image from a registry nor pushed it to one. */
export async function isLocalOnly(image: LocalImage, options: EngineOptions): Promise<boolean> {
  const { engine, id, digests } = image;
  // Podman gives every image a digest, and puts the names without a registry below `localhost`.
  if (engine === 'podman') return digests.every((each) => each.startsWith('localhost/'));
  if (!digests.some((each) => each.endsWith(`@${id}`))) return digests.length === 0;
  // Docker's containerd store gives every image a digest too. Only an archive's index names the registries that have it.
  const read = async (output: Readable): Promise<boolean> => {
    let isLocal = false;
    for await (const { path, sizeBytes, content } of readTar(output.iterator({ destroyOnReturn: false }))) {
      if (sizeBytes > maxInspectBytes) continue;
      if (path === 'index.json')
        isLocal = !(await text(content)).includes('"containerd.io/distribution.source.');
      if (path !== 'manifest.json') continue;
      const config = /"Config":"blobs\/sha256\/([\da-f]{64})"/.exec(await text(content))?.[1];
      if (config) configDigests.set(image, `sha256:${config}`);
    }
    await discard(output);
    return isLocal;
  };
  return await exporting(image, (words) => run(engine, words, { ...options, read }));
}

/** Asks an image's registry for it, with the user's login. @throws AppError if it can't be reached */
export async function isInRegistry(
  engine: ImageEngine,
  image: string,
  options: EngineOptions,
): Promise<boolean> {
  // The daemon needs no TLS on loopback, but this command does.
  const flags = /^(localhost|127(\.\d+){3})[:/]/.test(image) ? ['--insecure'] : [];
  try {
    await run(engine, ['manifest', 'inspect', ...flags, '--', image], { ...options, read: discard });
    return true;
  } catch (error) {
    // The command prints only text. Docker Hub denies access to a repository that does not exist.
    if (
      /no such manifest|(manifest|name) unknown|access to the resource is denied/i.test(
        AppError.from(error).message,
      )
    )
      return false;
    throw error;
  }
}
