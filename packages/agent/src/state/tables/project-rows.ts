// SPDX-License-Identifier: MPL-2.0
// The rows of Compose projects. A release's job and values are in a job version and in the project's variable.

import type {
  Job,
  PinnedImage,
  ProjectFiles,
  ProjectPlace,
  ProjectRelease,
  ReleaseOptions,
  ValueSpan,
} from '@serai/api';

/** Stored keys of a project's variable, by name. */
export type ItemKeys = readonly (readonly [name: string, key: string])[];

/** What the next `compose up` needs to know about the files of a release. A rollback restores it. */
export interface ReleaseInputs {
  readonly Files?: ProjectFiles;
  /** The groups that belong to a profile. Absent if that is unknown. */
  readonly Optional?: readonly string[];
  /** The interpolated variables that have a value. */
  readonly Variables: readonly string[];
  /** The stored keys of the variables and env files that this and earlier releases were given. */
  readonly Values?: ItemKeys;
  /** The variables that the job itself depends on. */
  readonly Fixed?: readonly string[];
  /** The variables that `.env` builds from others, and the items of mounted env files, with each name that they hold. */
  readonly Copies?: readonly (readonly [holder: string, name: string])[];
  /** The items that the files have no value for, as far as they are known. */
  readonly External?: readonly string[];
  /** The relative sources of bind mounts that each path of a node stands for. */
  readonly PathSources?: ReleaseOptions['PathSources'];
}

/** A value that was set by its name in `.env`. */
export interface NameEditRow {
  readonly Name: string;
  /** The stored key of the value, or null if it was unset. */
  readonly Key: string | null;
  /** The stored key of what the files had. */
  readonly OldKey: string;
  /** The edits of items that roll it out, until one has succeeded. */
  readonly Pending: ItemKeys;
}

/** The values in the files of a release. */
export interface FileValues {
  readonly Keys: ItemKeys;
  /** The edits that they replace. */
  readonly Replaced: ItemKeys;
}

/** A release in the record of its project. */
export interface ReleaseRow extends Omit<ProjectRelease, 'DeploymentID' | 'CanRollBack'> {
  readonly Inputs: ReleaseInputs;
  /** They move to the project when the release succeeds. */
  readonly Files?: FileValues;
  /** The items whose edits it rolls out. A later edit may replace one in the project meanwhile. */
  readonly Edited?: readonly string[];
}

/** What a project remembers about a service, also while it is left out. */
export interface ServiceRow extends ProjectPlace {
  readonly Count: number;
  /** The host volumes that the project has created or adopted for it. */
  readonly OwnVolumes: readonly string[];
  /** The image that last ran on its data successfully. */
  readonly Image?: { readonly Name: string; readonly Pin: PinnedImage };
}

/** The record of a Compose project. It lasts as long as its job, which is never garbage-collected. */
export interface ProjectRow {
  readonly Namespace: string;
  readonly ID: string;
  readonly JobCreateIndex: number;
  /** The newest job version that the record accounts for. */
  readonly JobVersion: number;
  /** Whether its job is older than the record. */
  readonly IsAdopted: boolean;
  /** The stored keys, such as `web__KEY__v2`, that such a job read. Other jobs' templates may read them too. */
  readonly Aliases?: readonly string[];
  /** The oldest first. */
  readonly Releases: readonly ReleaseRow[];
  /** The number of the release that the job has. */
  readonly Current: number;
  /** The values that users have written to the variable, until a successful release has them. */
  readonly Edits: ItemKeys;
  /** The edits that have succeeded. */
  readonly Kept?: ItemKeys;
  /** The last one of a name applies. Earlier ones stay in case it fails. */
  readonly NameEdits?: readonly NameEditRow[];
  /** The keys in `Edits` and `Kept` that only result from those, and so don't override their whole item. */
  readonly Refilled?: readonly string[];
  /** The values that the files last had. A rollback does not change them. */
  readonly FileKeys?: ItemKeys;
  /** The items that stay in the variable although no service reads them any longer. */
  readonly Unread?: ItemKeys;
  /** The stored keys of the variable that hold the project's values. Any others are the user's own. */
  readonly Keys: readonly string[];
  /** The names in `.env` that have filled each stored key, with the length of its value. */
  readonly Spans?: readonly (readonly [key: string, length: number, spans: readonly ValueSpan[]])[];
  /** The services of the job versions before the current one, the most recent last. */
  readonly Services?: readonly ServiceRow[];
  /** It is not in the job, where an older CLI would erase it. */
  readonly RestartsByDefault?: true;
  /** The services for which `compose pull` or `compose build` has run since their last release. */
  readonly NewImages?: readonly {
    readonly Service: string;
    readonly Source: string;
    readonly Checkout: string;
    readonly Index: number;
  }[];
  /** The newest job version for which the servers have started an operation by themselves. */
  readonly FollowedUp?: number;
}

/** A submitted release that waits for its turn. */
export interface ReleaseDraftRow {
  readonly OperationID: string;
  /** It has passed admission, and reads its items by their names. */
  readonly Job: Job;
  readonly Options: ReleaseOptions;
  /** Whether it is confined exactly if it changes the job, which is known only when it has its turn. */
  readonly ConfinesChanges?: boolean;
  readonly Warnings?: readonly string[];
  /** The files' values by name, as encrypted JSON. */
  readonly Sealed: string;
}
