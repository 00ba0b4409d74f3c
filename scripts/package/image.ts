// SPDX-License-Identifier: MPL-2.0
// Builds a container image from directories, without a daemon: the Debian packages that Serai needs, then Serai itself.
// The archive is both an OCI image layout and valid input for `docker load`.

import { createHash } from 'node:crypto';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { tarOf } from './archive.ts';
import type { Part } from './parts-list.ts';
import { type Arch, type Release, run } from './release.ts';
import { programTree } from './tree.ts';

/**
 * Debian packages and their licenses: Node's libraries, a shell for the launcher and for tasks, the etcd that
 * clusters of earlier images keep until they are upgraded, and what backups need.
 */
const debianPackages: Readonly<Record<string, string>> = {
  libc6: 'LGPL-2.1-or-later',
  'libstdc++6': 'GPL-3.0-or-later WITH GCC-exception-3.1',
  'libgcc-s1': 'GPL-3.0-or-later WITH GCC-exception-3.1',
  'busybox-static': 'GPL-2.0-only',
  'etcd-server': 'Apache-2.0',
  'ca-certificates': 'MPL-2.0',
  'util-linux': 'GPL-2.0-or-later',
  'openssh-client': 'SSH-OpenSSH',
};
/** What setpriv and ssh are linked with. Their licenses are in the image's /usr/share/doc. */
const libraries = [
  ...['libcap-ng0', 'libselinux1', 'libpcre2-8-0', 'libssl3', 'zlib1g', 'libgssapi-krb5-2'],
  ...['libkrb5-3', 'libkrb5support0', 'libk5crypto3', 'libcom-err2', 'libkeyutils1'],
];
/** Of these packages, the image takes one program. The others would lack libraries, and some are setuid. */
const onlyProgram: Readonly<Record<string, string>> = {
  'util-linux': 'usr/bin/setpriv',
  'openssh-client': 'usr/bin/ssh',
};
const tools = 'sh cat cp env grep head id kill ls mkdir mv ps readlink rm sleep tail tar test uname';

const debianName = { x64: 'amd64', arm64: 'arm64' } as const;

/** Builds the container image. @returns the Debian packages that it contains */
export function containerImage(release: Release, arch: Arch): readonly Part[] {
  const work = join(release.work, `image-${arch}`);
  const [base, program, blobs] = ['base', 'program', 'image/blobs/sha256'].map((name) => join(work, name));
  if (!base || !program || !blobs) return [];
  for (const folder of [base, program, blobs]) mkdirSync(folder, { recursive: true });
  const parts = debianBase(release, { arch, to: base });
  programTree(release, { to: join(program, 'usr/lib/serai'), arch, installed: 'container image' });
  mkdirSync(join(program, 'usr/bin'));
  symlinkSync('../lib/serai/serai', join(program, 'usr/bin/serai'));

  const layers = [base, program].map((folder) => layer(release, { folder, blobs }));
  const image = join(work, 'image');
  writeImage({ image, blobs, layers }, { release, arch });
  const to = join(release.out, `serai-${release.version}-image-${arch}.tar`);
  writeFileSync(to, tarOf(release, image, readdirSync(image)));
  return parts;
}

/** Unpacks the Debian packages for an architecture, without changing the machine's own package lists. */
function debianBase({ work }: Release, { arch, to }: { arch: Arch; to: string }): readonly Part[] {
  const apt = join(work, `apt-${arch}`);
  for (const folder of ['state/lists/partial', 'cache/archives/partial', 'debs'])
    mkdirSync(join(apt, folder), { recursive: true });
  writeFileSync(join(apt, 'status'), '');
  const name = debianName[arch];
  const settings = {
    'APT::Architecture': name,
    'APT::Architectures': name,
    'APT::Sandbox::User': 'root',
    'Dir::State': join(apt, 'state'),
    'Dir::State::status': join(apt, 'status'),
    'Dir::Cache': join(apt, 'cache'),
  };
  const options = Object.entries(settings).flatMap(([key, value]) => ['-o', `${key}=${value}`]);
  run('apt-get', [...options, '-q', 'update']);
  const packages = [...Object.keys(debianPackages), ...libraries];
  run('apt-get', [...options, '-q', 'download', ...packages], { cwd: join(apt, 'debs') });
  const debs = readdirSync(join(apt, 'debs')).sort();
  for (const deb of debs) unpack(join(apt, 'debs', deb), to);
  bundleRootCertificates(to);
  for (const folder of ['etc', 'tmp', 'root', 'var/lib/serai', 'bin'])
    mkdirSync(join(to, folder), { recursive: true });
  writeFileSync(join(to, 'etc/passwd'), 'root:x:0:0:root:/root:/bin/sh\n');
  writeFileSync(join(to, 'etc/group'), 'root:x:0:\n');
  for (const tool of tools.split(' ')) symlinkSync('busybox', join(to, 'bin', tool));
  return debs.map((deb) => {
    const [title = '', version = ''] = deb.split('_');
    const license = debianPackages[title] ?? 'NOASSERTION';
    return { name: title, version: decodeURIComponent(version), license, from: 'Debian' };
  });
}

