// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, NetworkEndpoint } from '@serai/api';
import { PortSwitch } from './port-switch.ts';
import { NetworkView } from './view.ts';

const networkOf = (id: string, hostAddress: string) => ({
  allocId: id,
  cluster: { address: id, namespace: 'a', isInternal: false, hasIpv6: false },
  ports: [{ hostAddress, hostPort: 80, port: 80 }],
});

test('a port stays with the old allocation while that serves and should run, and UDP senders follow it once', async () => {
  const moved: string[] = [];
  const ports = new PortSwitch({ resetSenders: async (address) => void moved.push(address) });
  const holder = async (old: string, next: string): Promise<string | undefined> => {
    const view = new NetworkView();
    for (const [id, state, rank] of [
      ['old', old, 5],
      ['new', next, 9],
    ] as const) {
      const Rank = state === 'stopping' ? 0 : rank;
      const Ready = state === 'ready' ? ['web'] : [];
      view.put([
        { Topic: 'a', Key: `a${id}`, Endpoint: make(NetworkEndpoint, { AllocID: id, Rank, Ready }) },
      ]);
    }
    const [first] = ports.order([networkOf('new', ''), networkOf('old', '127.0.0.1')], view);
    await ports.moveSenders();
    return first?.allocId;
  };
  assert.equal(await holder('ready', 'unready'), 'old');
  assert.equal(await holder('ready', 'ready'), 'old');
  assert.equal(await holder('unready', 'unready'), 'old');
  assert.equal(await holder('unready', 'stopping'), 'old');
  assert.equal(await holder('unready', 'ready'), 'new');
  assert.equal(await holder('stopping', 'ready'), 'new');
  assert.deepEqual(moved, ['new', 'old']);
});
