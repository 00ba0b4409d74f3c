// SPDX-License-Identifier: MPL-2.0
// The rows of declarative configuration.

import type { GitSource } from '@serai/api';

/** A Git source with its encrypted credentials. ModifyIndex changes only with its settings. */
export interface GitSourceRow extends GitSource {
  /** Its password, SSH key, ACL token and the values for its first release as JSON, encrypted with a root key. */
  readonly Sealed: string;
  /** The `Time` of the last release of its Compose project that it has made or replaced, or 0. Absent until its project is known. */
  readonly KnownRelease?: number;
  /** What others had done to its project when its last build began, and its release would undo, or ''. */
  readonly Override?: string;
  /** The env files of its last build, and the variables in them. */
  readonly EnvNames?: readonly string[];
  /** The `EnvNames` of its last release. Absent until it has submitted one. */
  readonly KnownEnvNames?: readonly string[];
}

/** Records that a source, which is a directory or a Git repository, declares or created an object. */
export interface AppliedObjectRow {
  /** The source's default namespace and its name, as `namespace/name`. */
  readonly Owner: string;
  readonly Kind: string;
  readonly Namespace: string;
  readonly ID: string;
  /** The object's CreateIndex if this source created it or took it over, or else 0. An object that was recreated by hand has another. */
  readonly CreatedAt: number;
  /** Whether the source's files still declared it when they were last applied. */
  readonly Declared: boolean;
  /** For a job that is garbage collected after its run, the hash of the specification that ran. Otherwise ''. */
  readonly RanDigest: string;
  /** For a job, the IDs of the pushed images that its tags pointed to when it was last applied. */
  readonly ImageIDs?: readonly string[];
  /** For a host volume, its ID, by which it is found after it has moved to another node. */
  readonly VolumeID?: string;
  /** The commits whose version of the job was rolled back automatically. */
  readonly RolledBack: readonly string[];
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

/** Returns the text that identifies an object of any kind that `serai apply` manages. */
export const appliedObjectId = ({
  Kind,
  Namespace,
  ID,
}: Pick<AppliedObjectRow, 'Kind' | 'Namespace' | 'ID'>): string =>
  `${Kind} ${Namespace === '' ? '' : `${Namespace}/`}${ID}`;

/** Returns the key of a source's record of an object. */
export const appliedObjectKey = (
  row: Pick<AppliedObjectRow, 'Owner' | 'Kind' | 'Namespace' | 'ID'>,
): string => JSON.stringify([row.Owner, appliedObjectId(row)]);