function unpack(deb: string, to: string): void {
  const [name = ''] = basename(deb).split('_');
  const program = onlyProgram[name];
  const whole = program ? `${deb}.files` : to;
  run('dpkg-deb', ['--extract', deb, whole]);
  if (!program) return;

  for (const path of [program, `usr/share/doc/${name}/copyright`]) cpSync(join(whole, path), join(to, path));
}

/** Replaces the separate certificates with the one file that restic reads, which Debian's install script would write. */
function bundleRootCertificates(root: string): void {
  const from = join(root, 'usr/share/ca-certificates/mozilla');
  const names = readdirSync(from).sort();
  const certificates = names.map((name) => readFileSync(join(from, name), 'utf8'));
  writeFileSync(join(root, 'etc/ssl/certs/ca-certificates.crt'), certificates.join('\n'));
  rmSync(from, { recursive: true });
}

interface Blob {
  readonly digest: string;
  readonly size: number;
}
interface Layer extends Blob {
  /** The digest of the uncompressed archive. */
  readonly diffId: string;
}

const sha256 = (data: Uint8Array | string): string => createHash('sha256').update(data).digest('hex');

function layer(release: Release, { folder, blobs }: { folder: string; blobs: string }): Layer {
  const data = tarOf(release, folder, readdirSync(folder));
  const packed = gzipSync(data, { level: release.gzipLevel });
  const digest = sha256(packed);
  writeFileSync(join(blobs, digest), packed);
  return { digest, size: packed.length, diffId: `sha256:${sha256(data)}` };
}

function writeImage(
  { image, blobs, layers }: { image: string; blobs: string; layers: readonly Layer[] },
  { release, arch }: { release: Release; arch: Arch },
): void {
  const blob = (value: object): Blob => {
    const text = JSON.stringify(value);
    writeFileSync(join(blobs, sha256(text)), text);
    return { digest: sha256(text), size: text.length };
  };
  const oci = (kind: string, { digest, size }: Blob): object => ({
    mediaType: `application/vnd.oci.image.${kind}`,
    digest: `sha256:${digest}`,
    size,
  });
  const created = new Date(release.epoch * 1000).toISOString();
  const config = blob({
    created,
    architecture: debianName[arch],
    os: 'linux',
    config: {
      Env: ['PATH=/usr/bin:/bin', 'HOME=/root'],
      Entrypoint: ['/usr/bin/serai'],
      Cmd: ['up', '-foreground', '-no-client'],
      ExposedPorts: { '4646/tcp': {}, '4647/tcp': {}, '4648/tcp': {}, '4648/udp': {} },
      Volumes: { '/var/lib/serai': {} },
      StopSignal: 'SIGTERM',
    },
    rootfs: { type: 'layers', diff_ids: layers.map(({ diffId }) => diffId) },
    history: layers.map(() => ({ created, created_by: 'npm run package' })),
  });
  const manifest = blob({
    schemaVersion: 2,
    mediaType: 'application/vnd.oci.image.manifest.v1+json',
    config: oci('config.v1+json', config),
    layers: layers.map((each) => oci('layer.v1.tar+gzip', each)),
  });
  const put = (name: string, value: unknown): void => writeFileSync(join(image, name), JSON.stringify(value));
  put('oci-layout', { imageLayoutVersion: '1.0.0' });
  put('index.json', {
    schemaVersion: 2,
    manifests: [
      {
        ...oci('manifest.v1+json', manifest),
        annotations: {
          'org.opencontainers.image.ref.name': release.version,
          // Docker's containerd image store takes the name from here.
          'io.containerd.image.name': `docker.io/library/serai:${release.version}`,
        },
      },
    ],
  });
  // The manifest that Docker's classic image store reads.
  const path = ({ digest }: Blob): string => `blobs/sha256/${digest}`;
  put('manifest.json', [
    { Config: path(config), RepoTags: [`serai:${release.version}`], Layers: layers.map(path) },
  ]);
}
