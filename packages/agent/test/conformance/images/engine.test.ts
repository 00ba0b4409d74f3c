// SPDX-License-Identifier: MPL-2.0
// Tests how the `docker` and `podman` commands are run, with scripts in their place.

import assert from 'node:assert/strict';
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { type Job, routes } from '@serai/api';
import { systemClock } from '#base';
import { composeJobOf, convertCompose } from '#compose';
import {
  archiveEnd,
  type BuildRequest,
  buildImage,
  type EngineOptions,
  type ImageEngine,
  isLocalOnly,
  pushLocalImage,
  tarFile,
} from '#images';
import { digestOf, mockImage } from '#testing';
import { localImages } from '../../../src/compose/release/local-images.ts';
import { pushProject } from '../../../src/compose/release/push.ts';
import { filesIn, scene } from './scene.ts';

/** Installs commands that record their arguments and then run these scripts. No other program is on the path. */
async function engines(directory: string, scripts: Partial<Record<ImageEngine, string>>) {
  const log = join(directory, 'calls');
  for (const [name, script] of Object.entries(scripts))
    await writeFile(join(directory, name), `#!/bin/sh\necho ${name} "$@" >>'${log}'\n${script}\n`, {
      mode: 0o755,
    });
  const options: EngineOptions = {
    env: { PATH: directory, TMPDIR: directory },
    signal: new AbortController().signal,
  };
  return { options, calls: async () => (await readFile(log, 'utf8')).trimEnd().split('\n') };
}

const request: BuildRequest = {
  context: '/src/web',
  dockerfile: 'deploy/Dockerfile',
  args: { RELEASE: '1; rm' },
  target: 'production',
  platform: 'linux/arm64',
  tag: 'web:1',
};

test('an image is built by the first engine that runs, for the given platform', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'serai-engine-'));
  const { options, calls } = await engines(directory.path, {
    docker: 'exit 1',
    podman: `echo "step $1" >&2; [ "$1" != images ] || printf '1000000000000-a\\n9000000000000-b\\n'; [ "$1" != image ] || echo '[{"Id":"abc"}]'`,
  });
  let output = '';
  const onOutput = (chunk: Buffer): void => {
    output += String(chunk);
  };
  const built = await buildImage(request, { ...options, onOutput });
  await built[Symbol.asyncDispose]();
  assert.deepEqual([built.engine, built.id], ['podman', 'sha256:abc']);
  const own = /(?<==)serai-build:\S+/.exec((await calls()).join(' '))?.[0];
  assert.equal(output, 'step build\n');
  assert.deepEqual(await calls(), [
    'docker version',
    'podman version',
    'podman images --format={{.Tag}} serai-build',
    'podman rmi -- serai-build:1000000000000-a',
    `podman build --platform=linux/arm64 --tag=web:1 --tag=${own} --file=/src/web/deploy/Dockerfile --target=production --build-arg=RELEASE=1; rm --format=docker -- /src/web`,
    `podman image inspect -- ${own}`,
    `podman rmi -- ${own}`,
  ]);
});

test('superseded builds lose only the tags that Serai gave them, and one in use fails nothing', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'serai-engine-'));
  const last = 'a'.repeat(64);
  const earlier = 'b'.repeat(64);
  const { options, calls } = await engines(directory.path, {
    docker: `case $1 in images) printf '${last}\\n${earlier}\\nmine\\n';; image) echo '[{"Id":"${last}"}]';; rmi) exit 1;; esac`,
  });
  await buildImage(request, { ...options, superseded: 'old/web', onOutput: () => {} });
  assert.deepEqual(
    (await calls()).filter((call) => /^docker (tag|rmi)/.test(call)),
    [`docker tag ${last} old/web:${last}`, `docker rmi -- old/web:${last} old/web:${earlier}`],
  );
});

