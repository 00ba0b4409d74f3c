// SPDX-License-Identifier: MPL-2.0
// Pki.Renew, Pki.IssueCli, Pki.Bundle, Pki.Status, Pki.ListCertificates.

import {
  make,
  Pki_Bundle,
  Pki_IssueCli,
  Pki_ListCertificates,
  Pki_Renew,
  Pki_Status,
  PkiAuthority,
} from '@serai/api';
import { AppError } from '#base';
import { requestedKey } from '#pki';
import type { RpcContext } from '#rpc';
import { activeCa, type CaRow, clusterMetadata, listCas, liveCertSubjects } from '#state';
import { type Args, type Endpoint, endpoint, type Reply } from '../../core/endpoint.ts';
import { query, queryMetaAt } from '../../core/query.ts';
import { noAltNames } from '../alt-names.ts';
import type { PkiContext } from '../context.ts';
import { absentOnOldRoots, canCrossSign, maxWaitingShown, subjectsOnOldRoots } from '../rotation.ts';
import { trustBundle, trustIndex } from '../trust-bundle.ts';
import { requirePki } from './require-pki.ts';

/** Maximum lifetime of a CLI certificate, in milliseconds. */
const maxCliLifetimeMs = 30 * 86_400_000;
/** The labels that are valid in a certificate identity. */
const labelPattern = /^[A-Za-z0-9_.-]{1,128}$/;

/** Returns the RPC endpoints that renew, issue and list certificates and serve the trust bundle and CA status. */
export function certificateEndpoints(context: PkiContext): readonly Endpoint[] {
  return [
    endpoint(Pki_Renew, (args, rpc) => renew(context, args, rpc)),
    endpoint(Pki_IssueCli, (args, rpc) => issueCli(context, args, rpc)),
    endpoint(Pki_Bundle, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        const { options } = requirePki(context);
        const index = trustIndex(snapshot, watch);
        const nowMs = context.clock.nowMs();
        return { index, value: { Bundle: trustBundle(snapshot, { ...options, nowMs }) } };
      }),
    ),
    endpoint(Pki_Status, () => status(context)),
    endpoint(Pki_ListCertificates, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('pkiCertificates');
        const Certificates = [...snapshot.list('pkiCertificates')];
        return { index: snapshot.tableIndex('pkiCertificates'), value: { Certificates } };
      }),
    ),
  ];
}

/** Renews the caller's certificate. Its identity comes from the connection, never from the signing request. */
async function renew(
  context: PkiContext,
  args: Args<typeof Pki_Renew>,
  rpc: RpcContext,
): Promise<Reply<typeof Pki_Renew>> {
  const pki = requirePki(context);
  const certified = rpc.peer?.certified;
  if (!certified || certified.clusterId !== pki.clusterId || certified.region !== context.options.region) {
    throw new AppError(
      'denied',
      'renewal requires a certificate from this cluster\'s built-in CA; join with a token: "serai join-token create"',
    );
  }
  if (certified.role === 'cli') {
    throw new AppError('denied', 'CLI certificates are renewed over the HTTP API');
  }
  const { issued, index } = await pki.issuer.issue({
    role: certified.role,
    holder: certified.holder,
    publicKey: await requestedKey(args.RequestPEM),
    names: { dnsNames: args.DNSNames ?? [], ipAddresses: args.IPAddresses ?? [] },
    remoteAddress: rpc.remoteAddress,
  });
  context.metrics.incr('nomad.pki.renewed', 1, { role: certified.role });
  return { Issued: issued, Index: index };
}

async function issueCli(
  context: PkiContext,
  args: Args<typeof Pki_IssueCli>,
  rpc: RpcContext,
): Promise<Reply<typeof Pki_IssueCli>> {
  const pki = requirePki(context);
  const { Label: label } = args;
  if (!labelPattern.test(label)) {
    throw new AppError(
      'invalid',
      'the label of a CLI certificate must have 1 to 128 letters, digits, dots, dashes and underscores',
    );
  }
  const lifetimeMs = args.TTL === 0 ? pki.options.leafLifetimeMs : args.TTL / 1e6;
  if (lifetimeMs < 60_000 || lifetimeMs > maxCliLifetimeMs) {
    throw new AppError('invalid', 'the TTL of a CLI certificate must be between 1 minute and 30 days');
  }
  const { issued, index } = await pki.issuer.issue({
    role: 'cli',
    holder: label,
    publicKey: await requestedKey(args.RequestPEM),
    names: noAltNames,
    remoteAddress: rpc.remoteAddress,
    lifetimeMs,
  });
  context.log.info('cli certificate issued', { label, serial: issued.Serial });
  return { Issued: issued, Index: index };
}

async function status(context: PkiContext): Promise<Reply<typeof Pki_Status>> {
  const { pki, store, clock } = context;
  const state = store.snapshot();
  const nowMs = clock.nowMs();
  const holders: Record<string, number> = {};
  for (const { RootID } of liveCertSubjects(state, nowMs)) holders[RootID] = (holders[RootID] ?? 0) + 1;
  const root = activeCa(state, 'root');
  return {
    Enabled: pki !== undefined,
    ClusterID: clusterMetadata(state)?.ClusterID ?? '',
    Authorities: listCas(state).map(shown),
    LeafTTL: (pki?.options.leafLifetimeMs ?? 0) * 1e6,
    HoldersByRoot: holders,
    Waiting: subjectsOnOldRoots(state, nowMs).slice(0, maxWaitingShown),
    Absent: absentOnOldRoots(state, nowMs).slice(0, maxWaitingShown),
    ...(root && !(await canCrossSign(root)) && { CannotCrossSign: true }),
    ...queryMetaAt(state.tableIndex('pkiAuthorities', 'pkiHolders')),
  };
}

/** Removes the encrypted key and internal fields. */
function shown(row: CaRow): PkiAuthority {
  const { SealedKey: _, RootID: _root, Created: _created, ...caEntry } = row;
  return make(PkiAuthority, caEntry);
}
