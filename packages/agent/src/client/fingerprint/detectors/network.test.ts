// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clientDefaults } from '../../options.ts';
import { networkFingerprinter } from './network.ts';

test("without a default route, a container bridge is not used as the node's address", async () => {
  const chosen = async (...names: string[]) => {
    const addresses = () =>
      names.map((name, i) => ({
        interface: name,
        address: `10.0.${i}.1`,
        family: 'ipv4',
        internal: name === 'lo',
        mac: '',
      }));
    const host = { addresses, readText: async () => undefined };
    return (await networkFingerprinter.detect({ host, options: clientDefaults } as never)).networks?.[0]
      ?.Device;
  };
  assert.equal(await chosen('lo', 'nomad', 'docker0', 'veth1a2b3c4d'), 'lo');
  assert.equal(await chosen('lo', 'nomad', 'eth0'), 'eth0');
});
