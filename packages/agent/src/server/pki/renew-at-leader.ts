// SPDX-License-Identifier: MPL-2.0
// How a follower renews its own certificate.

import { type IssuedCertificate, make, Pki_Renew, type Static } from '@serai/api';
import { AppError } from '#base';
import { noLeaderError } from '../cluster/read-index.ts';
import type { ServerCalls } from '../cluster/server-calls.ts';
import type { PkiContext } from './context.ts';
import type { ServerRenewalRequest } from './options.ts';

/** Asks the last known leader to issue this server's certificate. */
export async function renewAtLeader(
  { options: { region }, servers, calls, stopping }: PkiContext & { readonly calls: ServerCalls },
  request: ServerRenewalRequest,
): Promise<Static<typeof IssuedCertificate>> {
  const leader = servers.contact.last;
  if (!leader) throw noLeaderError();
  const args = make(Pki_Renew.request, { Region: region, ...request });
  const to = calls.to({ region, address: leader.address });
  const { Issued: issued } = await to.call(Pki_Renew, args, { signal: stopping });
  if (!issued) throw new AppError('unavailable', 'the leader returned no certificate');
  return issued;
}
