// SPDX-License-Identifier: MPL-2.0
// Finds the owner for files from macOS or Windows, whose own accounts mean nothing to a container.

import { AppError, localPlatform } from '#base';
import { imageUserId, type PackedEntry } from '#images';
import { isPushedImage, tasksOf } from '#model';
import type { Upload } from '../convert/service-context.ts';
import type { ConvertedStack } from '../convert/stack.ts';
import { composeJobOf } from './converted-job.ts';
import type { ComposeSession } from './session.ts';

/**
 * Returns a function that makes the user of a service's image the owner of an upload's entries, so that the service can
 * use them. That function returns undefined if the owners stay as they are.
 * `localIds` has the images that this release has pushed, by service.
 */
export function uploadOwners(
  session: ComposeSession,
  stack: ConvertedStack,
  localIds: ReadonlyMap<string, string>,
): (upload: Upload, entries: readonly PackedEntry[]) => Promise<PackedEntry[] | undefined> {
  const known = new Map<string, number>();
  const userIdOf = async (service: string, { user }: Upload): Promise<number> => {
    try {
      const tasks = tasksOf(composeJobOf(stack, '.', session.namespace).job);
      const image =
        localIds.get(service) ?? String(tasks.find(({ Name }) => Name === service)?.Config?.['image']);
      if (isPushedImage(image)) throw new AppError('not-found', 'only the servers have the image');
      session.step(`${service}: looking up its image's user`);
      return await imageUserId(image, user, session);
    } catch (error) {
      session.signal.throwIfAborted();
      const { message } = AppError.from(error);
      session.warn(
        `${service}: its files go to root, since its user is unknown: ${message}. Set a numeric "user"`,
      );
      return 0;
    }
  };

  return async (upload, entries) => {
    const needsOwner = entries.some(({ kind, mode }) => (upload.isSeed ? kind === 'file' : !(mode & 0o004)));
    // Files from Linux keep their own owners, and `listUpload` has already applied a numeric user.
    if (localPlatform.runsAgents || /^\d+(:\d+)?$/.test(upload.user) || !needsOwner) return undefined;

    // Services that fill one volume must agree on its owner. Root can use anybody's files.
    const isShared = ({ isSeed, paths }: Upload): boolean =>
      isSeed && paths[0]?.source === upload.paths[0]?.source;
    for (const [service, own] of stack.uploads) {
      const same = own.find((each) => (upload.isSeed ? isShared(each) : each === upload));
      if (!same) continue;
      const uid = known.get(service) ?? (await userIdOf(service, same));
      known.set(service, uid);
      if (uid) return entries.map((entry) => ({ ...entry, uid }));
    }
    return undefined;
  };
}
