// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkMemory } from './container-checks.ts';
import { checkJobType, checkProjectData } from './data-checks.ts';
import { dataHosts } from './data-mounts.ts';
import { sameServiceOnSameData } from './migration-changes.ts';

/** Checks `compose up -project-name=shop` while a container of `project` writes to the volume of its database. */
function checkBeside(project: string): Promise<string[]> {
  const writer = { project, service: 'db', writableMounts: [{ source: 'shop_data', target: '/data' }] };
  const none = (): Promise<never[]> => Promise.resolve([]);
  const local = {
    containers: [],
    allVolumes: new Set(),
    ownVolumes: [],
    otherProjects: () => Promise.resolve([writer]),
    swarmStacks: none,
    jobContainers: none,
  };
  const mount = [{ type: 'volume', source: 'shop_data', target: '/data' }];
  return checkProjectData(
    { client: { value: none } } as never,
    {
      request: { hostname: '', isNamed: true, sharesData: false },
      isMigration: false,
      project: 'shop',
      job: undefined,
      hostVolumes: [],
      local,
    } as never,
    {
      stack: {
        usesLocalData: true,
        hostVolumes: [],
        requiredVolumes: [],

        brokenRoutes: [],
      } as never,
      job: { ID: 'shop', TaskGroups: [{ Tasks: [{ Name: 'db', Config: { mount } }] }] } as never,
    },
  );
}

test('-project-name allows sharing data with another project, but not with a one-off container of its own', async () => {
  await checkBeside('other');
  await assert.rejects(checkBeside('shop'), /"docker compose run" is running db on the same data/);
});

test('the advice to purge a job names the anonymous volumes that only the job remembers', () => {
  const change = (source: string) => (): void => {
    const Tasks = [{ Name: 'db', Config: { mount: [{ type: 'volume', source, target: '/data' }] } }];
    checkJobType(
      { ID: 'shop', Type: 'batch', TaskGroups: [{ Tasks }] } as never,
      { Type: 'service' } as never,
    );
  };
  assert.throws(change('shop_data'), /To change that, run "serai job stop -purge/);
  assert.throws(change('a'.repeat(64)), /first declare .* external .*\(a{64} at \/data of db\)\. Then run/);
});

test('a migration refuses a running container that uses more memory than its task may', async () => {
  const job = { TaskGroups: [{ Tasks: [{ Name: 'db', Resources: { MemoryMB: 512 } }] }] } as never;
  const check = (usedMb: number | undefined, isRunning = true): Promise<string[]> =>
    checkMemory(job, {
      containers: [{ service: 'db', isRunning } as never],
      memoryOf: () => Promise.resolve(usedMb && usedMb * 2 ** 20),
    });
  assert.deepEqual(await check(512), []);
  assert.match((await check(undefined)).join(), /db: Docker does not report its memory usage/);
  await check(602, false);
  await assert.rejects(check(602), /db uses 602 MB of memory, but its task would be killed above 512 MB/);
});

test('services of the same name may both mount a system path', () => {
  const Constraints = [{ LTarget: '${attr.unique.hostname}', Operand: '=', RTarget: 'one' }];
  for (const [source, isData] of [
    ['/etc/localtime', false],
    ['/var/run/docker.sock', false],
    ['/run/media/me/disk', true],
  ] as const) {
    const Tasks = [{ Name: 'app', Config: { volumes: [`${source}:/x`] } }];
    const other = { project: 'blog', service: 'app', writableMounts: [{ source, target: '/x' }] };
    assert.equal(sameServiceOnSameData([other], Tasks, (path) => path) !== undefined, isData, source);
    assert.equal(dataHosts([{ Constraints, Tasks }]).length > 0, isData, source);
  }
});
