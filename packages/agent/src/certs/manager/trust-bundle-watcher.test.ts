// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { make, Pki_Bundle, type RequestOf, TrustBundle } from '@serai/api';
import { AppError, nullLogger, seededRandom } from '#base';
import { type PeerIdentity, TlsStore } from '#pki';
import { FakeRpc, VirtualClock } from '#testing';
import { TrustBundleWatcher } from './trust-bundle-watcher.ts';

type Answer = { readonly Bundle: TrustBundle | null; readonly Index: number };

const peer: PeerIdentity = {
  names: [],
  roles: [],
  certified: { clusterId: 'c', region: 'global', role: 'client', holder: 'n1' },
  serial: 'AB',
  keyId: '',
  issuer: '',
  notBeforeMs: 0,
  notAfterMs: 1,
};

function stage(t: TestContext) {
  const clock = new VirtualClock();
  const store = new TlsStore(undefined, { clock, log: nullLogger });
  const waiting: {
    args: RequestOf<typeof Pki_Bundle>;
    resolve: (answer: Answer) => void;
    reject: (error: Error) => void;
  }[] = [];
  const arrived: (() => void)[] = [];
  const rpc = new FakeRpc();
  rpc.on(
    Pki_Bundle,
    (args, options) =>
      new Promise((resolve, reject) => {
        options?.signal?.addEventListener('abort', () => reject(new AppError('canceled', 'canceled')));
        waiting.push({ args, resolve: (answer) => resolve(make(Pki_Bundle.reply, answer)), reject });
        arrived.shift()?.();
      }),
  );
  const bundles: string[] = [];
  const follower = new TrustBundleWatcher(
    { region: 'global' },
    {
      rpc,
      nodeSecret: async () => 'secret of the node',
      store,
      clock,
      random: seededRandom(1),
      log: nullLogger,
      onBundle: async ({ ActiveRootID }) => {
        bundles.push(ActiveRootID);
      },
    },
  );
  t.after(() => follower.stop());
  const asked = async (): Promise<(typeof waiting)[number]> => {
    if (waiting.length === 0) await new Promise<void>((resolve) => arrived.push(resolve));
    const next = waiting.shift();
    assert.ok(next);
    return next;
  };
  return { clock, store, follower, bundles, asked };
}

const bundle = (over: Partial<TrustBundle>): TrustBundle => make(TrustBundle, { CAPEM: 'ca', ...over });

test('each change is applied, and the next blocking query waits for the following one', async (t) => {
  const { follower, bundles, asked } = stage(t);
  await follower.start();
  const first = await asked();
  assert.equal(first.args.MinQueryIndex, 0);
  assert.equal(first.args.AuthToken, 'secret of the node');
  first.resolve({ Bundle: bundle({ ActiveRootID: 'r1' }), Index: 7 });
  const second = await asked();
  assert.equal(second.args.MinQueryIndex, 7);
  second.resolve({ Bundle: bundle({ ActiveRootID: 'r2' }), Index: 9 });
  assert.equal((await asked()).args.MinQueryIndex, 9);
  assert.deepEqual(bundles, ['r1', 'r2']);
});

test('a revoked certificate holder is denied from then on, and its open connection is closed', async (t) => {
  const { store, follower, asked } = stage(t);
  let destroyed = 0;
  store.sessions.track({
    peer,
    generation: 1,
    encrypted: true,
    kind: 'rpc',
    remote: '',
    drain: () => {},
    destroy: () => destroyed++,
  });
  await follower.start();
  (await asked()).resolve({ Bundle: bundle({}), Index: 1 });
  const next = await asked();
  assert.equal(store.refusal(peer), undefined);
  next.resolve({ Bundle: bundle({ RevokedHolders: ['client/n1'] }), Index: 2 });
  await asked();
  assert.match(store.refusal(peer) ?? '', /client\/n1 were revoked/);
  assert.equal(destroyed, 1);
});

test('after a failure the watcher backs off and queries again from the start', async (t) => {
  const { clock, follower, asked } = stage(t);
  await follower.start();
  (await asked()).resolve({ Bundle: bundle({}), Index: 5 });
  (await asked()).reject(new AppError('unavailable', 'No cluster leader'));
  await clock.waitForTimers(1);
  await clock.advance(1_000);
  assert.equal((await asked()).args.MinQueryIndex, 0);
});

test('servers that lack the method are polled rarely', async (t) => {
  const { clock, follower, asked } = stage(t);
  await follower.start();
  (await asked()).reject(new AppError('unsupported', "rpc: can't find service Pki.Bundle"));
  await clock.waitForTimers(1);
  let again = false;
  const next = asked().then(() => {
    again = true;
  });
  await clock.advance(100_000);
  assert.equal(again, false);
  await clock.advance(200_000);
  await next;
});

test('without a CA, a non-blocking response does not cause a tight polling loop', async (t) => {
  const { clock, follower, bundles, asked } = stage(t);
  await follower.start();
  (await asked()).resolve({ Bundle: null, Index: 0 });
  await clock.waitForTimers(1);
  await clock.advance(1_000);
  await asked();
  assert.deepEqual(bundles, []);
});
