// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Route, routes } from '@serai/api';
import type { HttpDependencies } from '../dependencies.ts';
import { nomadDialect } from '../dialects/nomad.ts';
import type { AuditedRequest } from '../request/audited.ts';
import { RequestAudit } from './request-audit.ts';

/** Returns the namespace under which a request for the object `a1` is recorded. */
function recordedNamespace(route: Route, namespace: string, rights: readonly string[] = []): string {
  let recorded = '';
  const about = (subject: { readonly namespace: string }): void => {
    recorded = subject.namespace;
  };
  const request = {
    request: { headers: {}, socket: {} },
    route,
    path: route.path,
    search: new URLSearchParams(),
    params: { id: 'a1' },
    namespace,
  } as unknown as AuditedRequest;
  const dependencies: Pick<HttpDependencies, 'auditor' | 'findAllocation'> = {
    auditor: {
      begin: (call) => {
        about(call);
        return { id: '', ready: undefined, about, end: () => {} };
      },
    },
    findAllocation: () => ({ Namespace: 'prod', JobID: 'web' }),
  };
  const audit = new RequestAudit(request, dependencies, nomadDialect);
  audit.begin();
  for (const right of rights) audit.rights.add(right);
  audit.succeeded(200);
  return recorded;
}

test("a request for an allocation is audited in the allocation's namespace", () => {
  assert.equal(recordedNamespace(routes.allocations.stop, 'default'), 'prod');
  assert.equal(recordedNamespace(routes.jobs.list, 'default'), 'default');
});

test('a request is audited in the namespace that its permissions name, if there is only one', () => {
  const read = (namespace: string): string => `read-job on namespace "${namespace}"`;
  assert.equal(recordedNamespace(routes.deployments.get, 'default', [read('dev')]), 'dev');
  assert.equal(recordedNamespace(routes.deployments.get, 'default', [read('dev'), read('qa')]), 'default');
  assert.equal(recordedNamespace(routes.jobs.list, '*', [read('dev')]), '*');
});
