// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, NetworkEndpoint } from '@serai/api';
import { planGuestNames, planNames } from './policy.ts';

test("a name that ends with a network is also known without it there, and takes no other's place", () => {
  const Name = [
    ['main', 'db', '10.0.0.1'],
    ['main', 'db.main', '10.0.0.2'],
    ['main', 'db.link', '10.0.0.3'],
    ['link', 'db.link', '10.0.0.4'],
  ].map(([Network, name, Address]) => ({ Namespace: 'a', Network, Name: name, Address, Declared: true }));
  const view = { all: (kind: string) => (kind === 'Name' ? Name : []) };
  const app = make(NetworkEndpoint, { AllocID: 'app', Namespace: 'a', Networks: ['link', 'main'] });
  const { zones } = planNames(view as never, [app]);
  assert.deepEqual(
    [zones.get('a/link')?.get('db'), zones.get('a/main')?.get('db')],
    ['10.0.0.4', '10.0.0.1'],
  );
});

test('a guest resolves the ready instances that an intention admits it to', () => {
  const instance = (Address: string, Ready: string[]) =>
    make(NetworkEndpoint, {
      Namespace: 'blue',
      Address,
      Ready,
      Names: ['db'],
      Services: ['db'],
      Callers: [{ 'red/*': true }],
    });
  const all = [
    instance('a', ['db']),
    instance('b', ['db']),
    instance('dead', ['db']),
    instance('starting', []),
  ];
  const guests = ['red', 'green', 'blue'].map((namespace) => ({
    allocId: namespace,
    namespace,
    services: [],
  }));
  assert.deepEqual(
    planGuestNames({ all: () => all } as never, guests, new Set(['dead'])),
    new Map([['red', new Map([['db.service.blue.ns', 'a b']])]]),
  );
});
