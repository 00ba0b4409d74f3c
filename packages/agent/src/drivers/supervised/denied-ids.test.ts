// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseDriverConfig } from '#model';
import { checkDeniedIds, deniedIdFields } from './denied-ids.ts';

test('denied IDs match single values, ranges and supplementary groups', () => {
  const denied = parseDriverConfig('plugin', deniedIdFields, {
    denied_host_uids: '0, 10-15',
    denied_host_gids: '27',
  });
  for (const uid of [0, 10, 15])
    assert.throws(() => checkDeniedIds(denied, { uid, gid: 1, groups: [] }), /denied_host_uids/);
  assert.throws(() => checkDeniedIds(denied, { uid: 16, gid: 1, groups: [27] }), /gid 27/);
  checkDeniedIds(denied, { uid: 16, gid: 0, groups: [28] });
  for (const denied_host_uids of ['root', '5-1', '1,,2'])
    assert.throws(() => parseDriverConfig('plugin', deniedIdFields, { denied_host_uids }), /IDs and ranges/);
});
