// SPDX-License-Identifier: MPL-2.0
// The HTTP routes of the cluster's audit log.

import { AuditPage, AuditVerification } from '../objects/audit.ts';
import { Audit_Search, Audit_Verify } from '../rpc/audit.ts';
import { routeGroup } from './declare.ts';
import { forward } from './forward.ts';
import { text, texts, time } from './query.ts';
import { json } from './route.ts';

/** HTTP route declarations for searching and verifying the audit log. */
export const auditRoutes = routeGroup('audit', {
  /** Serai extension: searches the audit log of all servers. */
  search: forward({
    by: Audit_Search,
    path: '/v1/operator/calls',
    query: {
      since: time,
      until: time,
      kind: texts,
      operation: text,
      outcome: text,
      accessor: text,
      user: text,
      object: text,
      /** Not `namespace`, which tools add to every request. */
      in_namespace: text,
      text,
    },
    response: json(AuditPage),
    paginated: true,
    security: { rate: 'expensive' },
    args: ({ query }) => ({
      Since: query.since ?? 0,
      Until: query.until ?? 0,
      Kinds: query.kind ?? [],
      Operation: query.operation ?? '',
      Outcome: query.outcome ?? '',
      Accessor: query.accessor ?? '',
      User: query.user ?? '',
      Object: query.object ?? '',
      InNamespace: query.in_namespace ?? '',
      Text: query.text ?? '',
    }),
    result: ({ Page }) => Page,
  }),
  /** Serai extension: verifies every server's copy of the audit log. */
  verify: forward({
    by: Audit_Verify,
    path: '/v1/operator/calls/verify',
    response: json(AuditVerification),
    security: { rate: 'expensive' },
    result: ({ Verification }) => Verification,
  }),
});
