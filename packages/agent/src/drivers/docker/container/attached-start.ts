// SPDX-License-Identifier: MPL-2.0
// Starts a container with a session on its standard streams, as "docker run" does.

import { type Clock, poll } from '#base';
import type { ExecSession, StartContext } from '../../contract.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import { hasErrorCode } from '../engine/engine-error.ts';
import { ContainerInspect } from '../engine/objects.ts';
import { ProcessStreams } from './process-streams.ts';
import type { DockerTask } from './running-task.ts';

interface AttachDependencies {
  readonly engine: EngineClient;
  readonly clock: Clock;
}

/** How long the daemon may take to report an exit after the end of a container's output. */
const exitReport = { everyMs: 50, forMs: 10_000 };

/**
 * Starts a created container once `attach` has resolved, and removes it if either fails. The container outlives the
 * session, whose exit code only says whether it has had all of the output.
 */
export async function startAttached(
  task: DockerTask,
  deps: AttachDependencies,
  attach: StartContext['attach'],
): Promise<void> {
  const started = Promise.withResolvers<void>();
  let session: ExecSession | undefined;
  try {
    session = await openStreams(task, deps, started.promise);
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
  deps: AttachDependencies,
  started: Promise<void>,
): Promise<ExecSession> {
  const { engine } = deps;
  const { socket, head } = await engine.upgrade(`/containers/${containerId}/attach`, {
    what: 'attaching to the container',
    query: { stream: true, stdin: true, stdout: true, stderr: true },
  });
  const streams = new ProcessStreams({ socket, tty });
  streams.take(head);
  const { stdin, stdout, stderr, closed } = streams;
  let isKilled = false;
  const ended = closed.then(async () => {
    const isComplete = !isKilled && (await hasExited(containerId, deps));
    return { exitCode: isComplete ? 0 : 1, signal: 0, oomKilled: false };
  });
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
      isKilled = true;
      // Ctrl-D ends a shell that nobody can reach any longer, but not a migration.
      if (tty && socket.writable) socket.write('\x04');
      socket.destroy();
    },
    wait: () => ended,
  };
}

/** The output also ends when the daemon or the agent restarts. */
async function hasExited(containerId: string, { engine, clock }: AttachDependencies): Promise<boolean> {
  const isOver = async (): Promise<boolean> => {
    const request = { what: 'inspecting the container' };
    return !(await engine.read(ContainerInspect, 'GET', `/containers/${containerId}/json`, request)).State
      .Running;
  };
  return await poll({ clock }, exitReport, isOver).then(Boolean, (error: unknown) =>
    hasErrorCode(error, 'not-found'),
  );
}
