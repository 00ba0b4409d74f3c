// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routes } from '@serai/api';
import { FakeTerminal } from '#testing';
import { warnOfOmittedLines } from './log-search.ts';

test("a period's lines that only a search finds are pointed out, of the chosen services only", async () => {
  const retained = [
    { Alloc: 'current-1', Task: 'web' },
    { Alloc: 'collected', Task: 'cache' },
  ];
  const client = {
    value: async (route: unknown, { query }: { readonly query: { task: string; except: string[] } }) =>
      route === routes.jobs.allocations
        ? [{ ID: 'current-1' }]
        : {
            Lines: retained.filter(
              ({ Alloc, Task }) => Task === query.task && !query.except.includes(Alloc.slice(0, 8)),
            ),
          },
  };
  const warning = async (services: string[], since: string): Promise<string> => {
    const ui = new FakeTerminal();
    const job = { ID: 'shop', Namespace: 'prod' };
    await warnOfOmittedLines(ui, { client } as never, { job, runs: [], services, since, until: '' });
    return ui.err;
  };
  assert.match(await warning(['web', 'cache'], '24h'), /"serai job logs -namespace=prod -since=24h shop"/);
  assert.match(await warning(['cache'], ''), /-since=72h shop"/);
  assert.equal(await warning(['web'], '24h'), '');
});
