// SPDX-License-Identifier: MPL-2.0
// Compares the declared routes with the list of Nomad's endpoints.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { allRoutes } from '@serai/api';

/** Endpoints that are not declared yet, with the reason. An obsolete entry fails the test. */
const notYet: readonly (readonly [pattern: RegExp, because: string])[] = [
  [/^\/v1\/agent\/pprof\/./, 'one route for all of them: /pprof/:profile'],
  [/^\/v1\/(operator\/license|sentinel|recommendations?)\b/, 'enterprise'],
];

interface Endpoint {
  readonly path: string;
  readonly methods: readonly string[];
}

const listed: readonly Endpoint[] = readFileSync(
  new URL('../../golden/http/nomad-endpoints.txt', import.meta.url),
  'utf8',
)
  .split('\n')
  .filter((line) => line.startsWith('/'))
  .map((line) => {
    const [path = '', methods = ''] = line.split(' ');
    return { path, methods: methods.split(',') };
  });

const shape = (path: string): string => path.replace(/:\w+/g, ':x');
const declared = new Map<string, Set<string>>();
for (const { path, methods } of allRoutes) {
  const known = declared.get(shape(path)) ?? new Set();
  for (const method of methods) known.add(method);
  declared.set(shape(path), known);
}

test('every Nomad endpoint is declared, or listed as missing with a reason', () => {
  assert.ok(listed.length > 150);
  const used = new Set<RegExp>();
  const missing: string[] = [];
  for (const { path, methods } of listed) {
    const have = declared.get(shape(path));
    if (methods.every((method) => have?.has(method))) continue;
    const line = `${path} ${methods.join(',')}`;
    const rule = notYet.find(([pattern]) => pattern.test(line));
    if (rule) used.add(rule[0]);
    else missing.push(line);
  }
  assert.deepEqual(missing, []);
  assert.deepEqual(
    notYet.filter(([pattern]) => !used.has(pattern)).map(([pattern]) => String(pattern)),
    [],
    'these are declared by now',
  );
});

