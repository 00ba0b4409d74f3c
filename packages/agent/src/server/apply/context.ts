// SPDX-License-Identifier: MPL-2.0

import type { ApplyObject } from '@serai/api';
import type { GitReleaseReport, GitReleaseRequest } from '#model';
import type { RpcCaller } from '#rpc';
import type { RegionAuthorizer } from '../authz/authorizer.ts';
import type { JobContext } from '../jobs/context.ts';
import type { VolumeContext } from '../volumes/context.ts';

/** Server dependencies of declarative configuration. */
export interface ApplyContext extends JobContext, VolumeContext {
  readonly authorizer: RegionAuthorizer;
  /** Calls this server's own endpoints, which authorize each call by its token. */
  readonly self: () => Pick<RpcCaller, 'call'>;
  readonly readGitSource?: ReadGitSource | undefined;
  /** Has the leader fetch and apply a Git source now. */
  readonly syncGitSource: (name: string, signal: AbortSignal) => Promise<void>;
  /** Has the leader sync a Git source soon, without waiting for it. */
  readonly requestGitSync: (name: string) => void;
  /** Stops the build that the leader runs for a Git source, if any. */
  readonly stopGitBuild: (name: string) => Promise<void>;
}

/** The files of a commit with a Compose project. */
export interface ComposeCheckout {
  readonly subject: string;
  /**
   * Builds and submits the release in a sandbox, and passes on its reports. If `onReport` throws, it stops and throws that.
   * @throws AppError `limit` if the commit needs too much time or memory
   */
  readonly release: (
    request: GitReleaseRequest,
    options: { readonly signal: AbortSignal; readonly onReport: (report: GitReleaseReport) => Promise<void> },
  ) => Promise<void>;
  readonly remove: () => Promise<void>;
}

/** The objects that one commit of a Git source declares, and warnings about its files. */
export interface CommitObjects {
  readonly objects: readonly ApplyObject[];
  readonly warnings: readonly string[];
  /** Some files were not fetched, so nothing may be pruned. */
  readonly isPartial: boolean;
}

/**
 * Fetches the newest commit of a Git source, and returns what it declares or why its files are invalid. For
 * `knownCommit` it returns neither. Throws if the commit can't be fetched or lacks a required signature.
 * With `compose` set to `maybe`, files that declare nothing are a Compose project if they have a Compose file.
 * The same `seed` and commit give the same objects on every server, even if the files call `uuidv4()`.
 */
export type ReadGitSource = (
  request: Readonly<
    Record<
      | 'url'
      | 'path'
      | 'branch'
      | 'username'
      | 'password'
      | 'sshKey'
      | 'knownHosts'
      | 'caCertPem'
      | 'signers'
      | 'seed'
      | 'knownCommit'
      | 'appliedCommit',
      string
    >
  > & { readonly compose: 'yes' | 'no' | 'maybe' },
  signal: AbortSignal,
) => Promise<{
  readonly commit: string;
  readonly declared?: CommitObjects;
  readonly checkout?: ComposeCheckout;
  readonly error?: string;
}>;
