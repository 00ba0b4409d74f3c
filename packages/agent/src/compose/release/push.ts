// SPDX-License-Identifier: MPL-2.0
// Builds a Compose project's images, and pushes them and its mounted files to the servers.

import { type Job, routes, unlessStatus } from '@serai/api';
import { AppError } from '#base';
import {
  type BuiltImage,
  buildImage,
  commitImage,
  type LocalImage,
  nodePlatforms,
  type PushProgress,
  pullImage,
  pushEntries,
  pushLocalImage,
} from '#images';
import {
  findServiceTask,
  isGitSource,
  parsePushedReference,
  pushedImageName,
  pushedImageOf,
  pushedNameOf,
  pushedReference,
} from '#model';
import type { ComposeBuild, PushedContent } from '../convert/service-context.ts';
import type { ConvertedStack } from '../convert/stack.ts';
import { type ImageSources, isStoredPrivate, type PrivateSource, storedTagOf } from './image-sources.ts';
import { rejectLfsPointers } from './lfs-pointers.ts';
import type { ComposeSession } from './session.ts';
import { withOrigins } from './upload-origins.ts';
import { uploadOwners } from './upload-owners.ts';
import { listUpload, uploadReference } from './uploads.ts';

/** A session that can show builds and uploads. */
export interface PushSession extends ComposeSession {
  /** The CLI's own directory, if it has one. */
  readonly configDirectory?: string | undefined;
  /** Builds and stores an image instead of this machine, and returns its ID. `prefer` is as in `PushOptions`. */
  readonly buildRemotely?: (
    service: string,
    build: ComposeBuild,
    prefer: string | undefined,
  ) => Promise<string>;
  readonly buildOutput: (chunk: Buffer) => void;
  readonly pushing: <T>(
    name: string,
    push: (onProgress: (progress: PushProgress) => void) => Promise<T>,
  ) => Promise<T>;
}

interface PushBasis {
  /** The project's job before the release. */
  readonly job?: Job | undefined;
  readonly imageSources?: ImageSources;
  readonly node?: { readonly isThisMachine: boolean };
  readonly request?: { readonly noBuild?: boolean };
}

/** Builds and pushes what a project needs. Nothing that runs is affected. Services with the same `build` share one. */
export async function pushProject(
  session: PushSession,
  stack: ConvertedStack,
  basis: PushBasis = {},
): Promise<PushedContent> {
  try {
    if (!basis.request?.noBuild || stack.builds.size === 0) return await buildAndPush(session, stack, basis);
    const stored = await storedBuilds(session, stack);
    const pushed = await buildAndPush(session, { ...stack, builds: new Map() }, basis);
    return { ...pushed, images: new Map([...stored, ...pushed.images]) };
  } catch (error) {
    if (session.signal.aborted) session.warn('Interrupted: nothing was released.');
    throw error;
  }
}

/** Returns the reference of each service's last build. @throws AppError `not-found` */
async function storedBuilds(session: PushSession, { builds }: ConvertedStack): Promise<Map<string, string>> {
  const all = await session.client.value(routes.images.list, {});
  const references = new Map<string, string>();
  const otherwise = 'To run its "image" instead, if it has one, pass -build=false';
  for (const [service, build] of builds) {
    const name = pushedImageName(build.name) ?? build.name;
    const image = all?.find(({ Names }) => Names?.includes(name));
    if (!image)
      throw new AppError(
        'not-found',
        `${service} is not built: run "${session.suggested('build')}". ${otherwise}`,
      );
    session.note(`${service}: runs the last build that the servers store. ${otherwise}`);
    references.set(service, pushedReference(name, image.ID));
  }
  return references;
}

/** The images whose local tags are removed after a push. Node.js 22 has no `AsyncDisposableStack`. */
class TemporaryImages {
  readonly #images: BuiltImage[] = [];

  use(image: BuiltImage): BuiltImage {
    this.#images.push(image);
    return image;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const image of this.#images.toReversed()) await image[Symbol.asyncDispose]();
  }
}