test('a missing engine and a failed build are reported', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'serai-engine-'));
  const { options } = await engines(directory.path, { docker: 'test "$1" = version' });
  const build = (engine: ImageEngine) => buildImage(request, { ...options, engine, onOutput: () => {} });
  await assert.rejects(build('podman'), /podman is not installed/);
  await assert.rejects(build('docker'), /docker build failed/);
});

test('a local image is saved only if the servers lack a part of it, and the copy is removed', async (t) => {
  const { shop, directory } = await scene(t);
  const { id, archive } = mockImage(['one']);
  await writeFile(join(directory, 'saved.tar'), archive);
  const inspected = JSON.stringify([{ Id: id, RootFS: { Layers: [digestOf('one')] } }]);
  const { options, calls } = await engines(directory, {
    docker: 'echo "No such image" >&2; exit 1',
    podman: `if [ "$1" = save ]; then /bin/cat '${directory}/saved.tar'; else echo '${inspected}'; fi`,
  });
  const push = (engine?: ImageEngine) =>
    pushLocalImage('built:1', { ...options, engine, client: shop.client, name: 'web:1' });
  await assert.rejects(push('docker'), /docker image inspect failed: No such image/);
  assert.deepEqual([(await push()).sentLayers, (await push()).sentLayers], [1, 0]);
  assert.deepEqual(
    (await calls()).filter((call) => call.includes('save')),
    [`podman save -- ${id}`],
  );
  assert.ok(!(await filesIn(directory)).some((name) => name.startsWith('serai-image-')));
});

test('an engine saves straight to the file, and through a pipe only if it cannot write there', async (t) => {
  const { shop, directory } = await scene(t);
  const savesWith = async (ifFile: string): Promise<number> => {
    const { id, archive } = mockImage([ifFile]);
    await writeFile(join(directory, 'saved.tar'), archive);
    const save = `if [ -f /dev/stdout ]; then ${ifFile}; fi; /bin/cat "$TMPDIR/saved.tar"`;
    const { options, calls } = await engines(directory, {
      docker: `if [ "$1" = save ]; then ${save}; else echo '[{"Id":"${id}"}]'; fi`,
    });
    const { image } = await pushLocalImage('built:1', { ...options, client: shop.client, name: 'web:1' });
    assert.equal(image.ID, id);
    return (await calls()).filter((call) => call === `docker save -- ${id}`).length;
  };
  assert.deepEqual([await savesWith(':'), await savesWith('exit 1'), await savesWith('exit 0')], [1, 2, 2]);
  await assert.rejects(savesWith('echo part; echo no space >&2; exit 1'), /docker save failed: no space/);
});

test('only the containerd store exports a build, and a builder that cannot builds without', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'serai-engine-'));
  const outputsOf = async (store: string, failure: string): Promise<unknown[]> => {
    await writeFile(join(directory.path, 'calls'), '');
    const { options, calls } = await engines(directory.path, {
      docker: `case "$*" in info*) echo ${store};; *--help) echo --load;; image\\ *) echo '[{"Id":"abc"}]';; *type=oci*) echo ${failure} >&2; exit 1;; esac`,
    });
    const env = { ...options.env, XDG_CACHE_HOME: directory.path };
    const isBuilt = await buildImage(request, { ...options, env, onOutput: () => {} }).then(
      () => true,
      () => false,
    );
    return [isBuilt, ...(await calls()).flatMap((call) => /--load|type=oci/.exec(call)?.[0] ?? [])];
  };
  const containerd = 'io.containerd.snapshotter.v1';
  assert.deepEqual(await outputsOf('extfs', ''), [true, '--load']);
  assert.deepEqual(await outputsOf(containerd, 'multiple outputs currently unsupported'), [
    true,
    'type=oci',
    '--load',
  ]);
  assert.deepEqual(await outputsOf(containerd, 'process did not complete successfully'), [false, 'type=oci']);
});

