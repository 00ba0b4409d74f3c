// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import fc from 'fast-check';
import { mockAlloc, mockEval } from '#testing';
import type { RowChange } from './tx.ts';
import { WatchHub, WatchSet } from './watch.ts';

const evalChange = (id: string): RowChange => ({
  table: 'evals',
  key: id,
  before: undefined,
  after: mockEval({ ID: id, JobID: 'web' }),
});
const allocChange = (from: string | undefined, to: string | undefined): RowChange => ({
  table: 'allocs',
  key: 'a',
  before: from === undefined ? undefined : mockAlloc({ ID: 'a', NodeID: from }),
  after: to === undefined ? undefined : mockAlloc({ ID: 'a', NodeID: to }),
});

/** Returns how often the commits wake the watch. */
function wakes(watch: WatchSet, ...commits: RowChange[][]): number {
  const hub = new WatchHub();
  let count = 0;
  hub.add(watch, () => {
    count += 1;
  });
  for (const changes of commits) hub.notify(changes);
  return count;
}

describe('watches', () => {
  test('on a table wake for any of its rows, and never for another table', () => {
    assert.equal(wakes(new WatchSet().table('evals'), [evalChange('x')]), 1);
    assert.equal(wakes(new WatchSet().table('nodes', 'jobs'), [evalChange('x')]), 0);
  });

  test('on a row wake only for that row, not for IDs with the same prefix', () => {
    assert.equal(wakes(new WatchSet().row('evals', 'x'), [evalChange('x')]), 1);
    assert.equal(wakes(new WatchSet().row('evals', 'x'), [evalChange('xx')], [evalChange('')]), 0);
  });

  test('on an index value wake when a row is added, changed or removed', () => {
    const watch = (): WatchSet => new WatchSet().index('allocs', 'node', 'n1');
    assert.equal(wakes(watch(), [allocChange(undefined, 'n1')]), 1);
    assert.equal(wakes(watch(), [allocChange('n1', 'n1')]), 1);
    assert.equal(wakes(watch(), [allocChange('n1', 'n2')]), 1);
    assert.equal(wakes(watch(), [allocChange('n1', undefined)]), 1);
    assert.equal(wakes(watch(), [allocChange('n2', 'n3')]), 0);
  });

  test('with no keys wake on any change', () => {
    assert.equal(wakes(new WatchSet(), [evalChange('x')]), 1);
  });

  test('wake once, also when several of their keys change', () => {
    const watch = new WatchSet().table('evals', 'allocs').row('evals', 'x').index('allocs', 'node', 'n1');
    assert.equal(wakes(watch, [evalChange('x'), allocChange('n1', 'n2')], [evalChange('x')]), 1);
  });

  test('a restore wakes all watches', () => {
    const hub = new WatchHub();
    let count = 0;
    for (const watch of [new WatchSet(), new WatchSet().table('nodes'), new WatchSet().row('jobs', 'x')]) {
      hub.add(watch, () => {
        count += 1;
      });
    }
    hub.notifyAll();
    assert.deepEqual([count, hub.size], [3, 0]);
  });

  test('a canceled watch is not woken, and canceling twice or late has no effect', () => {
    const hub = new WatchHub();
    let count = 0;
    const wake = (): void => {
      count += 1;
    };
    const cancel = hub.add(new WatchSet().table('evals'), wake);
    const other = hub.add(new WatchSet().table('evals'), wake);
    cancel();
    cancel();
    assert.equal(hub.size, 1);
    hub.notify([evalChange('x')]);
    other();
    assert.deepEqual([count, hub.size], [1, 0]);
  });

  test('a waiter that waits again while it is woken is woken by the next change', () => {
    const hub = new WatchHub();
    let count = 0;
    const again = (): void => {
      count += 1;
      hub.add(new WatchSet().table('evals'), again);
    };
    hub.add(new WatchSet().table('evals'), again);
    for (let i = 0; i < 3; i++) hub.notify([evalChange('x')]);
    assert.deepEqual([count, hub.size], [3, 1]);
  });

  test('for any watches and changes, exactly those whose key changed wake, and none are leaked', () => {
    const id = fc.constantFrom('a', 'b', 'c');
    fc.assert(
      fc.property(fc.array(fc.uniqueArray(id, { minLength: 1 })), fc.array(id), (watched, written) => {
        const hub = new WatchHub();
        const woken = watched.map(() => 0);
        const cancels = watched.map((ids, i) => {
          const watch = new WatchSet();
          for (const each of ids) watch.row('evals', each);
          return hub.add(watch, () => {
            woken[i] = (woken[i] ?? 0) + 1;
          });
        });
        for (const each of written) hub.notify([evalChange(each)]);
        assert.deepEqual(
          woken,
          watched.map((ids) => (ids.some((each) => written.includes(each)) ? 1 : 0)),
        );
        for (const cancel of cancels) cancel();
        assert.equal(hub.size, 0);
      }),
    );
  });
});

test('thousands of waiters on the same key are woken in batches, each once', async () => {
  const hub = new WatchHub();
  const woken: number[] = [];
  const count = 1000;
  for (let i = 0; i < count; i++) hub.add(new WatchSet().table('evals'), () => woken.push(i));
  hub.notify([evalChange('x')]);
  assert.equal(hub.size, 0);
  assert.ok(woken.length > 0 && woken.length < count, 'others get a turn before the rest is woken');
  hub.notify([evalChange('y')]);
  while (woken.length < count) await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(
    woken,
    Array.from({ length: count }, (_, i) => i),
  );
});

test("watches on a client's assigned allocations wake for server changes, but not for client updates", () => {
  const watch = (): WatchSet => new WatchSet().assigned('n1');
  const row = mockAlloc({ ID: 'a', NodeID: 'n1', AllocModifyIndex: 5 });
  const change = (before: RowChange['before'], after: RowChange['after']): RowChange => ({
    table: 'allocs',
    key: 'a',
    before,
    after,
  });
  assert.equal(wakes(watch(), [change(row, { ...row, ClientStatus: 'running' })]), 0);
  assert.equal(wakes(watch(), [change(row, { ...row, AllocModifyIndex: 6 })]), 1);
  assert.equal(wakes(watch(), [change(row, undefined)]), 1);
  assert.equal(wakes(watch(), [change(undefined, row)]), 1);
  assert.equal(wakes(watch(), [change(undefined, { ...row, NodeID: 'n2' })]), 0);
});
