// SPDX-License-Identifier: MPL-2.0

import { ClientAllocations_PullImage } from '@serai/api';
import { AppError } from '#base';
import type { TaskDriver } from '#drivers';
import type { Router } from '#rpc';

/** Registers the client endpoint with which the leader has an image pulled for a deployment. */
export function registerImages(
  router: Router,
  deps: { readonly checkNode: (nodeId: string) => void; readonly driver: (name: string) => TaskDriver },
): void {
  router.handle(ClientAllocations_PullImage, async (args, { signal }) => {
    deps.checkNode(args.NodeID);
    try {
      const driver = deps.driver(args.Driver);
      if (!driver.pullImage) throw new AppError('unsupported', `driver "${driver.name}" has no images`);
      const { references, volumes, command } = await driver.pullImage({
        namespace: args.JobNamespace,
        jobId: args.JobID,
        config: driver.parseConfig(args.Config ?? {}),
        pinnedImage: args.Pinned,
        refreshes: args.Always,
        signal,
      });
      return { References: references, Volumes: volumes, ...(command && { Command: command }), Error: '' };
    } catch (error) {
      signal.throwIfAborted();
      // An error of the call itself would mean that the node is unreachable, and be retried.
      return { References: null, Volumes: null, Error: AppError.from(error).message };
    }
  });
}
