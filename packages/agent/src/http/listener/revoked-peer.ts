// SPDX-License-Identifier: MPL-2.0

import type { Socket } from 'node:net';
import { noEvidence, recordDecision } from '#audit';
import { peerNameOf } from '#base';
import { type PeerIdentity, parseContextHolder } from '#pki';
import type { HttpDependencies } from '../dependencies.ts';

/** Records a connection with a revoked certificate as a refused login. Its requests are never read, so they have no events. */
export function auditRevokedPeer(
  { auditor, evidence = noEvidence }: Pick<HttpDependencies, 'auditor' | 'evidence'>,
  { certified, names, serial }: PeerIdentity,
  socket: Socket,
): void {
  const holder = certified?.holder;
  const person = parseContextHolder(holder ?? '') ?? { name: holder, accessorId: '' };
  const caller = { ...person, certificate: names[0], holder, address: peerNameOf(socket) };
  const call = { operation: 'certificate.connect', capability: 'none', verb: 'CONNECT', endpoint: '' };
  recordDecision(
    { auditor, evidence },
    {
      call: {
        ...call,
        entry: 'http',
        weight: 'rescue',
        kind: 'login',
        namespace: '*',
        object: serial,
        caller,
      },
      outcome: { status: 401, failure: 'denied', deniedBy: 'its certificate is revoked' },
    },
  );
}
