// SPDX-License-Identifier: MPL-2.0
// Each route declares the RPC method that serves it, which determines the required permissions. Its handler must call
// that method. A route declared with `forward` has no handler and can call no other.

import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import * as api from '@serai/api';
import { root } from './sources.ts';

test("the RPC method that a route declares is referenced by the route's handler file", () => {
  const sources = globSync('packages/agent/src/http/routes/**/*.ts', { cwd: root }).map((path) =>
    readFileSync(join(root, path), 'utf8'),
  );
  const constants = new Map<unknown, string>(Object.entries(api).map(([name, value]) => [value, name]));
  const wrong: string[] = [];
  for (const [group, routes] of Object.entries(api.routes)) {
    const own = sources.find((text) => text.includes(`HandlersOf<typeof routes.${group}>`)) ?? '';
    for (const route of Object.values<api.Route>(routes)) {
      if (api.isForwarding(route)) continue;
      const { name, by } = route;
      // All routes that open an exec session share one implementation.
      const source = by === api.Allocations_Exec ? sources.join('\n') : own;
      if (by && !source.includes(constants.get(by) ?? name)) wrong.push(`${name}: ${by.name}`);
    }
  }
  assert.deepEqual(wrong, []);
});
