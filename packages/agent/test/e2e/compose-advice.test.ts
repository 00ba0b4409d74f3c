// SPDX-License-Identifier: MPL-2.0
// Follows the advice of the Compose commands on running projects. `ADVICE=name,name` selects projects of the table.

import { spawn } from 'node:child_process';
import { test } from 'node:test';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { isInDockerBox } from '../integration/docker/docker-box.ts';
import { AdvisedProject } from './compose-advice/project.ts';
import { registryAddress } from './compose-advice/services.ts';
import { adviceByProject } from './compose-advice/table.ts';
import { ComposeMachine } from './stage/compose-machine.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';

const skip = skipUnlessNightly();
const selected = process.env['ADVICE']?.split(',') ?? Object.keys(adviceByProject);

if (skip || isInDockerBox(import.meta.filename))
  test('the advice of the Compose commands works', { skip, concurrency: 4 }, async (t) => {
    const machine = await ComposeMachine.start({ isDefault: true });
    t.after(() => machine.stop());
    const config = `version: 0.1\nstorage: { inmemory: {} }\nhttp: { addr: "${registryAddress}" }`;
    using _registry = spawn('docker-registry', ['serve', machine.file('registry.yml', config)], {
      stdio: 'ignore',
    });
    await eventually('the registry', waitTimeoutMs, () => fetch(`http://${registryAddress}/v2/`));
    const deployer = await machine.deployer('team');

    const checks = selected.map((name) =>
      t.test(name, { concurrency: 1 }, async (own) => {
        const project = new AdvisedProject(machine, name, deployer);
        for (const advice of adviceByProject[name] ?? [])
          await own.test(advice.says, () => project.check(advice));
      }),
    );
    await Promise.all(checks);
  });
