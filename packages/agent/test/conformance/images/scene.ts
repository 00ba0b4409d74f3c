// SPDX-License-Identifier: MPL-2.0
// A server with ACLs on virtual time, one node, and the tenants `shop` and `lab`, who push through the HTTP API.

import { randomBytes } from 'node:crypto';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import type { TestContext } from 'node:test';
import { ApiClient, type Job, routes, type Task } from '@serai/api';
import { type DiskSpace, must, nullLogger } from '#base';
import { BlobFiles, type PushResult, pushArchive } from '#images';
import {
  aclCluster,
  type MockImage,
  mockJob,
  mockNode,
  mockTask,
  mockTaskGroup,
  seraiAttributes,
} from '#testing';
import { NodeTransport } from '../../../src/cli/connection/node-transport.ts';
import { NodeImages } from '../../../src/client/images/node-images.ts';

/** Returns a layer that can't be compressed. */
export const noise = (bytes: number): Buffer => Buffer.concat([Buffer.from('layer'), randomBytes(bytes)]);

/** Returns a job `web` with one allocation of a Docker task. */
export function webJob(image: string, task: Partial<Task> = {}, Namespace = 'shop'): Job {
  const Tasks = [mockTask({ Driver: 'docker', Config: { image }, ...task })];
  return mockJob({ ID: 'web', Namespace, TaskGroups: [mockTaskGroup({ Count: 1, Networks: null, Tasks })] });
}

/** Returns the attributes of a node that runs Docker on this architecture. */
export const dockerNode = (architecture: string): Record<string, string> => ({
  ...mockNode().Attributes,
  'driver.docker': '1',
  ...seraiAttributes,
  'serai.image_platform': `linux/${architecture}`,
});

/** Returns a client for the HTTP API on a loopback port. */
export function apiClient(t: TestContext, port: number): ApiClient {
  const transport = new NodeTransport({ address: `http://127.0.0.1:${port}` });
  t.after(() => transport.close());
  return new ApiClient({}, { transport: transport.send });
}

/** Lists the files in a directory, or none if it does not exist. */
export const filesIn = (directory: string): Promise<string[]> => readdir(directory).catch(() => []);

/** Pushes an image from an archive that it writes into `directory`. */
export async function pushMock(
  { id, archive }: MockImage,
  options: { readonly client: ApiClient; readonly name: string; readonly directory: string },
): Promise<PushResult> {
  const path = join(options.directory, `${id.slice(-12)}.tar`);
  await writeFile(path, archive);
  return await pushArchive(path, { ...options, signal: new AbortController().signal });
}

export async function scene(t: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), 'serai-images-'));
  const disk: { space: DiskSpace } = { space: { size: 100 * 2 ** 30, available: 50 * 2 ** 30 } };
  const imageFiles = new BlobFiles(join(directory, 'server'), async () => disk.space);
  const acl = await aclCluster(t, { dependencies: { imageFiles } });
  t.after(() => rm(directory, { recursive: true, force: true }));
  const { cluster, root, value } = acl;
  const anyone = apiClient(t, acl.port);
  const tenant = async (namespace: string) => {
    await value(root, `PUT /v1/namespace/${namespace}`, { Name: namespace });
    const Rules = `namespace "${namespace}" { capabilities = ["submit-job", "read-job"] }`;
    await value(root, `PUT /v1/acl/policy/${namespace}`, { Name: namespace, Rules });
    const client = anyone.with({ namespace, token: (await acl.token(namespace)).SecretID });
    return {
      client,
      push: (name: string, image: MockImage) => pushMock(image, { client, name, directory }),
      upload: (digest: string, file: Buffer) =>
        client.value(routes.images.upload, { params: { digest }, body: Readable.from([file]) }),
      commit: (name: string, ID: string) =>
        client.value(routes.images.commit, { params: { name }, body: { ID } }),
      list: async () => (await client.value(routes.images.list, {})) ?? [],
      /** Returns the names of the namespace's files on the server. */
      files: () => filesIn(join(directory, 'server', namespace)),
    };
  };
  const shop = await tenant('shop');
  const lab = await tenant('lab');
  const node = await cluster.addNode({ Attributes: dockerNode('amd64') });
  const allocs = () => [...cluster.state.allocsByNode(node.id)];
  const cache = new NodeImages(
    { region: 'global', stateDir: join(directory, 'node') },
    { rpc: cluster.rpc, clock: cluster.clock, log: nullLogger, node: () => node.node, allocs },
  );
  /** Registers a job, and returns its task as stored and its live allocation. */
  const run = async (job: Job) => {
    await cluster.register(job, { AuthToken: root });
    await cluster.settle();
    return current(job.Namespace);
  };
  const current = (namespace = 'shop') => ({
    task: must(cluster.state.job(namespace, 'web')?.TaskGroups?.[0]?.Tasks?.[0], 'task'),
    alloc: must(
      cluster.state.allocsByJob(namespace, 'web').find(({ DesiredStatus }) => DesiredStatus === 'run'),
      'allocation',
    ),
  });
  return { ...acl, directory, disk, shop, lab, node, cache, run, current };
}
