// SPDX-License-Identifier: MPL-2.0
// Takes one machine with apps under load from the last release to this one. `npm run scenario upgrade`
// does that with three servers.

import { test } from 'node:test';
import { skipUnlessNightly } from '../../../src/testing/repetitions.ts';
import { skipWithoutWorkloads, UpgradeTrial } from './workloads/trial.ts';

const options = { skip: skipUnlessNightly() || skipWithoutWorkloads(), timeout: 900_000 };

test('apps keep serving through the upgrade of their only machine', options, (t) =>
  UpgradeTrial.run(t, { servers: 1 }, async (trial) => {
    await trial.install('current');
    await trial.resubmit('current');
    await trial.change('current', ['blog']);
  }),
);
