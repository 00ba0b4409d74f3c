// SPDX-License-Identifier: MPL-2.0
// The images that tasks run, and the images and files that were pushed to the servers. Not in Nomad.

import { int, list, type Static, str, struct, uint } from '../schema.ts';

/** An image that the servers store for the jobs of one namespace. */
export const PushedImage = struct('PushedImage', {
  Namespace: str,
  /** The digest of its configuration, `sha256:…`. */
  ID: str,
  /** Its current names, such as `web:1`. Without any, it is kept only while job versions use it. */
  Names: list(str),
  /** The name under which it was last pushed. */
  LastName: str,
  /** Such as `linux/amd64`, or `files` for the source of an artifact. */
  Platform: str,
  /** The compressed size of its layers, including those that it shares with other images. */
  SizeBytes: int,
  /** The IDs of the jobs that have a version that uses it. */
  UsedBy: list(str),
  /** When its names last changed, in Unix nanoseconds. */
  ModifyTime: int,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface PushedImage extends Static<typeof PushedImage> {}

/** The image of a task's container, as its node's Docker or Podman identifies it. */
export const TaskImage = struct('TaskImage', {
  /** The reference that the node resolved, or '' if it found the image by its ID. */
  Name: str,
  /** The engine's image ID, `sha256:…`. */
  ID: str,
  /** Its digest in the repository of `Name`, `sha256:…`, or '' if it has none. */
  Digest: str,
});
export interface TaskImage extends Static<typeof TaskImage> {}

/** A task that runs a container, and the image of that container. */
export const RunningImage = struct('RunningImage', {
  Namespace: str,
  JobID: str,
  TaskGroup: str,
  Task: str,
  AllocID: str,
  NodeID: str,
  NodeName: str,
  Driver: str,
  /** The reference that the node resolved, or else the one in the job. */
  Image: str,
  /** The engine's image ID, and the registry's digest if there is one. Both are '' if the node has reported none. */
  ImageID: str,
  Digest: str,
  /**
   * '' if the row is certain. `not-reported`: the node doesn't report images, as those of Nomad and older releases don't.
   * `node-down`: the node doesn't respond, and the row is its last report.
   */
  Unknown: str,
});
export interface RunningImage extends Static<typeof RunningImage> {}
