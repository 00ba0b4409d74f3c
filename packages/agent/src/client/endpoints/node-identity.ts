// SPDX-License-Identifier: MPL-2.0

import { NodeIdentity_Get, NodeIdentity_Renew } from '@serai/api';
import type { Router } from '#rpc';
import type { NodeIdentityToken } from '../node/identity-token.ts';
import type { Registration } from '../node/registration.ts';

/** The parts of a client that hold and renew its node identity. */
export interface NodeIdentityParts {
  readonly identityToken: NodeIdentityToken;
  readonly registration: Registration;
}

/** Registers the `NodeIdentity.*` endpoints, which show and renew the node's signed identity. */
export function registerNodeIdentity(
  router: Router,
  {
    checkNode,
    parts,
  }: { readonly checkNode: (nodeId: string) => void; readonly parts: () => NodeIdentityParts },
): void {
  router
    .handle(NodeIdentity_Get, async ({ NodeID }) => {
      checkNode(NodeID);
      return { Claims: parts().identityToken.claims() };
    })
    .handle(NodeIdentity_Renew, async ({ NodeID }) => {
      checkNode(NodeID);
      parts().identityToken.requestRenewal();
      parts().registration.announce();
      return {};
    });
}
