// SPDX-License-Identifier: MPL-2.0
// Detects streams that the agent closed because the token became invalid. The headers are long sent by then, so it
// looks like a normal end.

import { ApiError, type ApiResponse } from '@serai/api';
import type { CommandContext } from '../command.ts';
import { CommandFailure } from '../failure.ts';

/**
 * Repeats the request of a streaming API call that has ended, to find out whether the agent closed it because the ACL
 * token became invalid.
 * @throws CommandFailure if the request is now denied
 */
export async function checkStreamEnd(
  { signal }: Pick<CommandContext, 'signal'>,
  retry: () => Promise<ApiResponse>,
): Promise<void> {
  if (signal.aborted) return;
  try {
    (await retry()).close();
  } catch (error) {
    // Other errors count as a normal end: the object or the agent may be gone.
    if (error instanceof ApiError && (error.status === 401 || error.status === 403))
      throw new CommandFailure('The agent ended the stream', error);
  }
}
