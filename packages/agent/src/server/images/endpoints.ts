// SPDX-License-Identifier: MPL-2.0
// Image.*: pushing, listing and deleting images, and reading their blobs.

import {
  Image_Check,
  Image_Commit,
  Image_Delete,
  Image_Fetch,
  Image_List,
  Image_Platforms,
  Image_Read,
  Image_Replicate,
  Image_Running,
  Image_Upload,
  type PushedImage,
} from '@serai/api';
import { AppError } from '#base';
import {
  allocImageIds,
  groupsToPull,
  isClientTerminal,
  pinnedImageIds,
  pushedImageName,
  shortDigest,
} from '#model';
import { mayRunGroup } from '#scheduler';
import {
  findImage,
  type ImageRow,
  imageKey,
  imagesOf,
  imageUsers,
  isTerminalDeployment,
  type StateReader,
  unnameImage,
} from '#state';
import { type Args, type Endpoint, endpoint, type StreamEndpoint, streamEndpoint } from '../core/endpoint.ts';
import { namespaceOf, query, queryMetaAt } from '../core/query.ts';
import type { ImageContext } from './context.ts';
import { grantedImageIds } from './grants.ts';
import { commitImage, missingBlobs, namespacePlatforms, receiveBlob } from './push.ts';
import { runningImages } from './running.ts';

/** Returns the function that converts the rows of images to their API objects. */
function imageView(state: StateReader): (row: ImageRow) => PushedImage {
  const users = new Map<string, ReturnType<typeof imageUsers>>();
  return ({ Blobs, ...row }) => {
    const { Namespace: namespace, ID } = row;
    const ofNamespace = users.get(namespace) ?? imageUsers(state, namespace);
    users.set(namespace, ofNamespace);
    const sizes = Blobs.map((digest) => state.get('imageBlobs', imageKey(namespace, digest))?.SizeBytes ?? 0);
    const SizeBytes = sizes.reduce((sum, size) => sum + size, 0);
    return { ...row, SizeBytes, UsedBy: [...(ofNamespace.get(ID) ?? [])].sort() };
  };
}

/** Finds the image that a name or the start of an ID refers to, and the names that deleting it removes. */
function deletionTarget(
  state: StateReader,
  namespace: string,
  text: string,
): { readonly image: ImageRow; readonly names: readonly string[] } {
  const name = pushedImageName(text);
  const named = name === undefined ? undefined : findImage(state, namespace, { name, id: '' });
  if (name !== undefined && named) return { image: named, names: [name] };
  const prefix = /^(?:sha256:)?([0-9a-f]{4,64})$/.exec(text)?.[1];
  const [image, other] = imagesOf(state, namespace).filter(
    ({ ID }) => prefix && ID.startsWith(`sha256:${prefix}`),
  );
  if (other) throw new AppError('invalid', `the IDs of several images start with ${prefix}`);
  if (!image) throw new AppError('not-found', 'image not found');
  return { image, names: image.Names };
}

/** Returns the RPC endpoints with which users manage images, and nodes and servers read them. */
export function imageEndpoints(context: ImageContext): readonly Endpoint[] {
  const { store, writes, clock } = context;
  return [
    endpoint(Image_List, (args, rpc) =>
      query(context, { args, rpc }, (state, watch) => {
        watch.table('images', 'jobVersions');
        const rows = [...state.list('images')].filter(rpc.guard.listFilter());
        return {
          index: state.tableIndex('images', 'jobVersions'),
          get value() {
            return { Images: rows.map(imageView(state)) };
          },
        };
      }),
    ),
    endpoint(Image_Running, (args, rpc) =>
      query(context, { args, rpc }, (state, watch) => {
        watch.table('allocs', 'nodes');
        const isVisible = rpc.guard.listFilter();
        return {
          index: state.tableIndex('allocs', 'nodes'),
          get value() {
            return { Images: runningImages(state, isVisible) };
          },
        };
      }),
    ),
    endpoint(Image_Platforms, (args) => ({
      ...queryMetaAt(store.index),
      Platforms: namespacePlatforms(store.snapshot(), namespaceOf(args), args.NodePool),
    })),
    endpoint(Image_Check, async (args) => ({
      Missing: await missingBlobs(context, namespaceOf(args), args.Digests ?? []),
      Index: store.index,
    })),
    endpoint(Image_Commit, async (args, { signal }) => {
      const { image, index } = await commitImage(context, args, signal);
      return { Image: imageView(store.snapshot())(image), Index: index };
    }),
    endpoint(Image_Delete, async (args) => {
      const nowNs = clock.nowNs();
      const { index, result } = await writes.write('delete image', (tx) => {
        const { image, names } = deletionTarget(tx, namespaceOf(args), args.Name);
        const before = imageView(tx)(image);
        return { ...before, Names: unnameImage(tx, image, { names, nowNs }).Names };
      });
      return { Image: result, Index: index };
    }),
    ...blobEndpoints(context),
  ];
}

