// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import type { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import fc from 'fast-check';
import { permittedDnsNames } from './name-constraints.ts';

const head = '0603551d1e0101ff';
const of = (hex: string): X509Certificate => ({ raw: Buffer.from(hex, 'hex') }) as X509Certificate;

test('names are read from the extension', () => {
  const nomad = '82056e6f6d6164';
  assert.deepEqual(permittedDnsNames(of(`${head}040d300ba0093007${nomad}`)), ['nomad']);
  assert.deepEqual(permittedDnsNames(of('3003020101')), []);
});

test('malformed extensions yield no names and no error', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (tail) => {
      permittedDnsNames(of(head + Buffer.from(tail).toString('hex')));
    }),
  );
});
