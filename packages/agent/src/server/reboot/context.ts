// SPDX-License-Identifier: MPL-2.0

import type { ClusterContext } from '../cluster/context.ts';
import type { IngressNodes } from '../ingress/nodes.ts';
import type { MachineContext } from '../machines/context.ts';
import type { PostureContext } from '../posture/context.ts';

/** The services with which a server lists and reboots machines. */
export interface RebootContext extends ClusterContext, MachineContext, PostureContext {
  readonly ingressNodes: IngressNodes;
  /** Reboots this server's machine if it is still in that boot. Returns why it could not, or ''. */
  readonly rebootMachine: ((bootId: string) => Promise<string>) | undefined;
}
