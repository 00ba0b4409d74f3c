// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { broadEgressGrants, make, Namespace, type NamespaceEgress } from '@serai/api';
import { NetworkState } from '#testing';
import { unnamedLosses } from './change.ts';

test('an egress block that cuts off running jobs needs consent', () => {
  const state = new NetworkState();
  state.write((tx) => tx.put('namespaces', make(Namespace, { Name: 'default' })));
  const losses = (Egress: NamespaceEgress): string => {
    const Spec = JSON.stringify(make(Namespace, { Name: 'default', Egress }));
    return unnamedLosses(state.snapshot, { Kind: 'namespace', Name: 'default', Cascade: false, Spec }).join(
      '\n',
    );
  };
  const strict = { Internet: false, Allow: null, ConfinedOnly: false };
  assert.equal(losses(strict), '', 'nothing runs');
  state.join('n1');
  state.run('n1', 'default', 'traefik');
  assert.match(
    losses(strict),
    /start to obey its outbound rules: traefik\n.*lose the internet, private, nodes: traefik/,
  );
  assert.equal(losses({ Allow: broadEgressGrants, ConfinedOnly: true }), '');
});
