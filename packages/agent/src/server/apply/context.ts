// SPDX-License-Identifier: MPL-2.0
import type { Auditor } from '#audit';
import type { RpcCaller } from '#rpc';
import type { JobContext } from '../jobs/context.ts';
import type { VolumeContext } from '../volumes/context.ts';

/** Server dependencies of declarative configuration. */
export interface ApplyContext extends JobContext, VolumeContext {
  readonly auditor: Auditor;
  /** Calls this server's own endpoints, which authorize each call by its token. */
  readonly self: () => Pick<RpcCaller, 'call'>;
}
