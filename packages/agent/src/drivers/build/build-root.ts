// SPDX-License-Identifier: MPL-2.0
// What a build's container sees: a new root on its namespace's disk, the cache, and the host's programs.

import { existsSync } from 'node:fs';
import { chmod, chown, mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { mustRunProgram } from '#base';
import { buildInputs, buildOutputDirectory, failedOnOldCacheCode } from '#model';
import type { Mount, TaskStart } from '../contract.ts';
import { hostMounts } from '../isolated/root-mounts.ts';

/** The host's IDs for those of a build, which starts at 0. No account has one of them. */
export const buildIds = { first: 0x8000_0000, count: 0x7fff_0000 };

/** Root's capabilities in the build's user namespace. They have no effect on anything of the host. */
export const buildCapabilities =
  'chown dac_override fowner fsetid kill setfcap setgid setpcap setuid net_bind_service sys_chroot sys_admin'.split(
    ' ',
  );

const hostPaths = ['/bin', '/lib', '/lib64', '/sbin', '/usr', '/etc/ssl/certs', '/etc/pki/ca-trust'];

/** The environment of buildah. Nothing of the task's is passed on. */
export const buildEnv = {
  PATH: '/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin',
  HOME: '/tmp',
  // The directories of `RUN --mount=type=cache` are below it.
  TMPDIR: '/cache/tmp',
  BUILDAH_ISOLATION: 'chroot',
  _CONTAINERS_USERNS_CONFIGURED: 'done',
  XDG_RUNTIME_DIR: '/run',
  CONTAINERS_STORAGE_CONF: '/etc/containers/storage.conf',
};

/**
 * Returns the script of a build. An OCI layout gets only the layers that it lacks, but drops Docker's additions to the
 * configuration, such as `HEALTHCHECK`. Only `commit` writes it uncompressed. The script then waits, so that the image can be read.
 */
export const buildScript = ({
  hasOldCache,
  timeoutMs,
}: {
  hasOldCache: boolean;
  timeoutMs: number;
}): string => `
cd /input && {
  rm -f /image/index.json && mkdir -p $TMPDIR &&
  find $TMPDIR -mindepth 1 -maxdepth 1 ! -name 'buildah-cache*' -exec rm -rf {} + &&
  xargs -0 -a ${buildInputs.flags} sh -c 'exec buildah build --layers --force-rm --format=docker --identity-label=false \\
    --cap-drop=all --cap-add=chown,dac_override,fowner,fsetid,kill,setfcap,setgid,setpcap,setuid,net_bind_service \\
    --iidfile=/tmp/id --file=/input/${buildInputs.dockerfile} --ignorefile=/input/${buildInputs.ignore} "$@" ${buildInputs.context}' sh &&
  buildah commit --quiet --rm --disable-compression "$(buildah from --pull-never "$(cat /tmp/id)")" oci:/image:last >/dev/null &&
  buildah inspect --type=image --format='{{.Config}}' "$(cat /tmp/id)" >/image/config.json
} >&2 || exit ${hasOldCache ? failedOnOldCacheCode : 1}
echo built
exec sleep ${Math.ceil(timeoutMs / 1000)}`;

function configuration(insecureRegistries: readonly string[]): Record<string, string> {
  const insecure = insecureRegistries.map(
    (each) => `[[registry]]\nlocation = ${JSON.stringify(each)}\ninsecure = true\n`,
  );
  return {
    passwd: 'root:x:0:0::/tmp:/bin/sh\n',
    'containers/policy.json': '{"default":[{"type":"insecureAcceptAnything"}]}',
    'containers/registries.conf': `unqualified-search-registries = ["docker.io"]\n${insecure.join('')}`,
    'containers/storage.conf':
      '[storage]\ndriver = "overlay"\ngraphroot = "/cache/storage"\nrunroot = "/run/storage"\n',
  };
}

/**
 * Fills a mounted disk's directory `root`, which does not exist yet, and shows its image in the task's directory. Returns
 * the container's mounts. Builds see only the directories below `disk`, so they can't replace one with a link.
 */
export async function prepareRoot(
  disk: string,
  { paths, mounts }: TaskStart,
  insecureRegistries: readonly string[],
): Promise<{ readonly host: readonly Mount[]; readonly own: readonly Mount[] }> {
  const root = join(disk, 'root');
  const files = configuration(insecureRegistries);
  // They are copied, since a build could write to a mounted file.
  for (const name of ['hosts', 'resolv.conf']) {
    const source = mounts.findLast(
      ({ target, isGenerated }) => isGenerated && target === `/etc/${name}`,
    )?.source;
    files[name] = source ? await readFile(source, 'utf8') : '';
  }
  for (const name of ['etc/containers', 'tmp', 'var/tmp', 'run', 'sys'])
    await mkdir(join(root, name), { recursive: true });
  for (const [name, text] of Object.entries(files)) await writeFile(join(root, 'etc', name), text);
  await mustRunProgram('cp', ['-RP', '--preserve=mode', paths.localDir, join(root, 'input')]);
  await mustRunProgram('chown', ['-hR', `${buildIds.first}:${buildIds.first}`, root]);

  const own = ['cache', 'image'].map((name) => ({
    source: join(disk, name),
    target: `/${name}`,
    readOnly: false,
    propagation: 'private' as const,
  }));
  for (const directory of [disk, ...own.map(({ source }) => source)]) {
    await mkdir(directory, { recursive: true });
    await chown(directory, buildIds.first, buildIds.first);
    await chmod(directory, 0o700);
  }
  for (const directory of [dirname(disk), dirname(dirname(disk))]) await chmod(directory, 0o711);
  // This fails if the job has put something there, such as a link.
  const output = join(paths.taskDir, buildOutputDirectory);
  await mkdir(output);
  await mustRunProgram('mount', ['-o', 'bind,ro,nosuid,nodev,noexec', join(disk, 'image'), output]);
  const present = hostPaths.filter((path) => existsSync(path));
  return { host: hostMounts(Object.fromEntries(present.map((path) => [path, path]))).mounts, own };
}
