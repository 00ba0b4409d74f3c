// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, PkiCertificate } from '@serai/api';
import { namesOf, newestPerSubject } from './subjects.ts';

const issued = (Role: string, Holder: string, CreateIndex: number): PkiCertificate =>
  make(PkiCertificate, {
    Role,
    Holder,
    CreateIndex,
    NotAfter: new Date(Date.UTC(2026, 0, 1, CreateIndex)).toISOString(),
  });

test('only the newest certificate of each subject is kept', () => {
  const all = [
    issued('client', 'a', 5),
    issued('client', 'a', 2),
    issued('client', 'b', 3),
    issued('cli', 'a', 4),
  ];
  assert.deepEqual(
    newestPerSubject(all).map(({ Role, Holder, CreateIndex }) => `${Role} ${Holder} ${CreateIndex}`),
    ['client b 3', 'cli a 4', 'client a 5'],
  );
});

test('nodes and servers are shown by name', () => {
  const names = namesOf({ ID: ['n1'], Name: ['web-1'] }, [{ Name: 'one.global', Tags: { id: 's1' } }]);
  assert.deepEqual(
    [...names],
    [
      ['n1', 'web-1'],
      ['s1', 'one.global'],
    ],
  );
  assert.equal(namesOf(undefined, []).size, 0);
});