const notHere = (digest: string, where: string): AppError =>
  new AppError('not-found', `layer ${shortDigest(digest)} is missing on ${where}`);

function blobEndpoints({ store, images }: ImageContext): readonly Endpoint[] {
  return [
    endpoint(Image_Fetch, async (args, { signal }) => {
      const key = { namespace: fetchableNamespace(store.snapshot(), args), digest: args.Digest };
      const part = await images.readAnywhere(key, args, signal);
      if (part) return part;
      throw notHere(key.digest, 'the servers: push the image again');
    }),
    endpoint(Image_Read, async (args) => {
      const part = await images.read({ namespace: args.Namespace, digest: args.Digest }, args);
      if (part) return part;
      throw notHere(args.Digest, 'this server');
    }),
    endpoint(Image_Replicate, async ({ Namespace: namespace, Digests }) => {
      for (const digest of Digests ?? []) await images.copy({ namespace, digest });
      return { Index: store.index };
    }),
  ];
}

/** The images of one namespace that a node may read. */
interface Fetchable {
  readonly namespace: string;
  readonly ids: ReadonlySet<string>;
}

/** Returns the images that a live allocation on the node is pinned to. */
function imagesOfAlloc(state: StateReader, { NodeID, AllocID }: Args<typeof Image_Fetch>): Fetchable {
  const alloc = state.alloc(AllocID);
  if (!alloc || alloc.NodeID !== NodeID || isClientTerminal(alloc))
    throw new AppError('denied', `Permission denied: allocation "${AllocID}" does not run on this node`);
  return { namespace: alloc.Namespace, ids: allocImageIds(alloc) };
}

/** Returns the images that a job's deployment is pulling for the groups that the node may run, and those of a move to it. */
function imagesPulledAhead(state: StateReader, args: Args<typeof Image_Fetch>): Fetchable {
  const namespace = namespaceOf(args);
  const job = state.job(namespace, args.JobID);
  const node = state.node(args.NodeID);
  const deployment = state.latestDeployment(namespace, args.JobID);
  const isDeploying = job && !job.Stop && node && deployment && !isTerminalDeployment(deployment);
  const granted = grantedImageIds(state, namespace, args.NodeID);
  if (!isDeploying && granted.length === 0)
    throw new AppError('denied', 'Permission denied: no deployment of the job is pulling images');

  const groups = isDeploying ? groupsToPull(job).filter((group) => mayRunGroup(job, group)(node)) : [];
  return { namespace, ids: new Set([...granted, ...pinnedImageIds(groups)]) };
}

/** Returns the namespace of a blob that a node may read. */
function fetchableNamespace(state: StateReader, args: Args<typeof Image_Fetch>): string {
  const { Digest } = args;
  const { namespace, ids } = args.JobID ? imagesPulledAhead(state, args) : imagesOfAlloc(state, args);
  if ([...ids].some((id) => state.get('images', imageKey(namespace, id))?.Blobs.includes(Digest)))
    return namespace;
  if (ids.has(Digest)) throw new AppError('not-found', 'the image was deleted: push it again');
  throw new AppError('denied', "Permission denied: the layer is not one of the job's images on this node");
}

/** Returns the streaming endpoint that receives a blob. */
export const imageUploadEndpoint = (context: ImageContext): StreamEndpoint =>
  streamEndpoint(Image_Upload, (args, stream, { signal }) => receiveBlob(context, args, { stream, signal }));
