// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { AppError, UsageError } from '#base';
import { copyFromBackup } from '#compose';
import { defineCommand } from '../../command.ts';
import { connect } from '../../connection/api.ts';
import { formatAge } from '../../output/format.ts';
import { deletedNamesakeLines, findSource, readOverview } from './operations.ts';

/** The `serai backup cp` command. */
export const command = defineCommand({
  usage: 'backup cp [options] <volume>:<path> <destination>',
  help: `
Copies a file or directory from a volume's backup to this machine, even if the volume was deleted or its node is lost.
The path starts at the volume's root. One that ends in "/." means the content of a directory, and a dump is the file
"dump". Local files of the same names are replaced. Symbolic links inside a directory are copied, and never followed.

It needs the permissions of "serai volume restore -as". "serai compose cp" puts the files back into a service.`,
  flags: {
    backup: { kind: 'text', hint: 'id', help: 'The backup to copy from. Default: the newest.' },
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, [remote = '', to, ...extra]) => {
    const [, volume, from] = /^([^:]+):(.+)$/s.exec(remote) ?? [];
    if (!volume || !from || !to || to === '-' || extra.length > 0)
      throw new UsageError('this command takes VOLUME:PATH and a local path');

    const api = connect(context, flags);
    const overview = await readOverview(api);
    const source = findSource(overview, volume, { mayBeLost: true });
    for (const line of deletedNamesakeLines(overview, source)) context.ui.warn(line);
    const wanted = flags.text('backup');
    const found = source.Backups?.find(({ ID }) => ID.startsWith(wanted));
    const body = { Backup: wanted || (found?.ID ?? ''), Path: from };

    async function* download(): AsyncGenerator<Uint8Array> {
      const response = await api.client.open(routes.backup.download, { params: { id: source.ID }, body });
      try {
        yield* response.chunks();
      } catch (cause) {
        const advice = `repeat it, or check the backup with "serai backup verify ${source.ID.slice(0, 8)}"`;
        throw new AppError('unavailable', `the copy to ${to} is incomplete: ${advice}`, { cause });
      } finally {
        response.close();
      }
    }
    await copyFromBackup({ cwd: context.cwd, from, to }, download());

    if (found) {
      const age = formatAge(Date.parse(found.Time), context.clock.nowMs());
      context.ui.output(`Copied ${from} to ${to} from backup ${found.ID} of ${age}`);
    }
    return 0;
  },
});