/** Routes that only Serai has. */
const ours = new Set([
  'GET /v1/acl/policy/self',
  'GET /v1/acl/explain',
  'PUT /v1/acl/check',
  'POST /v1/acl/check',
  'PUT /v1/acl/may',
  'POST /v1/acl/may',
  'GET /v1/acl/who',
  'GET /v1/nodes/map',
  'GET /v1/projects',
  'GET /v1/projects/defaults',
  'GET /v1/project/:x',
  'PUT /v1/projects',
  'POST /v1/projects',
  'PUT /v1/project/:x/rollback',
  'POST /v1/project/:x/rollback',
  'PUT /v1/project/:x/remove-containers',
  'POST /v1/project/:x/remove-containers',
  'PUT /v1/project/:x/scale',
  'POST /v1/project/:x/scale',
  'PUT /v1/project/:x/env',
  'POST /v1/project/:x/env',
  'PUT /v1/project/:x/control',
  'POST /v1/project/:x/control',
  'PUT /v1/project/:x/images',
  'POST /v1/project/:x/images',
  'PUT /v1/project/:x/run',
  'POST /v1/project/:x/run',
  'PUT /v1/project/:x/down',
  'POST /v1/project/:x/down',
  'PUT /v1/jobs/compose',
  'POST /v1/jobs/compose',
  'GET /v1/usage/allocation/:x',
  'GET /v1/usage/job/:x',
  'GET /v1/usage/node/:x',
  'GET /v1/usage/allocations',
  'GET /v1/usage/jobs',
  'GET /v1/usage/nodes',
  'GET /v1/operator/impact',
  'GET /v1/operator/changes',
  'GET /v1/operator/features',
  'GET /v1/operator/calls',
  'GET /v1/operator/calls/verify',
  'GET /v1/volume/host/:x/seed',
  'GET /v1/acl/refusal/:x',
  // Added in Nomad 1.7.
  'GET /.well-known/jwks.json',
  'GET /.well-known/openid-configuration',
  'GET /v1/agent/monitor/export',
  // Added in Nomad 1.11.
  'GET /v1/client/identity',
  'PUT /v1/client/identity/renew',
  'POST /v1/client/identity/renew',
  'PUT /v1/acl/identity/client-introduction-token',
  'POST /v1/acl/identity/client-introduction-token',
  'GET /v1/agent/tls',
  'GET /v1/agent/tls/status',
  'GET /v1/operator/etcd',
  'PUT /v1/operator/etcd/upgrade',
  'POST /v1/operator/etcd/upgrade',
  'GET /v1/operator/posture',
  'GET /v1/operator/credentials',
  'PUT /v1/operator/import',
  'POST /v1/operator/import',
  'GET /v1/operator/attention',
  'GET /v1/operator/rebalance',
  'PUT /v1/operator/rebalance',
  'POST /v1/operator/rebalance',
  'PUT /v1/acl/session',
  'POST /v1/acl/session',
  'DELETE /v1/acl/session',
  'DELETE /v1/acl/session/:x',
  'GET /v1/acl/sessions',
  'PUT /v1/acl/token/:x/rotate',
  'POST /v1/acl/token/:x/rotate',
  'PUT /v1/acl/token/:x/finish-rotation',
  'POST /v1/acl/token/:x/finish-rotation',
  'GET /v1/job/:x/log-search',
  'GET /v1/job/:x/logs',
  'GET /v1/job/:x/placement',
  'PUT /v1/job/:x/restart',
  'POST /v1/job/:x/restart',
  'PUT /v1/job/:x/run-task',
  'POST /v1/job/:x/run-task',
  'GET /v1/jobs/overview',
  'GET /v1/operator/catalog/services',
  'GET /v1/operator/catalog/service/:x',
  'GET /v1/operator/catalog/keys',
  'GET /v1/operator/catalog/key/:x',
  'PUT /v1/operator/catalog/key/:x',
  'DELETE /v1/operator/catalog/key/:x',
  'PUT /v1/sentinel/test',
  'POST /v1/sentinel/test',
  'GET /v1/jobs/launches',
  'GET /v1/machines',
  'GET /v1/machines/server-addresses',
  'GET /v1/machines/contacts',
  'PUT /v1/machines/contacts',
  'POST /v1/machines/contacts',
  'GET /v1/machines/removal',
  'PUT /v1/machines/reboot',
  'POST /v1/machines/reboot',
  'PUT /v1/nodes/remove',
  'POST /v1/nodes/remove',
  'GET /v1/jobs/drivers',
  // Added in Nomad 1.10.
  'PUT /v1/volume/host/create',
  'PUT /v1/volume/host/register',
  'GET /v1/volume/host/:x',
  'DELETE /v1/volume/host/:x',
  'GET /v1/volumes/claims',
  'DELETE /v1/volumes/claim/:x',
  'DELETE /v1/ingress/certificate/:x',
  'GET /v1/ingress/ca',
  'GET /v1/ingress/settings',
  'GET /v1/ingress/status',
  'POST /v1/ingress/certificate/:x',
  'POST /v1/ingress/renew/:x',
  'POST /v1/ingress/settings',
  'PUT /v1/ingress/certificate/:x',
  'PUT /v1/ingress/renew/:x',
  'PUT /v1/ingress/settings',
  'GET /v1/network/status',
  'GET /v1/network/denials/:x',
  'GET /v1/network/explain/:x',
  'GET /v1/network/ports',
  'POST /v1/network/api-limit',
  'POST /v1/network/ports/job/:x',
  'PUT /v1/network/api-limit',
  'PUT /v1/network/ports/job/:x',
  'PUT /v1/network/settings',
  'POST /v1/network/settings',
  'GET /v1/client/allocation/:x/port-forward',
  'GET /v1/client/allocation/:x/container',
  'GET /v1/notify/targets',
  'GET /v1/notify/target/:x',
  'PUT /v1/notify/target/:x',
  'POST /v1/notify/target/:x',
  'DELETE /v1/notify/target/:x',
  'PUT /v1/notify/test/:x',
  'POST /v1/notify/test/:x',
  'PUT /v1/apply',
  'POST /v1/apply',
  'GET /v1/git/sources',
  'GET /v1/git/source/:x',
  'PUT /v1/git/source/:x',
  'POST /v1/git/source/:x',
  'DELETE /v1/git/source/:x',
  'PUT /v1/git/sync/:x',
  'POST /v1/git/sync/:x',
  'PUT /v1/git/webhook/:x',
  'POST /v1/git/webhook/:x',
  'POST /v1/git/hook/:x',
  'GET /v1/operations',
  'GET /v1/operation/:x',
  'PUT /v1/operation/:x/cancel',
  'POST /v1/operation/:x/cancel',
  'PUT /v1/operation/:x/resolve',
  'POST /v1/operation/:x/resolve',
  'GET /v1/backups',
  'GET /v1/backup/operation/:x',
  'PUT /v1/backup/setup',
  'POST /v1/backup/setup',
  'PUT /v1/backup/run',
  'POST /v1/backup/run',
  'PUT /v1/backup/verify',
  'POST /v1/backup/verify',
  'PUT /v1/backup/rehearse',
  'POST /v1/backup/rehearse',
  'PUT /v1/backup/restore',
  'POST /v1/backup/restore',
  'PUT /v1/backup/move',
  'POST /v1/backup/move',
  'PUT /v1/backup/seed',
  'POST /v1/backup/seed',
  'PUT /v1/backup/clone',
  'POST /v1/backup/clone',
  'PUT /v1/backup/dismiss',
  'POST /v1/backup/dismiss',
  'PUT /v1/backup/download/:x',
  'POST /v1/backup/download/:x',
  'PUT /v1/backup/drain',
  'POST /v1/backup/drain',
  'PUT /v1/backup/resume',
  'POST /v1/backup/resume',
  'GET /v1/images',
  'GET /v1/images/running',
  'GET /v1/images/platforms',
  'PUT /v1/images/check',
  'POST /v1/images/check',
  'PUT /v1/images/blob/:x',
  'POST /v1/images/blob/:x',
  'PUT /v1/image/:x',
  'POST /v1/image/:x',
  'DELETE /v1/image/:x',
  'GET /v1/mesh/graph',
  'GET /v1/mesh/explain',
  'GET /v1/mesh/intentions',
  'PUT /v1/mesh/intention',
  'POST /v1/mesh/intention',
  'DELETE /v1/mesh/intention',
  'GET /v1/mesh/ca',
  'PUT /v1/mesh/ca',
  'POST /v1/mesh/ca',
  'GET /v1/pki/status',
  'GET /v1/pki/certificates',
  'GET /v1/pki/bundle',
  'PUT /v1/pki/rotate',
  'PUT /v1/pki/revoke',
  'PUT /v1/pki/revoke-stolen',
  'PUT /v1/pki/gossip-key',
  'PUT /v1/pki/sealing-key',
  'DELETE /v1/acl/tokens',
  'PUT /v1/operator/impact/change',
  'POST /v1/operator/impact/change',
  'PUT /v1/pki/cli',
  'GET /v1/pki/join-tokens',
  'PUT /v1/pki/join-tokens',
  'DELETE /v1/pki/join-token/:x',
]);

test('every declared endpoint is a Nomad endpoint or a listed extension', () => {
  const known = new Set(listed.flatMap(({ path, methods }) => methods.map((m) => `${m} ${shape(path)}`)));
  const extra = allRoutes.flatMap(({ path, methods }) =>
    methods.map((m) => `${m} ${shape(path)}`).filter((line) => !known.has(line)),
  );
  assert.deepEqual(new Set(extra), ours);
});
