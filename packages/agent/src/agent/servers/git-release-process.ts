// SPDX-License-Identifier: MPL-2.0
// Runs `compose up` on a Git source's checkout, in a sandbox without a network. A socket is its only way to the API.

import { once } from 'node:events';
import { chmod, open } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import type { ArtifactDownloader } from '#artifact';
import { AppError, type Clock, type Timer } from '#base';
import { type GitReleaseReport, gitReleaseSocketName } from '#model';
import type { ComposeCheckout } from '#server';

/** Time in milliseconds in which a commit of a Git source must be built and submitted. Then it fails. */
const gitReleaseTimeoutMs = 3_600_000;
/** Time in milliseconds that a canceled process gets to stop its build. Then it is killed. */
const stopBuildMs = 10_000;
/** Maximum number of connections that the process has to the API. More are closed. */
const maxGitReleaseConnections = 32;

/** The checkout that a process releases, and what starts the process and serves its requests. */
interface ReleaseProcessParts {
  readonly directory: string;
  readonly downloader: ArtifactDownloader;
  readonly serveApi: (socket: Socket) => void;
  readonly clock: Clock;
}

/** Returns the function that releases a checkout. */
export const checkoutReleaser =
  ({ directory, downloader, serveApi, clock }: ReleaseProcessParts): ComposeCheckout['release'] =>
  async (request, { signal, onReport }) => {
    await using _socket = await listenIn(directory, serveApi);
    signal.throwIfAborted();
    const session = await downloader.openOffline('cli/git-release/release-worker', directory);
    let killing: Timer | undefined;
    const cancel = (): void => {
      session.stdin.end();
      killing ??= clock.after(stopBuildMs, () => session.kill());
    };
    let failure: unknown;
    const fail = (error: unknown): void => {
      failure ??= error;
      cancel();
    };
    const timer = clock.after(gitReleaseTimeoutMs, () =>
      fail(new AppError('limit', `it was not built within ${gitReleaseTimeoutMs / 60_000} minutes`)),
    );
    let errorOutput = '';
    session.stderr.on('data', (data: Buffer) => {
      errorOutput = (errorOutput + data.toString('utf8')).slice(0, 500);
    });

    signal.addEventListener('abort', cancel, { once: true });
    try {
      session.stdin.write(`${JSON.stringify(request)}\n`);
      if (signal.aborted) cancel();
      let hasStarted = false;
      for await (const line of createInterface({ input: session.stdout })) {
        hasStarted = true;
        if (!failure) await onReport(JSON.parse(line) as GitReleaseReport).catch(fail);
      }
      const { exitCode } = await session.wait();
      if (failure) throw failure;
      if (exitCode === 0) return;
      throw hasStarted
        ? new AppError(
            'limit',
            `reading its files ended with exit code ${exitCode}, probably for lack of memory`,
          )
        : new AppError('unavailable', `this server could not start its sandbox: ${errorOutput.trim()}`);
    } finally {
      signal.removeEventListener('abort', cancel);
      timer.cancel();
      killing?.cancel();
      session.kill();
      await session.wait();
    }
  };

/** Opens the API's socket in a directory that only the sandbox's user can enter. */
async function listenIn(directory: string, serve: (socket: Socket) => void): Promise<AsyncDisposable> {
  // The directory's own path may exceed the limit for that of a socket.
  const handle = await open(directory, 'r');
  const path = `/proc/self/fd/${handle.fd}/${gitReleaseSocketName}`;
  const server = createServer(serve);
  server.maxConnections = maxGitReleaseConnections;
  const close = async (): Promise<void> => {
    server.close();
    await handle.close();
  };
  try {
    await once(server.listen(path), 'listening');
    await chmod(path, 0o666);
  } catch (error) {
    await close();
    throw error;
  }
  return { [Symbol.asyncDispose]: close };
}
