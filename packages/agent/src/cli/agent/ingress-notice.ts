// SPDX-License-Identifier: MPL-2.0
// Keeps an operator from adding a machine without the ingress to a cluster whose nodes serve sites.

import { routes } from '@serai/api';
import { shellQuote } from '#base';
import type { DataDirLayout } from '#bootstrap';
import type { Api } from '../connection/api.ts';

/** Returns whether a node of the cluster is known to run the ingress. The answer only adds advice, so errors count as no. */
export async function clusterHasIngress({ client }: Pick<Api, 'client'>): Promise<boolean> {
  const status = await client.value(routes.ingress.status, {}).catch(() => undefined);
  return Boolean(status?.Serving || status?.Nodes?.length);
}

/** Returns the warning for a machine that has joined such a cluster without the ingress. */
export function missingIngressWarning({
  configFile,
  dataDir,
}: Pick<DataDirLayout, 'configFile' | 'dataDir'>): string {
  const flag = `-data-dir=${shellQuote(dataDir)}`;
  return `==> WARNING: other nodes run the ingress, but this one does not. Before you point a site's DNS records at it, run:
    echo 'ingress { enabled = true }' >> ${shellQuote(configFile)} && serai down ${flag} && serai up ${flag}`;
}
