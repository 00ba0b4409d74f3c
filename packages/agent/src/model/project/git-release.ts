// SPDX-License-Identifier: MPL-2.0
// The messages between the leader and the sandboxed process that runs `compose up` for a commit of a Git source.

import type { GitCommit, GitCompose } from '@serai/api';

/** Name of the API's socket in the working directory of the process that releases a commit. */
export const gitReleaseSocketName = 'api.sock';

/** What the leader asks the process to release. It is one line of JSON. The end of its input cancels the process. */
export interface GitReleaseRequest {
  readonly source: string;
  readonly namespace: string;
  readonly token: string;
  readonly commit: string;
  /** The name that a clone of the repository would have. */
  readonly repository: string;
  readonly path: string;
  readonly compose: GitCompose;
  /** The values that were set before the project existed. */
  readonly values: Readonly<Record<string, string>>;
  /** The losses that the leader knows of, and all that someone has accepted. */
  readonly losses: readonly string[];
  readonly accepted: readonly string[];
  /** The `envNames` of the source's last release, or null if it has not submitted one. */
  readonly knownEnvNames: readonly string[] | null;
}

/** Why a commit's release was not submitted. It stays `queued` if the cause may pass. */
export type GitReleaseRefusal = Pick<GitCommit, 'Reason'> &
  Partial<Pick<GitCommit, 'MissingValues' | 'Losses'>> & { readonly State: 'queued' | 'blocked' | 'failed' };

/** One line of the process's output. `envNames` are the source's env files and the variables in them. */
export type GitReleaseReport =
  | { readonly kind: 'log'; readonly text: string }
  | { readonly kind: 'project'; readonly id: string; readonly envNames: readonly string[] }
  | { readonly kind: 'refused'; readonly refusal: GitReleaseRefusal };