/** Builds or pulls the images that come from this machine, pushes them and the mounted files, and returns their references. */
async function buildAndPush(
  session: PushSession,
  stack: ConvertedStack,
  { job: previous, imageSources, node }: PushBasis,
): Promise<PushedContent> {
  const { client, signal, env } = session;
  const { job, builds, imagePlatforms } = stack;
  const platforms = builds.size > 0 ? await nodePlatforms(session) : [];
  for (const [service, build] of builds) checkPlatform(service, build, platforms);

  const storedId = (service: string): string | undefined => {
    const task = findServiceTask(previous, service);
    return task && parsePushedReference(pushedImageOf(task) ?? '')?.id;
  };
  const localIds = new Map<string, string>();
  const pushedIds = new Map<string, string>();
  /** Pushes a service's image, and returns its ID on the servers. */
  const push = async (service: string, name: string, image: LocalImage): Promise<string> => {
    localIds.set(service, image.id);
    const options = { client, name, prefer: storedId(service) ?? name, signal, env };
    // Services often share an image, and Docker's containerd store must export it for each push.
    // There, all platforms of a tag have the same ID.
    const key = `${image.id} ${imagePlatforms.get(service)}`;
    const pushedId = pushedIds.get(key);
    // The job keeps the image on the servers. Only a build is looked up by its name.
    if (pushedId && pushedId === storedId(service) && !builds.has(service)) return pushedId;
    const result = pushedId
      ? await commitImage(pushedId, { ...options, name: pushedImageName(name) ?? name })
      : await session.pushing(name, (onProgress) => pushLocalImage(image, { ...options, onProgress }));
    pushedIds.set(key, result.image.ID);
    return result.image.ID;
  };

  await using results = new TemporaryImages();
  const built = new Map<string, BuiltImage>();
  const images = await buildRemotely(session, builds, storedId);
  for (const [service, build] of builds) {
    if (images.has(service)) continue;
    const key = JSON.stringify({ ...build, name: '' });
    const image =
      built.get(key) ??
      results.use(
        await buildServiceImage(session, service, { ...build, platform: build.platform ?? platforms[0] }),
      );
    built.set(key, image);
    const id = await push(service, build.name, image);
    // Only what is put back counts toward the limit of kept exports.
    await image.exported?.[Symbol.asyncDispose]();
    images.set(service, pushedReference(pushedImageName(build.name) ?? build.name, id));
  }

  for (const [service, source] of imageSources ?? []) {
    if (source.kind === 'pull') continue;
    const name = pushedNameOf(job, service, 'image');
    if (source.kind === 'private') {
      const platform = imagePlatforms.get(service);
      const key = `${source.tag} ${platform}`;
      const image = built.get(key) ?? (await pullPrivate(session, source, platform));
      // On a node, the jobs of other namespaces could run it by its name.
      if (image) built.set(key, node?.isThisMachine ? results.use(image) : image);
      const id = image ? await push(service, name, image) : source.id;
      if (id) images.set(service, pushedReference(`${name}:${storedTagOf(source.tag, true)}`, id));
      continue;
    }

    if (source.kind === 'push')
      session.step(`${service}: using this machine's ${source.tag}, which is not from a registry`);
    else session.note(`${service}: keeps the ${source.tag} that the servers store: ${source.why}`);
    const id = source.kind === 'push' ? await push(service, name, source.image) : source.id;
    const isPrivate = source.kind === 'stored' && isStoredPrivate(source.tag, previous);
    images.set(service, pushedReference(`${name}:${storedTagOf(source.tag, isPrivate)}`, id));
  }

  return { images, files: await pushChangedFiles(session, stack, localIds) };
}

/** Builds images with the session's remote builder, if any, and returns their references. Equal builds share one image. */
async function buildRemotely(
  { buildRemotely: builder, client, signal }: PushSession,
  builds: ConvertedStack['builds'],
  storedId: (service: string) => string | undefined,
): Promise<Map<string, string>> {
  const images = new Map<string, string>();
  if (!builder) return images;
  const built = new Map<string, string>();
  for (const [service, build] of builds) {
    const settings = JSON.stringify({ ...build, name: '' });
    const name = pushedImageName(build.name) ?? build.name;
    const shared = built.get(settings);
    const id = shared
      ? (await commitImage(shared, { client, name, prefer: storedId(service) ?? name, signal })).image.ID
      : await builder(service, build, storedId(service));
    built.set(settings, id);
    images.set(service, pushedReference(name, id));
  }
  return images;
}

