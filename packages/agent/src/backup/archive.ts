// SPDX-License-Identifier: MPL-2.0
// Streams a volume as a tar archive from one node to another, with GNU tar.

import { AppError } from '#base';
import { onVolume, requireSuccess, runCommand, type VolumeRun, volumeName } from './command.ts';

const common = ['--numeric-owner', '--xattrs', '--xattrs-include=*', '--acls', '-C', volumeName, '-f', '-'];
const create = ['tar', '-c', '--format=posix', '--sparse', '--blocking-factor=256', ...common];

/** What tar says about files that change under it. `--ignore-failed-read` would also hide a failing disk. */
const raceMessage =
  /(No such file or directory|Not a directory|levels of symbolic links|readlink: Invalid argument|we read it|padding with zeros|socket ignored|due to previous errors)$/;

/** Passes an archive of the paths in the file `list` to `onOutput`. With `isLive`, they may change or vanish. */
export async function packListed(
  run: VolumeRun,
  { list, isLive }: { readonly list: string; readonly isLive: boolean },
  onOutput: (chunk: Buffer) => Promise<void>,
): Promise<void> {
  const argv = [...create, '--no-recursion', '--no-unquote', '--null', '-T', list];
  const command = { ...onVolume(run, 'read', argv), onOutput };
  if (!isLive) return await requireSuccess(command, run.clock);
  const onErrorLine = (line: string): void => {
    if (!raceMessage.test(line)) throw new AppError('unavailable', `tar failed: ${line}`);
  };
  const { exitCode } = await runCommand({ ...command, onErrorLine }, run.clock);
  if (exitCode < 0) throw new AppError('unavailable', 'tar failed: it was killed');
}

/** Unpacks an archive into a directory that has none of its files. */
export async function unpackVolume(run: VolumeRun, input: AsyncIterable<Uint8Array>): Promise<void> {
  const exact = ['--same-owner', '--same-permissions'];
  const argv = ['tar', '-x', ...exact, '--warning=no-timestamp', ...common];
  await requireSuccess({ ...onVolume(run, 'write', argv), input }, run.clock);
}
