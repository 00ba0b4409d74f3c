// SPDX-License-Identifier: MPL-2.0
// The protocol between agent and fetcher: one JSON request on standard input, and JSON lines on standard output.

import type { ErrorCode } from '#base';

/**
 * The request that the agent sends to the child process that downloads one artifact: its source, options and limits.
 */
export interface FetchRequest {
  /** The job's `source`, interpolated. */
  readonly source: string;
  readonly options: Readonly<Record<string, string>>;
  /** Headers for HTTP and HTTPS sources. */
  readonly headers: Readonly<Record<string, string>>;
  readonly mode: 'any' | 'file' | 'dir';
  /** The name for a single file. Empty to keep the source's name. */
  readonly fileName: string;
  /** Skips certificate verification. */
  readonly insecure: boolean;
  /** Set for a confined job. */
  readonly confinement?: Confinement;
  readonly limits: FetchLimits;
  /** The known_hosts file of the agent's user, used in addition to the system's. */
  readonly knownHosts: string;
  /** Set to check out a branch for a Git source instead of downloading an artifact. */
  readonly checkout?: BranchCheckout;
}

/** The branch, credentials and trusted keys with which a server checks out a Git source. Each may be ''. */
export interface BranchCheckout {
  readonly branch: string;
  readonly username: string;
  readonly password: string;
  readonly sshKey: string;
  readonly knownHosts: string;
  readonly caCertPem: string;
  readonly signers: string;
  /** If the branch is still at this commit, no files are fetched. */
  readonly knownCommit: string;
  /** With `signers`, the commit must be this one or descend from it. */
  readonly appliedCommit: string;
}

/** Name of the file with the ID of the commit that was checked out for a Git source, beside the result. */
export const fetchCommitName = 'commit';
/** Name of the file with the first line of that commit's message, if its files were checked out. */
export const fetchSubjectName = 'subject';

/** Size limits for one artifact. 0 is unlimited. */
export interface FetchLimits {
  readonly downloadBytes: number;
  readonly unpackedBytes: number;
  readonly files: number;
}

/** A progress or result message from the child process that downloads an artifact to the agent. */
export type FetchReport =
  | { readonly kind: 'progress'; readonly bytes: number; readonly totalBytes: number | null }
  | { readonly kind: 'done' }
  | { readonly kind: 'failed'; readonly code: ErrorCode; readonly message: string };

/** Name of the downloaded file or directory in the working directory of an artifact download process. */
export const fetchResultName = 'content';
/** Name of the temporary directory in the working directory of an artifact download process. */
export const fetchScratchName = 'scratch';

/** The agent configuration key of each artifact limit, for error messages. */
export const limitKeys: Readonly<Record<keyof FetchLimits, string>> = {
  downloadBytes: 'client.artifact.http_max_size',
  unpackedBytes: 'client.artifact.decompression_size_limit',
  files: 'client.artifact.decompression_file_count_limit',
};

/** The addresses that a confined job's download is kept off, besides loopback and link-local ones. */
export interface Confinement {
  /** The node's networks for tasks. */
  readonly taskNetworks: readonly string[];
  /** The addresses of the cluster's nodes, whose firewalls admit connections from each other. */
  readonly nodeAddresses: readonly string[];
  /** Set if the job is not confined, so that only `outbound` applies, and to all addresses. */
  readonly isOperators?: boolean;
  /** The outbound rules of the job's namespace for all other addresses. The first that matches decides. */
  readonly outbound?: {
    readonly namespace: string;
    readonly rules: readonly {
      readonly networks: readonly string[];
      readonly ports?: readonly (readonly [number, number])[];
      readonly isAllowed: boolean;
    }[];
  };
}
