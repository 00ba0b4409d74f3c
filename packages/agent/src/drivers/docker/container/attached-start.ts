// SPDX-License-Identifier: MPL-2.0
// Starts a container with a session on its standard streams, as "docker run" does.

import type { ExecSession, StartContext } from '../../contract.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import { ProcessStreams } from './process-streams.ts';
import type { DockerTask } from './running-task.ts';

/**
 * Starts a created container once `attach` has resolved, and removes it if either fails. The container outlives the
 * session, whose exit code says nothing about it.
 */
export async function startAttached(
  task: DockerTask,
  engine: EngineClient,
  attach: StartContext['attach'],
): Promise<void> {
  const started = Promise.withResolvers<void>();
  let session: ExecSession | undefined;
  try {
    session = await openStreams(task, engine, started.promise);
    await attach?.(session);
    await task.start();
    started.resolve();
  } catch (error) {
    session?.kill();
    await task.destroy({ keepContainer: false }).catch(() => {});
    throw error;
  }
}

async function openStreams(
  { containerId, tty }: DockerTask,
  engine: EngineClient,
  started: Promise<void>,
): Promise<ExecSession> {
  const { socket, head } = await engine.upgrade(`/containers/${containerId}/attach`, {
    what: 'attaching to the container',
    query: { stream: true, stdin: true, stdout: true, stderr: true },
  });
  const streams = new ProcessStreams({ socket, tty });
  streams.take(head);
  const { stdin, stdout, stderr, closed } = streams;
  return {
    stdin,
    stdout,
    stderr,
    resize: ({ rows, columns }) => {
      const request = { what: 'resizing the terminal', query: { h: rows, w: columns } };
      // It fails once the container has exited.
      started.then(() => engine.call('POST', `/containers/${containerId}/resize`, request)).catch(() => {});
    },
    kill: () => {
      // Ctrl-D ends a shell that nobody can reach any longer, but not a migration.
      if (tty && socket.writable) socket.write('\x04');
      socket.destroy();
    },
    wait: () => closed.then(() => ({ exitCode: 0, signal: 0, oomKilled: false })),
  };
}
