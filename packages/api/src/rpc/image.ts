// SPDX-License-Identifier: MPL-2.0
// Image.*: how users push images to the servers, and how nodes and other servers read them. A blob is a layer or an
// image's configuration. It is compressed with gzip, and named by the digest of its uncompressed content.

import { PushedImage, RunningImage } from '../objects/image.ts';
import { betweenServers, clientOnly, here, lists, writes } from '../permissions/access.ts';
import { anyOf } from '../permissions/requirement.ts';
import { bool, int, list, opt, str, struct, uint } from '../schema.ts';
import {
  GenericRequest,
  GenericResponse,
  method,
  queryMeta,
  queryOptions,
  rawBytes,
  streamMethod,
  writeMeta,
  writeRequest,
} from './method.ts';
import { StreamErrWrapper } from './stream-frames.ts';

/** Whoever may register a job may push its images. */
const pushes = writes(anyOf('submit-job', 'register-job'));

/** RPC that lists pushed images. */
export const Image_List = method('Image.List', lists('read-job'), {
  request: GenericRequest,
  reply: struct('ImageListResponse', { Images: list(PushedImage), ...queryMeta }),
});
/** RPC that lists the running container tasks with their images. */
export const Image_Running = method('Image.Running', lists('read-job'), {
  request: GenericRequest,
  reply: struct('ImageRunningResponse', { Images: list(RunningImage), ...queryMeta }),
});
/** RPC that returns the platforms of the nodes that a namespace may use, or of one pool's, the most common first. */
export const Image_Platforms = method(
  'Image.Platforms',
  { ...pushes, rate: 'list', audit: 'read' },
  {
    request: struct('ImagePlatformsRequest', { NodePool: str, ...queryOptions }),
    reply: struct('ImagePlatformsResponse', { Platforms: list(str), ...queryMeta }),
  },
);
/** RPC that returns which of the given blobs a namespace lacks. The leader serves it, because it receives the uploads. */
export const Image_Check = method(
  'Image.Check',
  { ...pushes, audit: 'read' },
  {
    request: struct('ImageCheckRequest', { Digests: list(str), ...writeRequest }),
    reply: struct('ImageCheckResponse', { Missing: list(str), ...writeMeta }),
  },
);
/** Uploads a blob as Payload chunks, ended by a frame with Error.Message "EOF". The reply is one frame. */
export const Image_Upload = streamMethod(
  'Image.Upload',
  { ...pushes, rate: 'stream' },
  {
    request: struct('ImageUploadRequest', { Digest: str, ...writeRequest }),
    send: StreamErrWrapper,
    receive: struct('ImageUploadResponse', { ErrorCode: opt(int), ErrorMsg: opt(str), ...writeMeta }),
    failure: 'message',
  },
);
/**
 * RPC that names the image whose configuration is the blob `ID`, once a majority of the servers has all its blobs. If the
 * image with the ID `Prefer` has the same files and settings, that one gets the name and is returned. With any `Prefer`,
 * such as the name itself, that also holds for the image that has the name now.
 */
export const Image_Commit = method('Image.Commit', pushes, {
  request: struct('ImageCommitRequest', { Name: str, ID: str, Prefer: opt(str), ...writeRequest }),
  reply: struct('ImageCommitResponse', { Image: PushedImage, ...writeMeta }),
});
/** RPC that removes one name of an image, or all names given a prefix of its ID. `Image` is what is left of it. */
export const Image_Delete = method('Image.Delete', writes('submit-job'), {
  request: struct('ImageDeleteRequest', { Name: str, ...writeRequest }),
  reply: struct('ImageDeleteResponse', { Image: PushedImage, ...writeMeta }),
});

/** With `Verify`, a server first checks its copy of the blob, and drops it if it is damaged. */
const blobPosition = { Digest: str, Offset: uint, Verify: bool, ...queryOptions } as const;
/** `SizeBytes` is the size of the whole blob. */
const blobPart = struct('ImageBlobPart', { Data: rawBytes, SizeBytes: uint });

/**
 * RPC with which a node reads a part of a blob of an image that one of its allocations uses. With `JobID` instead of
 * `AllocID`, it is an image that the deployment of that job is pulling.
 */
export const Image_Fetch = method('Image.Fetch', clientOnly('read'), {
  request: struct('ImageFetchRequest', { NodeID: str, AllocID: str, JobID: str, ...blobPosition }),
  reply: blobPart,
  actsFor: ({ NodeID }) => [NodeID],
});
/** RPC with which a server reads a part of another server's copy of a blob. */
export const Image_Read = method('Image.Read', here({ ...betweenServers, audit: 'none' }), {
  request: struct('ImageReadRequest', blobPosition),
  reply: blobPart,
});
/** RPC with which the leader waits until another server has these blobs on its disk. */
export const Image_Replicate = method('Image.Replicate', betweenServers, {
  request: struct('ImageReplicateRequest', { Digests: list(str), ...queryOptions }),
  reply: GenericResponse,
});
