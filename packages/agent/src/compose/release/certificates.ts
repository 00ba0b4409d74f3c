// SPDX-License-Identifier: MPL-2.0
// Drops the note about local certificates from a release on a cluster that orders them from an ACME CA.

import { routes, unlessStatus } from '@serai/api';
import type { Finding } from '../convert/findings.ts';
import { localCertificatesNote } from '../convert/traefik.ts';
import type { ComposeSession } from './session.ts';

/** Returns the findings that apply to this cluster's ingress, or all of them if the token may not read its settings. */
export async function findingsForIngress(
  { client }: ComposeSession,
  findings: readonly Finding[],
): Promise<readonly Finding[]> {
  const others = findings.filter(({ text }) => text !== localCertificatesNote);
  if (others.length === findings.length) return findings;
  const settings = await unlessStatus([403, 404], client.value(routes.ingress.settings, {}));
  return settings?.ACMEDirectory ? others : findings;
}
