// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shellOn } from '../../e2e/machines/stage/cluster-network.ts';
import { skipWithoutMachines } from '../../e2e/machines/stage/machine.ts';
import { holds } from '../../e2e/machines/stage/mesh.ts';
import { bootWithSockets } from './stage.ts';

test("the ingress's connection fails when its data is not acknowledged, but not when the backend only stops reading", {
  skip: skipWithoutMachines(),
}, async (t) => {
  const { machine, run } = await bootWithSockets(t);
  const module = import.meta.resolve('../../../src/ingress/proxy/backend.ts');
  const setUp = `import('${module}').then(async ({ Backend }) => {
    const timer = { cancel() {} };
    const clock = { after: () => timer, every: (_, call) => (tick = call, timer) };
    const connect = async (Port) => {
      await once(net.createServer({ pauseOnConnect: true }).listen(Port), 'listening');
      return new Backend({ Address: '127.0.0.1', Port }, { clock }).connect();
    };
    [dead, slow] = [await connect(81), await connect(82)];
  })`;
  assert.equal(await run(setUp), 'undefined');
  const drop =
    'add table ip t; add chain ip t c { type filter hook input priority 0; }; add rule ip t c tcp dport 81 drop';
  assert.equal(await shellOn(machine, `nft '${drop}'`), '');
  await run("slow.write(Buffer.alloc(3e7)); dead.write('x')");
  await holds('it fails', async () =>
    assert.equal(await run('tick(), dead.errored?.message'), 'its machine stopped responding'),
  );
  assert.equal(await run('slow.destroyed'), 'false');
});
