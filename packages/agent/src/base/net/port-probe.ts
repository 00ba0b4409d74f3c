// SPDX-License-Identifier: MPL-2.0
// Tests whether a TCP port can be opened, before a step that would be costly to undo.

import { once } from 'node:events';
import { createServer } from 'node:net';

/** Listens on a TCP port and closes it again. Returns the error, such as `EADDRINUSE`, or undefined if the port is free. */
export async function probeListenError(
  host: string,
  port: number,
): Promise<NodeJS.ErrnoException | undefined> {
  const server = createServer();
  try {
    await once(server.listen({ host, port, exclusive: true }), 'listening');
    return undefined;
  } catch (error) {
    return error as NodeJS.ErrnoException;
  } finally {
    server.close();
  }
}
