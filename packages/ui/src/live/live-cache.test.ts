// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ApiClient, routes } from '@serai/api';
import { LiveCache } from './live-cache.ts';

test("a page's initial data is requested once, and the event stream starts after its index", async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const page = {
    hidden: false,
    look: () => {},
    addEventListener: (type: string, look: () => void) => {
      if (type === 'visibilitychange') page.look = look;
    },
  };
  const browser = globalThis as { document?: unknown };
  browser.document = page;
  t.after(() => {
    page.hidden = true;
    page.look();
    delete browser.document;
  });
  const requested: string[] = [];
  const answer = Promise.withResolvers<void>();
  const api = {
    request: async ({ name }: { name: string }) => {
      requested.push(name);
      await answer.promise;
      return { value: [], meta: { Index: 7, NextToken: '' } };
    },
    // The token may not read nodes, so asking for their events would be denied.
    value: async () => ({ Answers: [{ Allowed: false }] }),
    open: async (_: unknown, { query }: { query: { index: string; topic: string[] } }) => {
      requested.push(query.topic.includes('Node') ? 'a denial' : `events from ${query.index}`);
      return {
        textChunks: () => ({ [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => {}) }) }),
      };
    },
  };
  const live = new LiveCache({ client: () => api as unknown as ApiClient, sessionKey: () => 'somebody' });
  const pass = async (): Promise<void> => {
    for (let step = 0; step < 30; step++) {
      t.mock.timers.tick(50);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  live.follow('jobs', { route: routes.jobs.list, input: {}, everyMs: undefined, about: undefined }, () => {});
  live.start();
  await pass();
  assert.deepEqual(requested, ['jobs.list']);
  answer.resolve();
  await pass();
  await pass();
  assert.deepEqual(requested, ['jobs.list', 'events from 8']);
});
