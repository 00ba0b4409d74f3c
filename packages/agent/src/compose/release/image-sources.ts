// SPDX-License-Identifier: MPL-2.0
// Decides where the `image` of each Compose service comes from. Nodes resolve a registry's tags, whatever copy this
// machine has. An image that is in no registry is an input like a build's source: it is pushed, and the servers keep it.
// So is one that takes this machine's login, which therefore reaches neither the cluster nor its other namespaces.

import { createHash } from 'node:crypto';
import type { Job, TaskGroup } from '@serai/api';
import { isSameContent, type LocalImage } from '#images';
import { isPushedImage, mountsOf, parsePushedReference, pinnedReference, tasksOf } from '#model';
import type { ConvertedStack } from '../convert/stack.ts';
import type { Inspection } from './inspect.ts';

/** The images of the machine on which `compose up` runs. */
export interface LocalImages {
  find(name: string): Promise<LocalImage | undefined>;
  isLocalOnly(image: LocalImage): Promise<boolean>;
  /** Undefined if the registry did not respond. False without an engine to ask it. */
  isInRegistry(tag: string): Promise<boolean | undefined>;
  fitsNodes(image: LocalImage): Promise<boolean>;
  /** Undefined if the registry neither served nor denied it. */
  needsOwnLogin(tag: string): Promise<boolean | undefined>;
}

/** An image that this machine pulls with its login, and pushes. */
export interface PrivateSource {
  readonly kind: 'private';
  readonly tag: string;
  /** The ID of the image that an earlier release has pushed. */
  readonly id: string | undefined;
  /** Whether somebody has asked for the pull. */
  readonly isRequired: boolean;
}

type ImageSource =
  | PrivateSource
  | { readonly kind: 'push'; readonly tag: string; readonly image: LocalImage }
  /** An earlier release has pushed it. */
  | { readonly kind: 'stored'; readonly tag: string; readonly id: string; readonly why: string }
  /** The operator has pulled a newer one on the service's node. */
  | { readonly kind: 'pull' };

/** Where images come from, by service. Unlisted services are built, keep their pins, or are resolved by a node. */
export type ImageSources = ReadonlyMap<string, ImageSource>;

type ImageInspection = Pick<Inspection, 'job' | 'node' | 'allocs'> & {
  readonly request: { readonly pull: boolean };
};

/** Whether `compose pull` has run for a service since its last release. */
export const isPullRequested = (record: Inspection['record'], service: string): boolean =>
  record?.NewImages?.some(({ Service, Source }) => Service === service && Source === 'pull') === true;

/** Whether an image's name has the tag `latest`, or none. */
export const isLatestTag = (image: string): boolean => /(^|\/)[^/:@]+(:latest)?$/.test(image);

/** Returns the tag by which a job's reference to a pushed image records the `image` that it stands for, and whether that took a login. */
export function storedTagOf(image: string, isPrivate = false): string {
  const name = image.replace(/:latest$/, '');
  return `${name.replace(/[^\w.]/g, '_').slice(0, 100)}-${createHash('sha256').update(name).digest('hex').slice(0, 8)}${isPrivate ? '-private' : ''}`;
}

/** Whether a job's reference to a pushed image stands for an `image`. */
export const standsFor = (reference: string, image: string): boolean =>
  [false, true].some((isPrivate) =>
    parsePushedReference(reference)?.name.endsWith(`:${storedTagOf(image, isPrivate)}`),
  );

/** Whether the image that a job has for a tag was pulled with a login. */
export const isStoredPrivate = (tag: string, job: Job | undefined): boolean =>
  tasksOf(job).some(({ Config }) => String(Config?.['image']).includes(`:${storedTagOf(tag, true)}@`));

/** Chooses where a release's images come from. Services with the same `image` get the same choice. */
export async function chooseImageSources(
  inspection: ImageInspection,
  { job, stack }: { readonly job: Job; readonly stack: Pick<ConvertedStack, 'pullPolicies'> },
  local: LocalImages,
): Promise<ImageSources> {
  const sources = new Map<string, ImageSource>();
  const tasks = tasksOf(job).filter(({ Name }) => stack.pullPolicies.get(Name) !== 'always');
  for (const [tag, users] of Map.groupBy(tasks, ({ Config }) => String(Config?.['image']))) {
    const source =
      isPushedImage(tag) || tag.includes('@') ? undefined : await imageSourceOfTag(tag, inspection, local);
    if (source) for (const { Name } of users) sources.set(Name, source);
  }

  for (const [tag, users] of Map.groupBy(tasksOf(job), ({ Config }) => String(Config?.['image']))) {
    const names = users.map(({ Name }) => Name);
    if (isPushedImage(tag) || names.some((name) => sources.get(name)?.kind === 'push')) continue;
    const policies = names.map((name) => stack.pullPolicies.get(name));
    const source = privateSource(tag, inspection, policies);
    if (source && (source.kind === 'stored' || (await isPulledHere(source, inspection, local))))
      for (const name of names)
        if (source.kind === 'private' || !sources.has(name)) sources.set(name, source);
  }
  return sources;
}

/** Whether this machine must pull an image with its login. A required pull of a private image is tried even without one. */
async function isPulledHere(
  { tag, isRequired }: PrivateSource,
  { job }: ImageInspection,
  local: LocalImages,
): Promise<boolean> {
  if ((await local.needsOwnLogin(tag)) ?? isStoredPrivate(tag, job)) return true;
  return isRequired && isStoredPrivate(tag, job) && !(await local.isInRegistry(tag));
}

