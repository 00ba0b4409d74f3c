// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { reservationWarning } from './settings.ts';

test("reserving the ingress's own HTTP or HTTPS port causes a warning", () => {
  assert.match(String(reservationWarning('tcp:80')), /ingress\.http_port/);
  assert.match(String(reservationWarning('tcp:443')), /ingress\.https_port/);
  assert.equal(reservationWarning('tcp:5432'), undefined);
});
