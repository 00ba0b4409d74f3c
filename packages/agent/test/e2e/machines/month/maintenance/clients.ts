// SPDX-License-Identifier: MPL-2.0
// A year's maintenance and failures of clients. The commands are from docs/guides/clients.md.

import assert from 'node:assert/strict';
import { root } from '../../../stage/program.ts';
import type { Region } from './region.ts';
import { idOf, type Step } from './step.ts';

async function reboot(region: Region): Promise<void> {
  await region.run('no-second-try', { count: 3, attempts: 0 });
  await region.ask();
  const place = await region.place('c1');
  await place.switchOff();
  region.note('c1 has no power for a moment');
  await place.switchOn();
  await region.type('c1', 'serai up');
  await region.ask();
  const status = await region.type('s1', 'serai job status no-second-try');
  assert.match(status, /running/);
  await region.type('s1', 'serai job stop -purge -detach no-second-try');
  region.jobs.delete('no-second-try');
}

async function copy(region: Region): Promise<void> {
  const before = region.pids();
  const id = await idOf(region, 'c3');
  await region.type('c3', 'tar -C /var/lib --numeric-owner -cpf $SHARE/client.tar serai');
  await region.type('c4', 'tar -C /var/lib --numeric-owner -xpf $SHARE/client.tar');
  await region.try('c4', 'serai up');
  const log = 'grep "held by another agent" /var/lib/serai/log/serai.log | tail -n 1';
  await region.until('the copy is refused', async () => (await region.look('c4', log)) !== '');
  region.says(await region.type('c4', log), /held by another agent.*/);
  assert.match(await region.type('s1', `serai node status ${id}`), /identity of this node was refused/);
  await region.untouched(before);
  await region.type('c4', 'serai reset -yes');
  await region.join('c4');
  region.clients = [...region.clients, 'c4'];
}

async function move(region: Region): Promise<void> {
  await region.type('c2', 'serai reset -yes');
  await region.until('its tasks end', async () => (await region.place('c2')).tasks().length === 0);
  await region.join('c2');
}

async function uninstall(region: Region): Promise<void> {
  const name = region.clients.at(-1) ?? '';
  const id = await idOf(region, name);
  await region.type('s1', `serai node drain -enable -yes ${id}`);
  await region.type(name, 'serai reset -yes');
  region.clients = region.clients.slice(0, -1);
  const processes = (await region.look(name, 'ps -eo args')).split('\n');
  assert.deepEqual(
    processes.filter((line) => line.includes(root)),
    [],
    'processes are left',
  );
  await region.until(
    'it is forgotten',
    async () => !(await region.look('s1', 'serai node status')).includes(id),
  );
  region.note(`nothing is left of ${name}: no process, no row`);
}

export const clientSteps: readonly Step[] = [
  { name: 'reboot', what: 'A machine is rebooted, and a task has no second try', isShort: true, run: reboot },
  { name: 'move', what: 'A client is forgotten and joins again', isShort: true, run: move },
  { name: 'copy', what: "A client's disk is copied to a second machine", run: copy },
  { name: 'uninstall', what: 'A client goes for good', isShort: true, run: uninstall },
];
