// SPDX-License-Identifier: MPL-2.0
// `npm run scenario upgrade`: upgrades two of three servers with apps under load, goes back to the last release, and then
// upgrades all of them.

import { test } from 'node:test';
import { lastRelease } from '../../released/old-program.ts';
import { skipWithoutWorkloads, UpgradeTrial } from './workloads/trial.ts';

const apps = ['shop', 'blog', 'site', 'relay'];

test(`apps of ${lastRelease} keep serving on three servers`, { skip: skipWithoutWorkloads() }, (t) =>
  UpgradeTrial.run(t, { servers: 3 }, async (trial) => {
    await trial.backUp('setup');
    await trial.install('current', ['m1', 'm2']);
    await trial.lead('m1');
    await trial.waitAMinute();
    await trial.change(lastRelease, apps);
    await trial.install(lastRelease, ['m1', 'm2']);
    await trial.resubmit(lastRelease);
    await trial.scale(lastRelease);
    await trial.backUp('run');

    await trial.install('current');
    await trial.finishMigrations();
    await trial.waitAMinute();
    await trial.resubmit('current');
    await trial.change('current', apps);
    await trial.scale('current');
    await trial.backUp('run');
  }),
);