test('services that already run their shared image cost no commit each', async (t) => {
  const { shop, directory } = await scene(t);
  const image = mockImage(['one']);
  await shop.push('earlier', image);
  const local = {
    engine: 'docker',
    id: image.id,
    digests: [],
    platform: 'linux/amd64',
    layers: [digestOf('one')],
  } as const;
  const names = Array.from({ length: 30 }, (_, at) => `s${at}`);
  const text = JSON.stringify({
    name: 'shop',
    services: Object.fromEntries(names.map((name) => [name, { image: 'mine:1' }])),
  });
  const imageSources = new Map(
    names.map((name) => [name, { kind: 'push', tag: 'mine:1', image: local } as const]),
  );
  const session = {
    ...(await engines(directory, {})).options,
    client: shop.client,
    step: () => {},
    pushing: (_: string, push: (onProgress: () => void) => unknown) => push(() => {}),
  } as never;
  const value = t.mock.method(shop.client, 'value');
  const push = async (job?: Job) => {
    value.mock.resetCalls();
    const pushed = await pushProject(session, convertCompose({ text }), { job, imageSources });
    const commits = value.mock.calls.filter((call) => call.arguments[0] === routes.images.commit).length;
    return { pushed, commits };
  };
  const first = await push();
  const second = await push(composeJobOf(convertCompose({ text, pushed: first.pushed }), '.').job);
  assert.deepEqual([first.commits, second.commits, second.pushed], [30, 1, first.pushed]);
});

test('a release inspects an image once, however many services have it', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'serai-engine-'));
  const { options, calls } = await engines(directory.path, { docker: `echo '[{"Id":"abc"}]'` });
  const local = localImages({ ...options, clock: systemClock } as never);
  for (const name of ['web:1', 'db:1', 'web:1']) assert.equal((await local.find(name))?.id, 'sha256:abc');
  assert.deepEqual(await calls(), [
    'docker version',
    'docker image inspect -- web:1',
    'docker image inspect -- db:1',
  ]);
});

test('an unchanged image of the containerd store is saved once, to find out where it is from', async (t) => {
  const { shop, directory } = await scene(t);
  const image = mockImage(['one']);
  await shop.push('web:1', image);
  await writeFile(join(directory, 'saved.tar'), archiveEnd(`blobs/${image.id.replace(':', '/')}`, []));
  const { options, calls } = await engines(directory, { docker: `/bin/cat '${directory}/saved.tar'` });
  const id = digestOf('manifest');
  const local = {
    engine: 'docker',
    id,
    digests: [`web@${id}`],
    platform: 'linux/amd64',
    layers: [digestOf('one')],
  } as const;
  await isLocalOnly(local, options);
  const pushed = await pushLocalImage(local, { ...options, client: shop.client, name: 'web:1' });
  assert.deepEqual([pushed.image.ID, await calls()], [image.id, [`docker save -- ${id}`]]);
});

test('buildx is told to load its result, and an earlier build never stands in for it', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'serai-engine-'));
  const { options, calls } = await engines(directory.path, {
    docker: `case "$*" in *--help) echo '  --load';; image*web:1) echo '[{"Id":"old"}]';; image*) exit 1;; esac`,
  });
  await assert.rejects(buildImage(request, { ...options, onOutput: () => {} }), /image inspect failed/);
  assert.match((await calls()).join('\n'), /^docker build .* --load /m);
});

test("in Docker's containerd store, the archive shows whether an image is from a registry", async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'serai-engine-'));
  const { options } = await engines(directory.path, { docker: '/bin/cat "$TMPDIR/saved.tar"' });
  const id = digestOf('index');
  const image = { engine: 'docker', id, digests: [`app@${id}`], platform: '', layers: [] } as const;
  // As Docker 28.5.2 saves a build, and the same image after a pull.
  for (const annotations of [undefined, { 'containerd.io/distribution.source.127.0.0.1': 'app' }]) {
    const index = Buffer.from(JSON.stringify({ manifests: [{ digest: id, annotations }] }));
    await writeFile(join(directory.path, 'saved.tar'), [
      tarFile('index.json', index),
      archiveEnd('config', []),
    ]);
    assert.equal(await isLocalOnly(image, options), annotations === undefined);
  }
});
