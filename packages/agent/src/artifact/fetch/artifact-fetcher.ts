// SPDX-License-Identifier: MPL-2.0
// Entry point of the process that downloads one artifact inside a sandbox (../sandbox.ts). It reads the request from
// standard input. Its arguments are the working directory and a private directory for keys.

import { text } from 'node:stream/consumers';
import { AppError, systemClock } from '#base';
import type { FetchReport, FetchRequest } from '../protocol.ts';
import { fetchArtifact } from './fetch.ts';

const report = (line: FetchReport): void => {
  process.stdout.write(`${JSON.stringify(line)}\n`);
};

try {
  const request = JSON.parse(await text(process.stdin)) as FetchRequest;
  const [, , directory = '', privateDir = ''] = process.argv;
  await fetchArtifact(request, directory, { clock: systemClock, report, privateDir });
  report({ kind: 'done' });
} catch (error) {
  const { code, message } = AppError.from(error);
  report({ kind: 'failed', code, message });
}
