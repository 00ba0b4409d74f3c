// SPDX-License-Identifier: MPL-2.0
// The Task API: a Unix socket in each task's secrets directory that leads to the agent's HTTP API. Callers still need a
// token.

import { constants } from 'node:fs';
import { type FileHandle, lchown, open, unlink } from 'node:fs/promises';
import { createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { AppError, type Logger, SafeDir, type SafeOwner } from '#base';
import type { TaskContext } from '../task/task-hook.ts';
import { CatalogPorts } from './catalog-ports.ts';

/** Maximum number of concurrent connections to each of a task's sockets: the Task API, Consul's API and the SPIFFE Workload API. Further ones are closed. */
const maxTaskConnections = 32;

const apiSocketName = 'api.sock';
/**
 * File name of the Unix socket, in the secrets directory of a task, that serves the agent's Consul API.
 */
export const consulSocketName = 'consul.sock';
type Serve = (socket: Socket, api: 'nomad' | 'consul') => void;
const othersMayWrite = 0o002;

/** The task that a socket belongs to. */
type SocketOf = Pick<TaskContext, 'alloc' | 'task'>;

interface OpenSocket {
  readonly server: Server;
  /** Stays open with the socket, because closing the server unlinks a path that goes through this handle. */
  readonly directory: FileHandle;
  readonly connections: Set<Socket>;
}

/** Serves the agent's HTTP API on a Unix socket in each task's secrets directory. */
export class TaskApi {
  readonly catalogPorts: CatalogPorts;
  /** Returns the address of the catalog's plain HTTP API on the host's network, if it has one. */
  readonly catalogAddress: (() => string | undefined) | undefined;
  readonly #serve: Serve;
  readonly #log: Logger;
  readonly #open = new Map<string, OpenSocket>();

  constructor(dependencies: {
    readonly serve: Serve;
    readonly log: Logger;
    readonly catalogAddress?: TaskApi['catalogAddress'];
  }) {
    this.catalogPorts = new CatalogPorts((socket) => dependencies.serve(socket, 'consul'), dependencies.log);
    this.catalogAddress = dependencies.catalogAddress;
    this.#serve = dependencies.serve;
    this.#log = dependencies.log;
  }

  /** Opens a task's socket, before each start and after recovery. A failure is logged, and the task runs without it. */
  async open(
    of: SocketOf & Pick<TaskContext, 'allocDir'>,
    owner: SafeOwner | null,
    socketName = apiSocketName,
    serve = (socket: Socket): void =>
      this.#serve(socket, socketName === consulSocketName ? 'consul' : 'nomad'),
  ): Promise<void> {
    const secretsDir = of.allocDir.secretsDir(of.task.Name);
    const key = keyOf(of, socketName);
    this.#close(key);
    try {
      // Use a directory handle: the path may exceed the socket path limit, and the task may have replaced it with a link.
      const flags = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;
      const directory = await open(secretsDir, flags);
      try {
        this.#open.set(key, await this.#listen(directory, socketName, serve));
      } catch (error) {
        await directory.close();
        throw error;
      }
      if (owner) await lchown(join(selfPath(directory), socketName), owner.uid, owner.gid);
      // The task's user is unknown, but only the task can reach this directory.
      else if (((await directory.stat()).mode & othersMayWrite) !== 0)
        await new SafeDir(secretsDir).setAttributes(socketName, { mode: 0o666 });
    } catch (error) {
      this.#log.warn('failed to open the Task API socket', {
        task: key,
        reason: AppError.from(error).message,
      });
    }
  }

  close(of: SocketOf, socketName = apiSocketName): void {
    this.#close(keyOf(of, socketName));
  }

  closeAll(): void {
    this.catalogPorts.closeAll();
    for (const key of [...this.#open.keys()]) this.#close(key);
  }

  #close(key: string): void {
    const known = this.#open.get(key);
    if (!known) return;
    this.#open.delete(key);
    known.server.close();
    for (const socket of known.connections) socket.destroy();
    void known.directory.close().catch(() => {});
  }

  async #listen(
    directory: FileHandle,
    socketName: string,
    serve: (socket: Socket) => void,
  ): Promise<OpenSocket> {
    const path = join(selfPath(directory), socketName);
    await unlink(path).catch(() => {});
    const connections = new Set<Socket>();
    const server = createServer((socket) => {
      connections.add(socket);
      socket.once('close', () => connections.delete(socket));
      serve(socket);
    });
    server.maxConnections = maxTaskConnections;
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(path, resolve);
    });
    server.on('error', (error) => this.#log.warn('the API socket of a task failed', { error }));
    server.unref();
    return { server, connections, directory };
  }
}

const keyOf = ({ alloc, task }: SocketOf, socketName: string): string =>
  `${alloc.ID}/${task.Name}/${socketName}`;

const selfPath = (directory: FileHandle): string => `/proc/self/fd/${directory.fd}`;
