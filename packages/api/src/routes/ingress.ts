// SPDX-License-Identifier: MPL-2.0

import {
  IngressAuthority,
  IngressSettings,
  IngressSettingsChange,
  IngressStatus,
  IngressSuppliedCertificate,
} from '../objects/ingress.ts';
import {
  Ingress_Configure,
  Ingress_DeleteCertificate,
  Ingress_GetAuthority,
  Ingress_GetSettings,
  Ingress_PutCertificate,
  Ingress_Renew,
  Ingress_Status,
} from '../rpc/ingress.ts';
import { routeGroup } from './declare.ts';
import { forward, found } from './forward.ts';
import { body, json, policyBodyBytes, remove } from './route.ts';

/** HTTP route declarations for the built-in ingress. */
export const ingressRoutes = routeGroup('ingress', {
  status: forward({
    by: Ingress_Status,
    path: '/v1/ingress/status',
    response: json(IngressStatus),
    security: { rate: 'expensive' },
    result: (reply) => found(reply.Status, 'ingress status not found'),
  }),
  ca: forward({
    by: Ingress_GetAuthority,
    path: '/v1/ingress/ca',
    response: json(IngressAuthority),
    result: ({ CertificatePEM }) =>
      found(
        CertificatePEM === '' ? null : { CertificatePEM },
        'the ingress has no CA yet: it is created when the first node enables the ingress',
      ),
  }),
  settings: forward({
    by: Ingress_GetSettings,
    path: '/v1/ingress/settings',
    response: json(IngressSettings),
    result: (reply) => found(reply.Settings, 'ingress settings not found'),
  }),
  configure: forward({
    by: Ingress_Configure,
    path: '/v1/ingress/settings',
    request: body(IngressSettingsChange),
    security: { bodyLimitBytes: policyBodyBytes },
    args: ({ body }) => ({ Change: body }),
  }),
  putCertificate: forward({
    by: Ingress_PutCertificate,
    path: '/v1/ingress/certificate/:name',
    request: body(IngressSuppliedCertificate),
    security: { bodyLimitBytes: policyBodyBytes },
    args: ({ params, body }) => ({ ...body, Name: params.name }),
  }),
  deleteCertificate: forward({
    by: Ingress_DeleteCertificate,
    methods: remove,
    path: '/v1/ingress/certificate/:name',
    args: ({ params }) => ({ Name: params.name }),
  }),
  renew: forward({
    by: Ingress_Renew,
    path: '/v1/ingress/renew/:name',
    args: ({ params }) => ({ Name: params.name }),
  }),
});
