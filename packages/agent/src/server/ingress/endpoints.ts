// SPDX-License-Identifier: MPL-2.0
// Ingress.*: the RPCs of operators and users.

import {
  Ingress_Configure,
  Ingress_DeleteCertificate,
  Ingress_GetAuthority,
  Ingress_GetSettings,
  Ingress_PutCertificate,
  Ingress_Renew,
  Ingress_Status,
} from '@serai/api';
import { AppError } from '#base';
import { redactedIngressSettings } from '#ingress';
import { ingressSettingsRow, putIngressCertificate, updateIngressCertificate } from '#state';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { queryMetaAt } from '../core/query.ts';
import { ingressSecretNames, sealedCertificate, secureHosts, suppliedCertificateId } from './certificates.ts';
import type { IngressContext } from './context.ts';
import { ingressNodeEndpoints } from './node-endpoints.ts';
import { ingressRoutes } from './routes.ts';
import { configureIngress } from './settings.ts';
import { ingressStatus } from './status.ts';

/** Maximum number of certificates that operators can supply to the ingress. More are rejected. */
const maxSuppliedCertificates = 500;

/** Returns all RPC endpoints of the built-in ingress. */
export function ingressEndpoints(context: IngressContext): readonly Endpoint[] {
  const { store } = context;
  return [
    endpoint(Ingress_Status, (_, { guard }) => ({
      ...queryMetaAt(store.index),
      Status: ingressStatus(context, guard),
    })),
    endpoint(Ingress_GetAuthority, () => ({
      ...queryMetaAt(store.index),
      CertificatePEM: store.snapshot().get('ingressSecrets', ingressSecretNames.authority)?.Public ?? '',
    })),
    endpoint(Ingress_GetSettings, () => ({
      ...queryMetaAt(store.index),
      Settings: redactedIngressSettings(ingressSettingsRow(store.snapshot()).Settings),
    })),
    endpoint(Ingress_Configure, async ({ Change }, { signal }) => ({
      Index: await configureIngress(context, Change, signal),
    })),
    ...certificateEndpoints(context),
    ...ingressNodeEndpoints(context),
  ];
}

function certificateEndpoints(context: IngressContext): readonly Endpoint[] {
  const { writes, keyring, clock } = context;
  return [
    endpoint(Ingress_PutCertificate, async ({ Name, CertificatePEM, KeyPEM }) => {
      if (!/^[\w.-]{1,128}$/.test(Name))
        throw new AppError(
          'invalid',
          `invalid name ${JSON.stringify(Name)}: use up to 128 letters, digits, dots and dashes`,
        );
      await keyring.settled();
      const of = { ID: suppliedCertificateId(Name), Source: 'supplied', Directory: '' } as const;
      const row = sealedCertificate(context, of, { CertificatePEM, KeyPEM });
      const { index } = await writes.write('store ingress certificate', (tx) => {
        const others = [...tx.list('ingressCertificates', { prefix: suppliedCertificateId('') })].filter(
          ({ ID }) => ID !== row.ID,
        );
        if (others.length >= maxSuppliedCertificates)
          throw new AppError(
            'limit',
            `there are ${maxSuppliedCertificates} supplied certificates already: delete some`,
          );
        putIngressCertificate(tx, row);
      });
      return { Index: index };
    }),
    endpoint(Ingress_DeleteCertificate, async ({ Name }) => {
      const { index } = await writes.write('delete ingress certificates', (tx) => {
        if (!tx.get('ingressCertificates', suppliedCertificateId(Name)))
          throw new AppError('not-found', `no certificate was supplied as ${JSON.stringify(Name)}`);
        tx.delete('ingressCertificates', suppliedCertificateId(Name));
      });
      return { Index: index };
    }),
    endpoint(Ingress_Renew, async ({ Name }) => {
      const nowMs = clock.nowMs();
      const { index } = await writes.write('schedule ingress renewal', (tx) => {
        const host = secureHosts(tx, ingressRoutes(tx), nowMs).get(Name);
        if (!host)
          throw new AppError('not-found', `the ingress serves no certificate for ${JSON.stringify(Name)}`);
        if (host.supplied && (host.directory === '' || !tx.get('ingressCertificates', Name)))
          throw new AppError(
            'invalid',
            `${Name} has a supplied certificate: replace it with "serai ingress certificate put"`,
          );
        const change = {
          RenewAtMs: 0,
          RetryAtMs: 0,
          Failures: 0,
          Problem: '',
          IsRequested: host.directory !== '',
        };
        updateIngressCertificate(tx, host.coveredBy || Name, change);
      });
      return { Index: index };
    }),
  ];
}
