// SPDX-License-Identifier: MPL-2.0
// Tells the operator of a machine that joined without -ingress that it does not serve the cluster's sites.

import { routes } from '@serai/api';
import { shellQuote } from '#base';
import type { DataDirLayout } from '#bootstrap';
import type { Api } from '../connection/api.ts';

/** Returns whether any node of the cluster runs the ingress, or undefined if the request fails. */
export async function fetchClusterHasIngress({ client }: Api): Promise<boolean | undefined> {
  const status = await client.value(routes.ingress.status, {}).catch(() => undefined);
  return status && (status.Serving > 0 || Boolean(status.Nodes?.length));
}

/**
 * Returns the notice for a node that does not run the ingress, or '' if no other node does either. `clusterHasIngress`
 * is undefined if that is unknown, as on a client, which has no token to ask with.
 */
export function missingIngressNotice(
  { configFile, dataDir }: Pick<DataDirLayout, 'configFile' | 'dataDir'>,
  clusterHasIngress: boolean | undefined,
): string {
  if (clusterHasIngress === false) return '';
  const what = clusterHasIngress
    ? 'WARNING: other nodes run the ingress, but this one does not'
    : 'This node does not run the ingress';
  const flag = `-data-dir=${shellQuote(dataDir)}`;
  return `==> ${what}. Before you point a site's DNS records at it, run:
    echo 'ingress { enabled = true }' >> ${shellQuote(configFile)} && serai down ${flag} && serai up ${flag}`;
}
