// SPDX-License-Identifier: MPL-2.0
// Entry point of the sandboxed process that releases one commit of a Git source. Its argument is its working directory.

import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { ApiClient } from '@serai/api';
import { systemClock as clock } from '#base';
import { type GitReleaseReport, type GitReleaseRequest, gitReleaseSocketName } from '#model';
import { NodeTransport } from '../connection/node-transport.ts';
import { withRateLimitRetries } from '../connection/rate-limit-retry.ts';
import { releaseCommit } from './release-commit.ts';

const report = (line: GitReleaseReport): void => {
  process.stdout.write(`${JSON.stringify(line)}\n`);
};

const [, , directory = ''] = process.argv;
// It runs no other program. Git would read its configuration from the repository's files.
process.env['PATH'] = '/nonexistent';

const input = createInterface({ input: process.stdin });
const canceled = new AbortController();
const { signal } = canceled;
input.once('close', () => canceled.abort());
const request = JSON.parse((await once(input, 'line', { signal }))[0]) as GitReleaseRequest;

const address = `unix://${join(directory, gitReleaseSocketName)}`;
const connection = new NodeTransport({ address });
const transport = withRateLimitRetries(connection.send, { clock, signal, ui: { warn: () => {} } });
const client = new ApiClient({ namespace: request.namespace, token: request.token }, { transport });
await releaseCommit(request, { root: join(directory, 'content'), client, address, clock, signal, report });
connection.close();
process.stdin.destroy();
