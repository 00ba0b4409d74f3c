// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readsContext } from './build-command.ts';

test('a build needs only the contexts of the stages up to its target', () => {
  const file =
    'FROM --platform=a base AS app\n# COPY --from=docs a b\nFROM app AS site\nCOPY --from=docs a b';
  assert.deepEqual(
    ['app', 'site', undefined].map((target) => readsContext(file, ['docs'], target)),
    [false, true, true],
  );
  assert.ok(readsContext(file, ['base'], 'app'));
});
