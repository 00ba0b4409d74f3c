// SPDX-License-Identifier: MPL-2.0

import type { Operation } from '@serai/api';
import type { Auditor, EvidenceRecorder } from '#audit';
import type { RpcCaller } from '#rpc';
import type { RegionAuthorizer } from '../authz/authorizer.ts';
import type { CoreContext } from '../core/context.ts';
import type { OperationKind } from './kind.ts';

/** What only the leader knows about an operation that it is carrying out. */
export type Activity = Pick<Operation, 'WaitingFor' | 'Progress'>;

/** The server's services that operations use. */
export interface OperationContext extends CoreContext {
  readonly authorizer: RegionAuthorizer;
  readonly auditor: Auditor;
  readonly evidence: EvidenceRecorder;
  readonly self: () => Pick<RpcCaller, 'call'>;
  /** The kinds of operation that this server knows. Their steps receive the server's whole context. */
  readonly operationKinds: readonly OperationKind<CoreContext>[];
  readonly operationActivity: (id: string) => Activity | undefined;
}

/** Returns the definition of an operation's kind, or undefined if only a newer release knows it. */
export const kindOf = (
  { operationKinds }: OperationContext,
  { Kind }: Pick<Operation, 'Kind'>,
): OperationKind<CoreContext> | undefined => operationKinds.find(({ name }) => name === Kind);
