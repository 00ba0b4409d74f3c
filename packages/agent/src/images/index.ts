// SPDX-License-Identifier: MPL-2.0
// Images without a registry: reads image archives, builds and pushes images and files through the API, and keeps their
// layers as files on servers and nodes. Must not know about the state, allocations or RPC.

export {
  type ArchivedImage,
  archiveEnd,
  ImageArchive,
  tarFile,
  unreadableArchive,
} from './archive/image-archive.ts';
export { type ImageConfig, isSameContent, maxImageLayers } from './archive/image-config.ts';
export { digested, hasLayers } from './archive/layer-digests.ts';
export { hasSameFiles } from './archive/same-files.ts';
export { DockerIgnore } from './dockerignore.ts';
export {
  listFiles,
  maxPushedFiles,
  maxPushedFilesBytes,
  type PackedEntry,
  type PushedPath,
  packFiles,
  unpackFiles,
} from './files.ts';
export { unignoredFiles } from './git-files.ts';
export { type BuiltImage, buildImage } from './push/build.ts';
export type { BuildDefinition, BuildRequest } from './push/build-command.ts';
export {
  type EngineOptions,
  type ImageEngine,
  imageEngines,
  inspectImage,
  isInRegistry,
  isLocalOnly,
  type LocalImage,
  runningEngine,
} from './push/engine.ts';
export { imageUserId } from './push/image-user.ts';
export { pushLayout } from './push/layout.ts';
export { canPull, needsOwnLogin, pullImage } from './push/private-image.ts';
export {
  commitImage,
  nodePlatforms,
  type PushOptions,
  type PushProgress,
  type PushResult,
} from './push/push.ts';
export { isUnreachable } from './push/registry-probe.ts';
export { filesId, pushArchive, pushEntries, pushFiles, pushLocalImage } from './push/sources.ts';
export { type BlobPosition, blobReadTimeoutMs, downloadBlob } from './store/blob-download.ts';
export { BlobFiles, type BlobKey, type BlobPart } from './store/blob-files.ts';
