// SPDX-License-Identifier: MPL-2.0
// Builds the packages that scripts/package.mjs has chosen, with their checksums and a bill of materials.

import { createHash } from 'node:crypto';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { goParts } from './go-programs.ts';
import { containerImage } from './image.ts';
import { prepareOutputDirectory } from './output-directory.ts';
import { type Part, partsList, programParts } from './parts-list.ts';
import { cliPackage, npmPackage, plainArchive } from './plain.ts';
import { type Arch, manifest, type Release, releaseEpoch, root, run } from './release.ts';
import { debianPackage, rpmPackage } from './system-packages.ts';

type Kind = 'npm' | 'cli' | 'archive' | 'deb' | 'rpm' | 'image';

interface Plan extends Pick<Release, 'out' | 'hasGoPrograms' | 'gzipLevel'> {
  readonly kinds: readonly Kind[];
  readonly archs: readonly Arch[];
  readonly usesDist: boolean;
}

const { kinds, archs, out, hasGoPrograms, gzipLevel, usesDist }: Plan = JSON.parse(process.argv[2] ?? '');

function make(release: Release, kind: Kind): readonly Part[] {
  if (kind === 'npm' || kind === 'cli') {
    (kind === 'npm' ? npmPackage : cliPackage)(release);
    return [];
  }
  const of = { archive: plainArchive, deb: debianPackage, rpm: rpmPackage, image: containerImage }[kind];
  return archs.flatMap((arch) => {
    const made = of(release, arch);
    return typeof made === 'string' ? [] : made;
  });
}

const cache = join(root, '.cache/package');
mkdirSync(cache, { recursive: true });
const work = mkdtempSync(join(cache, 'work-'));
// File modes are part of the packages.
process.umask(0o022);
try {
  prepareOutputDirectory(out);
  const release: Release = {
    version: manifest().version,
    epoch: releaseEpoch(),
    work,
    out,
    hasGoPrograms,
    gzipLevel,
  };
  const bundle = join(work, 'bundle');
  const filter = (path: string): boolean => basename(path) !== 'compile-cache';
  if (usesDist) cpSync(join(root, 'dist'), bundle, { recursive: true, filter });
  else run(process.execPath, ['scripts/bundle.mjs', bundle]);
  const debian = kinds.flatMap((kind) => make(release, kind));
  writeFileSync(
    join(out, `serai-${release.version}.spdx.json`),
    partsList(release, [...programParts(release), ...(hasGoPrograms ? goParts() : []), ...debian]),
  );
  const sums = readdirSync(out)
    .sort()
    .map((name) => {
      const data = readFileSync(join(out, name));
      return `${createHash('sha256').update(data).digest('hex')}  ${name}\n`;
    });
  writeFileSync(join(out, 'SHA256SUMS'), sums.join(''));
  for (const name of readdirSync(out).sort())
    console.log(`${(statSync(join(out, name)).size / 1e6).toFixed(1).padStart(7)} MB  ${join(out, name)}`);
} catch (error) {
  console.error(`package: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
} finally {
  rmSync(work, { recursive: true, force: true });
}
