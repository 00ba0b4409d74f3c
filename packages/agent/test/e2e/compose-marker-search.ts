// SPDX-License-Identifier: MPL-2.0
// Searches all that a cluster shows or stores for the marker in the secrets of the project `guarded`.

import assert from 'node:assert/strict';
import { globSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { allRoutes } from '@serai/api';
import type { ComposeMachine } from './stage/compose-machine.ts';
import type { RunOptions } from './stage/program.ts';

/** Milliseconds of silence after which a stream counts as read. */
const streamIdleMs = 1_000;

/** Number of jobs, allocations and so on that each route is asked for. */
const idsPerKind = 4;

/** The topics of the event stream that a viewer may read. */
const topics = ['Job', 'Allocation', 'Evaluation', 'Deployment', 'Service']
  .map((each) => `topic=${each}`)
  .join('&');

/** Searches a debug bundle, a snapshot and the agent's files and logs. */
export async function searchFiles(machine: ComposeMachine, viewer: RunOptions): Promise<void> {
  const data = join(machine.directory, 'data');
  await machine.ok(`operator snapshot save ${data}/saved.snap`);
  await machine.serai(
    `operator debug -namespace=${viewer.env['NOMAD_NAMESPACE']} -duration=1s -interval=1s -pprof-duration=100ms -event-topic=all -output=${data}/bundle`,
  );

  // A task's secrets are in memory, and its output is its own. The agent has links to both.
  const files = readdirSync(data, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !/\/(secrets|alloc\/logs)$/.test(realpathSync(entry.parentPath)))
    .map(({ parentPath, name }) => join(parentPath, name));
  const having = (marker: string): string[] =>
    files.filter((path) => {
      const bytes = readFileSync(path);
      return (bytes.toString('hex', 0, 3) === '1f8b08' ? gunzipSync(bytes) : bytes).includes(marker);
    });
  for (const place of [/saved\.snap/, /bundle/]) assert.match(having('guarded').join(), place);

  // A build argument is part of its image.
  const images = having('HUSHbuild').filter((path) => path.includes('/server/images/'));
  assert.deepEqual(having('HUSH').sort(), images.sort());
}

/** Searches every declared route as a viewer. */
export async function searchRoutes(machine: ComposeMachine, { env }: RunOptions): Promise<void> {
  const options = {
    ca: globSync(join(machine.directory, 'data/**/*ca*.pem')).map((path) => readFileSync(path)),
    headers: { 'X-Nomad-Token': env['NOMAD_TOKEN'] },
  };
  const read = (path: string): Promise<string> =>
    new Promise((resolve, reject) => {
      const query = `namespace=${env['NOMAD_NAMESPACE']}&index=1&wait=1ms&version=0&diffs=true&${topics}`;
      get(`https://127.0.0.1:4649${path}?${query}`, options, (response) => {
        let body = '';
        response.on('data', (chunk) => {
          body += chunk;
        });
        response.setTimeout(streamIdleMs, () => response.destroy());
        response.on('close', () => resolve(response.statusCode === 200 ? body : ''));
      }).on('error', reject);
    });

  const ids = ['guarded-web-http', 'nomad/jobs/guarded'];
  for (const kind of ['jobs', 'allocations', 'evaluations', 'deployments', 'operations']) {
    const all = JSON.parse(await read(`/v1/${kind}`)) as { ID: string }[];
    ids.push(
      ...all
        .filter((each) => JSON.stringify(each).includes('guarded'))
        .slice(0, idsPerKind)
        .map(({ ID }) => ID),
    );
  }

  const withProject = new Set<string>();
  for (const route of allRoutes.filter(({ methods }) => methods.includes('GET')))
    for (const path of new Set(ids.map((id) => route.path.replace(/[:*]\w+/g, id)))) {
      const body = await read(path);
      assert.doesNotMatch(body, /HUSH/, path);
      if (body.includes('guarded')) withProject.add(route.path);
    }
  for (const path of ['/v1/event/stream', '/v1/services', '/v1/allocation/:id', '/v1/project/:id'])
    assert.ok(withProject.has(path), `${path} is not among ${[...withProject]}`);
}
