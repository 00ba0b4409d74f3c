// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import * as api from '@serai/api';
import { systemRandom } from '#base';
import { createIngressAuthority, issueLocalCertificate } from '#ingress';
import { activeCa, isHolderRevoked, listCas, trustedRoots } from '#state';
import type { OperationCase } from './case.ts';
import { type LockoutScene, lockoutScene } from './lockout-scene.ts';

const serverId = '22222222-2222-4222-8222-222222222222';

function lockoutCase(
  kind: string,
  lock: string,
  setUp: (scene: LockoutScene) => Promise<{ request: () => Promise<unknown>; check: () => void }>,
): OperationCase {
  return {
    name: kind,
    kind,
    prepare: async (t, dependencies) => {
      const scene = await lockoutScene(t, dependencies);
      const { request, check } = await setUp(scene);
      return {
        cluster: scene.cluster,
        token: scene.AuthToken,
        start: async () => {
          // The caller is gone before the response.
          request().catch(() => undefined);
          return (await scene.operation(lock, () => true)).ID;
        },
        check: async (expected) => {
          assert.deepEqual([expected, await scene.isOldKeyPublished()], ['after', false]);
          check();
        },
      };
    },
  };
}

export const lockoutCases: readonly OperationCase[] = [
  lockoutCase('machine-lockout', `server/${serverId}`, async ({ cluster, call, enroll }) => {
    await enroll('server', serverId, 'two');
    await call(api.Mesh_UpdateCA, { Rotate: true });
    const sources = { clock: cluster.clock, random: systemRandom };
    const pems = await issueLocalCertificate(
      'shop.test',
      await createIngressAuthority('other', sources),
      sources,
    );
    await call(api.Ingress_PutCertificate, { Name: 'own', ...pems });
    const oldRoot = activeCa(cluster.state, 'root')?.ID;
    return {
      request: () => call(api.Pki_RevokeStolen, { Machine: 'two', Advance: true }),
      check: () => {
        assert.ok(isHolderRevoked(cluster.state, 'server', serverId));
        assert.deepEqual(
          trustedRoots(cluster.state).map(({ ID }) => ID === oldRoot),
          [false],
        );
        assert.equal(listCas(cluster.state).filter(({ Kind }) => Kind === 'root').length, 2);
      },
    };
  }),
  lockoutCase('person-cascade', 'user/bob', async ({ cluster, call, bob }) => ({
    request: () => call(api.ACL_DeleteTokens, { User: 'bob', Cascade: true }),
    check: () => assert.equal(cluster.state.get('aclTokens', bob.AccessorID), undefined),
  })),
  lockoutCase('namespace-cascade', 'namespace/acme', async ({ cluster, call }) => ({
    request: () => call(api.Namespace_DeleteNamespaces, { Namespaces: ['acme'], Cascade: true }),
    check: () =>
      assert.deepEqual([cluster.state.namespace('acme'), cluster.state.count('allocs')], [undefined, 0]),
  })),
];
