// SPDX-License-Identifier: MPL-2.0
// Tests an external etcd over mTLS, including the loss of a member.

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, type TestContext, test } from 'node:test';
import { nullLogger, nullMetrics, systemClock, systemRandom } from '#base';
import { type Engine, openEngine } from '#engine';
import { TestCa } from '#testing';
import { freePorts, TestEtcd, withoutEtcd } from '../../fixtures/engine/test-etcd.ts';

describe('external etcd', { skip: withoutEtcd }, () => {
  let directory: string;
  let etcd: TestEtcd;
  let ca: TestCa;
  let endpoint: string;

  before(async () => {
    directory = await mkdtemp(`${tmpdir()}/serai-external-`);
    ca = await TestCa.create();
    const { certificatePem, keyPem } = await ca.issue({ names: ['etcd.example', 'localhost'] });
    const files = { ca: ca.issuer.certificatePem, cert: certificatePem, key: keyPem };
    for (const [name, text] of Object.entries(files)) await writeFile(join(directory, name), text);
    const [port] = await freePorts(1);
    endpoint = `https://127.0.0.1:${port}`;
    etcd = await TestEtcd.start(
      `--listen-client-urls={http},${endpoint}`,
      `--advertise-client-urls=${endpoint}`,
      `--cert-file=${directory}/cert`,
      `--key-file=${directory}/key`,
      `--trusted-ca-file=${directory}/ca`,
      '--client-cert-auth',
    );
  });
  after(async () => {
    await etcd.remove();
    await rm(directory, { recursive: true, force: true, maxRetries: 10 });
  });

  async function engine(
    t: TestContext,
    options: {
      readonly endpoints?: string[];
      readonly serverName?: string;
      readonly without?: boolean;
      /** Read for each connection, like an agent's certificate files. */
      readonly own?: () => { readonly certificatePem: string; readonly keyPem: string };
    },
  ): Promise<Engine> {
    const first = await ca.issue({ role: 'server' });
    const own = (): { readonly cert?: string; readonly key?: string } => {
      const { certificatePem: cert, keyPem: key } = options.own?.() ?? first;
      return options.without ? {} : { cert, key };
    };
    const opened = await openEngine(
      {
        kind: 'external',
        endpoints: options.endpoints ?? [endpoint],
        prefix: 'test/',
        limits: { operations: 128, bytes: 1024 ** 2 },
        tls: () => ({ ca: ca.issuer.certificatePem, ...own() }),
        serverName: options.serverName ?? 'etcd.example',
      },
      { region: 'global', serverId: 'a', directory },
      {
        clock: systemClock,
        random: systemRandom,
        log: nullLogger,
        metrics: nullMetrics,
        certificate: () => undefined,
      },
    );
    t.after(() => opened.engine.close());
    return opened.engine;
  }

  test('accepts commits over TLS and skips unreachable members', async (t) => {
    const [gone] = await freePorts(1);
    const opened = await engine(t, { endpoints: [`https://127.0.0.1:${gone}`, endpoint] });
    assert.equal((await opened.open()).index, 0);
    const outcome = await opened.commit({
      expect: 0,
      index: 1,
      changes: [{ key: 'a', value: Buffer.from('1') }],
    });
    assert.equal(outcome, 'committed');
  });

  test('connecting fails with the wrong server name or without a client certificate', async (t) => {
    const wrong = await engine(t, { serverName: 'other.example' });
    await assert.rejects(wrong.open(), /not match|other\.example/);
    const nobody = await engine(t, { without: true });
    await assert.rejects(nobody.open(), { code: 'denied', message: /certificate/ });
  });

  test('an expired certificate is rejected, and its replacement is used without a restart', async (t) => {
    const hourMs = 3_600_000;
    const old = { notBeforeMs: -2 * hourMs, notAfterMs: -hourMs };
    let files = await ca.issue({ role: 'server' });
    const opened = await engine(t, { own: () => files });
    const { index } = await opened.open();
    const commit = (at: number): Promise<string> =>
      opened.commit({ expect: at, index: at + 1, changes: [{ key: 'b', value: Buffer.from(String(at)) }] });
    assert.equal(await commit(index), 'committed');

    files = await ca.issue({ role: 'server', ...old });
    await etcd.kill();
    await etcd.run();
    await assert.rejects(commit(index + 1), /certificate/);
    files = await ca.issue({ role: 'server' });
    assert.equal(await commit(index + 1), 'committed');
  });
});
