// SPDX-License-Identifier: MPL-2.0
// Offers a real engine archives that lack their bottom layers, since no engine documents what it does with them.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { tarEnd } from '#base';
import type { PushedImages } from '#drivers';
import { BlobFiles, tarFile } from '#images';
import { parsePushedReference } from '#model';
import { digestOf, mockImage } from '../../../src/testing/mock-image.ts';
import { DockerFixture } from './docker-fixture.ts';

const namespace = 'default';
const architecture = process.arch === 'x64' ? 'amd64' : process.arch;

const layerWith = (path: string, text: string): Buffer =>
  Buffer.concat([tarFile(path, Buffer.from(text)), tarEnd]);

/**
 * Runs images whose partial archive has only the top layer, and checks their content. Returns whether that archive
 * sufficed when the engine had the other layers.
 */
export async function checkPartialLoads(
  t: TestContext,
  { endpoint, imageRoot }: { readonly endpoint: string; readonly imageRoot: string },
): Promise<boolean> {
  const files = new BlobFiles(join(imageRoot, '../partial-images'));
  let isPartial = true;
  const pushedImages: PushedImages = {
    async withArchive({ reference }, load) {
      const image = { namespace, digest: parsePushedReference(reference)?.id ?? '' };
      const config = await files.config(image);
      async function* complete(): AsyncGenerator<Buffer> {
        isPartial = false;
        yield* files.archive(image, config);
      }
      isPartial = true;
      const omitted = config.layers.length - 1;
      return await load(complete(), {
        classic: files.archive(image, config, omitted),
        containerd: files.ociArchive(image, config, omitted),
        wholeBytes: await files.archiveBytes(image, config, 0),
      });
    },
  };
  const docker = new DockerFixture(t, { endpoint, pushedImages });
  const shell = execFileSync('tar', ['-C', imageRoot, '-c', '.'], { maxBuffer: 64 * 1024 * 1024 });
  const runsFromPartial = async (library: string, code: string): Promise<boolean> => {
    const layers = [shell, layerWith('library', library), layerWith('code', code)];
    const { id, config } = mockImage(layers, { architecture });
    for (const blob of [config, ...layers])
      await files.write({ namespace, digest: digestOf(blob) }, Readable.from([gzipSync(blob)]));
    const image = `serai.invalid/web:1@${id}`;
    const { output } = await docker.run('cat /library /code; echo', { image }, { taskName: code });
    assert.equal(output, `${library}${code}\n`);
    return isPartial;
  };
  assert.equal(await runsFromPartial('old', 'first'), false, 'the engine lacks a layer');
  const sufficed = await runsFromPartial('old', 'second');

  // The image has the same ID whichever archive it comes from.
  const count = (): number =>
    new Set(String(execFileSync('docker', ['-H', endpoint, 'images', '-aq'])).split('\n')).size;
  const before = count();
  const { id } = mockImage([shell, layerWith('library', 'old'), layerWith('code', 'second')], {
    architecture,
  });
  const image = { namespace, digest: id };
  const input = await buffer(files.archive(image, await files.config(image)));
  execFileSync('docker', ['-H', endpoint, 'load'], { input });
  assert.equal(count(), before);
  return sufficed;
}