async function pushChangedFiles(
  session: PushSession,
  stack: ConvertedStack,
  localIds: ReadonlyMap<string, string>,
): Promise<Map<string, string>> {
  const { client, signal, env } = session;
  const withImageUser = uploadOwners(session, stack, localIds);
  const files = new Map<string, string>();
  for (const [service, own] of stack.uploads)
    for (const upload of own) {
      const name = pushedNameOf(stack.job, service, 'files');
      const listed = await listUpload(upload, session.warn);
      // An image's user is no part of the comparison, so unchanged files restart nothing.
      const owned =
        listed.kept && !upload.isRecreated ? undefined : await withImageUser(upload, listed.entries);
      const push = async (): Promise<string> => {
        if (isGitSource(upload.checkout)) await rejectLfsPointers(listed.entries);
        const sent = await withOrigins({ ...listed, entries: owned ?? listed.entries }, upload, env);
        const result = await session.pushing(name, (onProgress) =>
          pushEntries(sent.entries, { client, name, signal, onProgress }),
        );
        return uploadReference(name, sent, result);
      };
      files.set(`${service}/${upload.destination}`, listed.kept && !owned ? listed.kept : await push());
    }
  return files;
}

/** Pulls a private image with this machine's login. Returns undefined if that fails, and the release can do without. */
async function pullPrivate(
  session: PushSession,
  { tag, id, isRequired }: PrivateSource,
  asked: string | undefined,
): Promise<BuiltImage | undefined> {
  const platform = asked ?? (await nodePlatforms(session))[0];
  if (platform === undefined) return undefined;
  session.step(`Pulling ${tag} with this machine's login`);
  try {
    return await pullImage(tag, platform, session);
  } catch (error) {
    if (session.signal.aborted || (id && isRequired)) throw error;
    session.warn(
      `${id ? `Keeping the current ${tag}` : `Leaving ${tag} to the nodes`}: ${AppError.from(error).message}`,
    );
    return undefined;
  }
}

/** Other names that Docker accepts for architectures. */
const architectures: ReadonlyMap<string, string> = new Map([
  ['x86_64', 'amd64'],
  ['x86-64', 'amd64'],
  ['aarch64', 'arm64'],
]);

/** Throws if a service's `platform` is that of no node. It may have a variant, or name only a system or an architecture. */
export function checkPlatform(
  service: string,
  { platform }: Pick<ComposeBuild, 'platform'>,
  ofNodes: readonly string[],
): void {
  if (!platform || ofNodes.length === 0) return;
  const parts = platform.toLowerCase().split('/', 2);
  const fits = (ofNode: string): boolean =>
    parts.every((part) => ofNode.split('/').includes(architectures.get(part) ?? part));
  if (ofNodes.some(fits)) return;
  throw new AppError(
    'invalid',
    `${service} has "platform: ${platform}", but the nodes run ${ofNodes.join(' and ')}: remove that key to use their platform`,
  );
}

/** Throws if a service asks for its `image` in a platform that no node has. */
export async function checkImagePlatforms(
  session: ComposeSession,
  { imagePlatforms }: Pick<ConvertedStack, 'imagePlatforms'>,
): Promise<void> {
  if (imagePlatforms.size === 0) return;
  const ofNodes = (await unlessStatus([403], nodePlatforms(session))) ?? [];
  for (const [service, platform] of imagePlatforms) checkPlatform(service, { platform }, ofNodes);
}

async function buildServiceImage(
  session: PushSession,
  service: string,
  build: ComposeBuild,
): Promise<BuiltImage> {
  const { env, signal } = session;
  const { platform } = build;
  if (platform === undefined)
    throw new AppError(
      'unavailable',
      `no node can run the image of ${service}: check its Docker driver with "serai node status"`,
    );
  session.step(`Building ${service} for ${platform}`);
  // The developer's own image of the service may be for another platform.
  const tag = `serai-build/${build.name}`;
  // Rollbacks and stopped services get their images from the servers.
  const superseded = 'serai-superseded';
  const warn = (text: string): void => session.warn(`${service}: ${text}`);
  const options = { env, signal, superseded, onOutput: session.buildOutput, warn };
  return await buildImage({ ...build, platform, tag }, options);
}