/** Decides for an image that may need a login whether to pull it again or keep the stored one. Undefined if nodes pull it. */
function privateSource(
  tag: string,
  { job, request }: ImageInspection,
  policies: readonly (string | undefined)[],
): Extract<ImageSource, { kind: 'private' | 'stored' }> | undefined {
  const { stored, resolved } = earlierUses(tag, job);
  // A node has its own login.
  if (resolved.length > 0) return undefined;
  const id = stored[0]?.id;
  const isRequired = request.pull || policies.includes('always');
  const isRenewed =
    isLatestTag(tag) && !policies.includes('never') && !stored.some(({ group }) => hasData(group));
  return id === undefined || isRequired || isRenewed
    ? { kind: 'private', tag, id, isRequired }
    : { kind: 'stored', tag, id, why: 'it was pulled with a login' };
}

/** Whether a group has volumes or paths. A newer `latest` may be another major version of its database. */
export const hasData = ({ Volumes, Tasks }: TaskGroup): boolean =>
  Object.keys(Volumes ?? {}).length > 0 ||
  (Tasks ?? []).flatMap(mountsOf).some(({ source }) => !/^(local|secrets)\//.test(source));

/** Returns the groups of a job that run a pushed image for a tag, and those for which a node has resolved it. */
function earlierUses(tag: string, job: Job | undefined) {
  const all = (job?.TaskGroups ?? []).flatMap((group) =>
    (group.Tasks ?? []).map(({ Name, Config }) => ({
      group,
      name: String(Config?.['image']),
      pin: pinnedReference(job, group.Name, Name),
    })),
  );
  const stored = all.flatMap(({ group, name }) => {
    const pushed = parsePushedReference(name);
    return pushed && standsFor(name, tag) ? { group, id: pushed.id } : [];
  });
  return { stored, resolved: all.filter(({ name, pin }) => name === tag && pin !== '') };
}

/** Decides whether a tag is pushed from this machine, kept as stored or pulled again. Undefined leaves it to the nodes. */
async function imageSourceOfTag(
  tag: string,
  inspection: ImageInspection,
  local: LocalImages,
): Promise<ImageSource | undefined> {
  const { job, node, request } = inspection;
  const { stored, resolved } = earlierUses(tag, job);
  if (stored[0]) return await storedSource({ kind: 'stored', tag, id: stored[0].id }, inspection, local);
  for (const { group, pin } of resolved) {
    const source = await pinnedSource({ tag, group: group.Name, pin }, inspection, local);
    if (source) return source;
  }
  if (resolved.length > 0) return undefined;

  const image = await local.find(tag);
  if (!image || !(await local.fitsNodes(image)) || !(await local.isLocalOnly(image))) return undefined;
  // A node would run its own copy of the tag without asking the registry.
  const isNodesChoice = node.isThisMachine && !request.pull && !isLatestTag(tag);
  return !isNodesChoice && ((await local.isInRegistry(tag)) ?? request.pull)
    ? undefined
    : { kind: 'push', tag, image };
}

/** Whether `-pull` has the nodes pull a tag. That includes a registry that is down, whose outage must fail the release. */
const isPulledFromRegistry = async (
  tag: string,
  { pull }: ImageInspection['request'],
  local: LocalImages,
): Promise<boolean> => Boolean(pull) && (await local.isInRegistry(tag)) !== false;

/** Decides whether to keep an image that the servers store. It stays, unless a local-only image or `-pull` replaces it. */
async function storedSource(
  stored: { readonly kind: 'stored'; readonly tag: string; readonly id: string },
  { request, job }: ImageInspection,
  local: LocalImages,
): Promise<ImageSource | undefined> {
  const { tag } = stored;
  if (await isPulledFromRegistry(tag, request, local)) return undefined;
  const image = await local.find(tag);
  if (!image)
    return {
      ...stored,
      why: isStoredPrivate(tag, job)
        ? 'it was pulled with a login'
        : 'no running container engine on this machine has it',
    };
  if (!(await local.isLocalOnly(image)))
    return request.pull ? undefined : { ...stored, why: "to use the registry's, pass -pull" };
  if (await local.fitsNodes(image)) return { kind: 'push', tag, image };
  return { ...stored, why: `this machine's is for ${image.platform}, which no node runs` };
}

/**
 * Decides to pull or push a pinned tag if this is the service's node and the tag has other content here. Undefined
 * leaves the tag to its pin, or to `-pull`.
 */
async function pinnedSource(
  { tag, group, pin }: { readonly tag: string; readonly group: string; readonly pin: string | undefined },
  { node, allocs, request }: ImageInspection,
  local: LocalImages,
): Promise<ImageSource | undefined> {
  const hosts = allocs.filter(({ TaskGroup }) => TaskGroup === group).map(({ NodeID }) => NodeID);
  const runsElsewhere = node.pin?.id !== undefined && hosts.length > 0 && !hosts.includes(node.pin.id);
  if (!pin || !node.isThisMachine || runsElsewhere) return undefined;
  const image = await local.find(tag);
  if (!image || image.id === pin || image.digests.includes(pin)) return undefined;

  // In Docker's containerd store, an image that lost its tag is found only by its ID, or is gone.
  const pinned = (await local.find(pin)) ?? (await local.find(pin.replace(/^.*@/, '')));
  if (pinned && isSameContent(pinned, image)) return undefined;
  if (!(await local.isLocalOnly(image))) return { kind: 'pull' };
  return (await isPulledFromRegistry(tag, request, local)) ? undefined : { kind: 'push', tag, image };
}
