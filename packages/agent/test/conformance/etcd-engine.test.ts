// SPDX-License-Identifier: MPL-2.0
// Runs the shared contract tests against the etcd engine. All tests share one etcd, and each engine has its own key
// prefix.

import { after, before, type TestContext, test } from 'node:test';
import { nullLogger, systemClock, systemRandom } from '#base';
import { type Engine, EtcdEngine } from '#engine';
import { TestEtcd, withoutEtcd } from '../fixtures/engine/test-etcd.ts';
import { engineSuite } from './engine-suite.ts';

let etcd: TestEtcd;
let created = 0;
const prefixes = new WeakMap<Engine, string>();

async function openAt(prefix: string, t: TestContext): Promise<Engine> {
  const engine = new EtcdEngine(
    { endpoints: [etcd.endpoint], prefix },
    { clock: systemClock, random: systemRandom, log: nullLogger },
  );
  t.after(() => engine.close());
  prefixes.set(engine, prefix);
  await engine.open();
  return engine;
}

if (withoutEtcd) {
  test('etcd', { skip: withoutEtcd }, () => {});
} else {
  before(async () => {
    etcd = await TestEtcd.start();
  });
  after(() => etcd.remove());
  engineSuite('etcd', {
    create: (t) => openAt(`test/${created++}/`, t),
    reopen: async (engine, t) => {
      await engine.close();
      return openAt(prefixes.get(engine) ?? '', t);
    },
  });
}
