// SPDX-License-Identifier: MPL-2.0
// Upgrades three servers and a client from the last release while their apps are under load. No step may restart a task
// or fail a request. `npm run scenario upgrade` adds a database, releases and backups.

import { test } from 'node:test';
import { lastRelease } from '../../released/old-program.ts';
import { skipWithoutWorkloads, UpgradeTrial } from './workloads/trial.ts';

const layout = { servers: 3, clients: 1, onlyBusybox: true };

test(
  `an upgrade from ${lastRelease} disturbs no app, and can go back until all servers have it`,
  {
    skip: skipWithoutWorkloads(),
  },
  (t) =>
    UpgradeTrial.run(t, layout, async (trial) => {
      await trial.install('current', ['m1', 'm2']);
      // A leader of this release migrates the state.
      await trial.lead('m2');

      await trial.install(lastRelease, ['m1']);
      await trial.lead('m1');
      await trial.resubmit(lastRelease);
      await trial.probe(lastRelease);

      const servers = ['m1', 'm2', 'm3'];
      const tokens = await trial.operatorTokens(servers);
      await trial.install('current', ['m1', 'm3']);
      await trial.finishMigrations();
      await trial.checkMachineTokens(servers, tokens);
      await trial.probe('current');
      await trial.install('current', ['m4']);
      await trial.resubmit('current');
    }),
);
