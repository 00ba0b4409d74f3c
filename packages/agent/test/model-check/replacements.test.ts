// SPDX-License-Identifier: MPL-2.0
// Whatever happens to a service in whatever order: enough instances serve, stop-first instances never overlap, a failed
// version doesn't spread, a returning node keeps what serves, and nothing deadlocks. A failure prints its shortest trace.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessNightly } from '#testing';
import { explore } from './explore.ts';
import type { Setting } from './world.ts';

const settings = {
  'one instance': { count: 1 },
  'one instance without a spare node': { count: 1, full: true },
  'one instance with a canary': { count: 1, canary: 1 },
  'one instance with surge': { count: 1, updateSurge: 1 },
  'two instances': { count: 2 },
  'two instances on one node': { count: 2, packed: true },
  'two instances with a canary': { count: 2, canary: 1 },
  'two instances with auto_revert': { count: 2, autoRevert: true },
  'three instances': { count: 3 },
  'surge in updates': { count: 2, updateSurge: 1 },
  'surge in drains': { count: 2, migrateSurge: 1 },
  'surge in both': { count: 2, updateSurge: 1, migrateSurge: 1 },
  'a Compose service': { count: 2, updateSurge: 1, autoRevert: true, compose: true },
} satisfies Record<string, Setting>;

type Name = keyof typeof settings;

function check(name: Name, history: string): void {
  test(`${name}: ${history}`, (t) => {
    const { states, violations } = explore(settings[name], history.split(', '));
    t.diagnostic(`${states} states`);
    assert.ok(violations.length === 0, violations.join('\n\n'));
  });
}

check('one instance', 'any, any');
check('one instance without a spare node', 'bad-update, fail, drain lose, enable return');
check('one instance without a spare node', 'drain, enable');
check('one instance with a canary', 'any, any');
check('one instance with surge', 'bad-update, drain, fail');
check('two instances on one node', 'bad-update, fail drain, fail drain');
check('two instances', 'any, any');
check('two instances', 'bad-update, fail, drain crash lose, deadline return');
check('two instances with a canary', 'update, promote, any');
check('two instances with a canary', 'update, promote, fail, lose drain');
check('two instances with auto_revert', 'bad-update, fail, drain');
check('two instances with auto_revert', 'update, fail, crash, crash');
check('three instances', 'update, drain');
check('surge in drains', 'drain, any');
check('surge in drains', 'update, restart, drain');
check('surge in drains', 'bad-update, fail, drain');
check('two instances', 'bad-update, fail, lose relapse, drain');
check('one instance with a canary', 'update, fail, drain, lose');
check('a Compose service', 'any, any');
check('a Compose service', 'drain, lose, lose');

test('every setting holds for any three events, and for some of four', {
  skip: skipUnlessNightly(),
  timeout: 7_200_000,
}, () => {
  for (const [name, setting] of Object.entries(settings))
    for (const history of ['any, any, any', 'update bad-update, promote fail, any, any']) {
      const { violations } = explore(setting, history.split(', '));
      assert.ok(violations.length === 0, `${name}: ${violations.join('\n\n')}`);
    }
});
