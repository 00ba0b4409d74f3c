// SPDX-License-Identifier: MPL-2.0
// What a client offers its agent's Consul API for the tasks of Connect native services.

import type { MeshTrust } from '@serai/api';
import type { MeshCredential } from './leaf-cache.ts';

/** The parameters of a blocking query that a node answers from its own mesh state. An index of 0 does not block. */
export interface NativeMeshQuery {
  readonly index: number;
  readonly waitMs: number;
  readonly signal: AbortSignal;
}

/**
 * A running task of a Connect native service, whose mesh requests its node answers without the servers. Identities are
 * `namespace/name`. Each method returns undefined if the node can't answer, and the servers must decide.
 */
export interface NativeMeshTask {
  readonly allocId: string;
  readonly namespace: string;
  /** The task's name in the audit log. */
  readonly name: string;
  roots(query: NativeMeshQuery): Promise<{ readonly trust: MeshTrust; readonly index: number } | undefined>;
  /** The index of a certificate is its time of issue. @throws AppError `denied` if the servers reject the task's token */
  leaf(identity: string, query: NativeMeshQuery): Promise<MeshCredential | undefined>;
  /** Decides whether the holder of a SPIFFE ID may connect to the task's service, and counts the result. */
  authorize(
    identity: string,
    clientUri: string,
  ): { readonly Authorized: boolean; readonly Reason: string } | undefined;
}
