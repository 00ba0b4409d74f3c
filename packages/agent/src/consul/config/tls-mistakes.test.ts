// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { translateConsul } from './translate.ts';

test('a mistake that would leave TLS verification off is an error', () => {
  for (const [tls, error] of [
    [{ defaults: { verify_incomming: true } }, /Did you mean "verify_incoming"/],
    [{ default: { verify_incoming: true } }, /invalid config key tls\.default:/],
    [{ https: { verify_incoming: 'yes' } }, /must be true or false/],
    [{ https: { verify_incoming: true, ca_path: '/ca' } }, /^$/],
  ] as const)
    assert.match(translateConsul({ server: true, tls }).errors.join(), error);
});
