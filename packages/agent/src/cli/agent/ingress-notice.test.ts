// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { missingIngressWarning } from './ingress-notice.ts';

test('the command that enables the ingress quotes its paths', () => {
  const warning = missingIngressWarning({ dataDir: '/my data', configFile: '/my data/serai.hcl' });
  assert.equal(
    warning.split('\n')[1]?.trim(),
    "echo 'ingress { enabled = true }' >> '/my data/serai.hcl' && serai down -data-dir='/my data' && serai up -data-dir='/my data'",
  );
});
