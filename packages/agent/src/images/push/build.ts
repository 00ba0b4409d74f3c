// SPDX-License-Identifier: MPL-2.0
// Builds an image on this machine. Docker Compose reads a `build` if it and buildx are installed. Otherwise the engine's
// own `build` command gets the keys that it has flags for.

import { readFile, rm } from 'node:fs/promises';
import { basename, resolve } from 'node:path';
import type { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { AppError, systemClock, systemRandom } from '#base';
import {
  type BuildRequest,
  bakeFile,
  buildFlags,
  cacheFlags,
  isExportFailure,
  readsContext,
} from './build-command.ts';
import {
  discard,
  type EngineOptions,
  hasContainerdStore,
  type ImageEngine,
  inspectImage,
  type LocalImage,
  readText,
  run,
  runningEngine,
} from './engine.ts';
import { BuildExport } from './exports.ts';

const buildRepository = 'serai-build';
/** Characters of a failed build's last output that are searched for the cause. */
const failureLength = 2_000;

/** Removes the tags that killed commands have left more than a day ago. */
async function untagAbandonedBuilds(engine: ImageEngine, options: EngineOptions): Promise<void> {
  const listed = await run(engine, ['images', '--format={{.Tag}}', buildRepository], {
    ...options,
    read: readText,
  });
  for (const [tag, madeMs] of listed.matchAll(/^(\d{13})-[\da-f-]+$/gm))
    if (systemClock.nowMs() - Number(madeMs) > 86_400_000)
      await run(engine, ['rmi', '--', `${buildRepository}:${tag}`], { ...options, read: discard });
}

/** Gives the build that is about to lose `tag` a tag in `repository`. */
async function markSuperseded(
  tag: string,
  repository: string,
  options: EngineOptions & { readonly engine: ImageEngine },
): Promise<void> {
  const last = (await inspectImage(tag, options)).id.replace('sha256:', '');
  await run(options.engine, ['tag', last, `${repository}:${last}`], { ...options, read: discard });
}

/** The engine keeps an image that has a container, which the next build tries again, or a tag of the user's. */
async function removeSuperseded(
  engine: ImageEngine,
  repository: string,
  options: EngineOptions,
): Promise<void> {
  const listed = await run(engine, ['images', '--format={{.Tag}}', repository], {
    ...options,
    read: readText,
  });
  const tags = listed.match(/^[\da-f]{64}$/gm)?.map((each) => `${repository}:${each}`);
  if (tags) await run(engine, ['rmi', '--', ...tags], { ...options, read: discard });
}

/** The result of a build. The engine keeps it until it is disposed of, even if another build takes its tag. */
export type BuiltImage = LocalImage & AsyncDisposable & { readonly exported?: BuildExport | undefined };

interface BuildOptions extends EngineOptions {
  /** Receives everything that the build prints. */
  readonly onOutput: (chunk: Buffer) => void;
  /** The repository that tracks earlier builds until they can be deleted. Without it, they stay. */
  readonly superseded?: string;
  readonly warn?: (text: string) => void;
}

interface RunOptions extends BuildOptions {
  readonly engine: ImageEngine;
  /** The help of the engine's `build` command, if it is known. */
  readonly help?: string | undefined;
}

interface BuildCommand {
  readonly words: readonly string[];
  readonly input: string | undefined;
  readonly env: EngineOptions['env'];
}

/** Returns the command that builds what Docker Compose has read, or undefined if this machine lacks the tools. */
async function bakeCommand(
  request: BuildRequest,
  tags: readonly string[],
  options: EngineOptions,
): Promise<BuildCommand | undefined> {
  const { definition, args = {} } = request;
  if (!definition) return undefined;
  // The project's variables have been applied, and its files may be anywhere, as with Compose.
  const env = {
    ...options.env,
    ...definition.env,
    COMPOSE_DISABLE_ENV_FILE: '1',
    COMPOSE_ENV_FILES: undefined,
    BUILDX_BAKE_ENTITLEMENTS_FS: '0',
  };
  const asking = { ...options, env, cwd: definition.directory, read: readText };
  const bakeHelp = await run('docker', ['buildx', 'bake', '--help'], asking).catch(() => '');
  if (!bakeHelp.includes('--allow')) return undefined;
  for (const [program, ...start] of [['docker', 'compose'], ['docker-compose']] as const) {
    if (!(await run(program, [...start, 'build', '--help'], asking).catch(() => '')).includes('--print'))
      continue;
    const given = Object.entries(args).map(([name, value]) => `--build-arg=${name}=${value}`);
    const words = [
      ...start,
      '--file=-',
      `--project-name=${buildRepository}`,
      'build',
      '--print',
      ...given,
      definition.service,
    ];
    const printed = await run(program, words, { ...asking, input: definition.composeFile });
    return {
      words: [
        'buildx',
        'bake',
        '--file=-',
        '--allow=network.host',
        ...cacheFlags(request),
        definition.service,
      ],
      input: bakeFile(printed, request, tags),
      env,
    };
  }
  return undefined;
}

/** An image that is built without these keys lacks something. */
const inputKeys = ['secrets', 'ssh', 'additional_contexts'];

/** A Dockerfile that is not on this machine may need them. */
async function needsContexts({ context, dockerfile, target, definition }: BuildRequest): Promise<boolean> {
  const text =
    definition?.inlineDockerfile ??
    (await readFile(resolve(context, dockerfile ?? 'Dockerfile'), 'utf8').catch(() => undefined));
  return text === undefined || readsContext(text, definition?.contexts ?? [], target);
}

async function engineCommand(
  request: BuildRequest,
  tags: readonly string[],
  options: RunOptions,
): Promise<BuildCommand> {
  const { context, definition } = request;
  const { engine, warn } = options;
  const helpWith = (env: EngineOptions['env']): Promise<string> =>
    run(engine, ['build', '--help'], { ...options, env, read: readText });
  const own = { ...options.env, ...definition?.env };
  // Before version 23, Docker uses its built-in BuildKit only if asked. Later versions fail then if they lack buildx.
  const withBuildKit = { DOCKER_BUILDKIT: '1', ...own };
  const hasInputs = inputKeys.some((key) => definition?.flags[key]);
  const env = hasInputs && (await helpWith(withBuildKit).catch(() => '')) ? withBuildKit : own;
  const help = options.help ?? (engine === 'docker' || definition ? await helpWith(env) : '');
  const { flags, leftOut } = buildFlags(request, tags, help);
  const fix = 'install Docker Compose and buildx';
  // The builder would pull an image with the context's name instead.
  if (leftOut.includes('additional_contexts') && (await needsContexts(request)))
    throw new AppError('unsupported', `${engine} can't build with these "additional_contexts": ${fix}`);
  for (const key of leftOut) warn?.(`"build.${key}" is left out: ${fix}`);
  // Podman's default format has no place for HEALTHCHECK or SHELL.
  const format = engine === 'podman' ? ['--format=docker'] : [];
  const words = ['build', ...flags, ...format, '--', context];
  return { words, input: definition?.inlineDockerfile, env };
}

/** Runs a build, and again without the export if that is what fails. */
async function runBuild(request: BuildRequest, tags: readonly string[], options: RunOptions): Promise<void> {
  const { engine } = options;
  const baking = engine === 'docker' ? await bakeCommand(request, tags, options) : undefined;
  const { words, input, env } = baking ?? (await engineCommand(request, tags, options));
  let lastOutput = '';
  const onOutput = (chunk: Buffer): void => {
    lastOutput = (lastOutput + chunk.toString()).slice(-failureLength);
    options.onOutput(chunk);
  };
  const read = (output: Readable): Promise<void> => finished(output.on('data', onOutput));
  const cwd = request.definition?.directory;
  try {
    await run(engine, words, { ...options, env, input, cwd, read, onErrorOutput: onOutput });
  } catch (error) {
    options.signal.throwIfAborted();
    if (!request.exportTo || !isExportFailure(lastOutput, basename(request.exportTo))) throw error;
    options.warn?.('Docker could not export the build, so it is built again and saved in full');
    // The export may have filled the disk.
    await rm(request.exportTo, { recursive: true, force: true }).catch(() => {});
    const hasBuilt = lastOutput.includes('exporting to');
    await runBuild(
      { ...request, exportTo: undefined, ...(hasBuilt && { noCache: false, pull: false }) },
      tags,
      options,
    );
  }
}

/** Builds an image. @throws AppError if no engine is running or the build fails */
export async function buildImage(request: BuildRequest, given: BuildOptions): Promise<BuiltImage> {
  const { superseded } = given;
  const engine = await runningEngine(given);
  const options = { ...given, engine };
  // Unlike `--iidfile`, a tag also works with a sandboxed command, and keeps the image.
  const ownTag = `${buildRepository}:${systemClock.nowMs()}-${systemRandom.uuid()}`;
  const isPlain = engine === 'docker' && !request.definition;
  const [help, canExport] = await Promise.all([
    isPlain ? run(engine, ['build', '--help'], { ...options, read: readText }) : undefined,
    // The classic store rejects the exporter.
    engine === 'docker' && hasContainerdStore(options),
    untagAbandonedBuilds(engine, options).catch(() => {}),
    superseded && markSuperseded(request.tag, superseded, options).catch(() => {}),
  ]);
  options.signal.throwIfAborted();

  const key = JSON.stringify([request.tag, request.platform]);
  const exported = canExport ? await BuildExport.take(key, options.env) : undefined;
  const dispose = async (): Promise<void> => {
    // It also runs after an interrupt. A tag that is left only takes space.
    const { signal } = new AbortController();
    await Promise.all([
      run(engine, ['rmi', '--', ownTag], { env: options.env, signal, read: discard }).catch(() => {}),
      exported?.[Symbol.asyncDispose](),
    ]);
  };
  try {
    await runBuild({ ...request, exportTo: exported?.directory }, [request.tag, ownTag], {
      ...options,
      help,
    });
    const [image] = await Promise.all([
      inspectImage(ownTag, options),
      superseded && removeSuperseded(engine, superseded, options).catch(() => {}),
    ]);
    return { ...image, exported, [Symbol.asyncDispose]: dispose };
  } catch (error) {
    await exported?.[Symbol.asyncDispose]();
    throw error;
  }
}
