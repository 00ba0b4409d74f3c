// SPDX-License-Identifier: MPL-2.0
// Takes one machine with apps under load from the previous release to this one and back. `npm run scenario upgrade`
// does that with three servers.

import { test } from 'node:test';
import { skipUnlessNightly } from '#testing';
import { skipWithoutWorkloads, UpgradeTrial } from './workloads/trial.ts';

const options = { skip: skipUnlessNightly() || skipWithoutWorkloads(), timeout: 900_000 };

test('apps of 0.4.0 keep serving through an upgrade and a downgrade', options, (t) =>
  UpgradeTrial.run(t, { from: '0.4.0', servers: 1 }, async (trial) => {
    await trial.install('current');
    await trial.resubmit('0.4.0');
    await trial.resubmit('current');
    await trial.change('current', ['blog']);
    await trial.confineNetwork();
    await trial.install('0.4.0');
    await trial.resubmit('0.4.0');
    await trial.change('0.4.0', ['blog']);
  }),
);
