// SPDX-License-Identifier: MPL-2.0
// Entry of the worker thread that parses large job files and Git sources. Does nothing when it is loaded elsewhere.

import { serveWorkerRequest } from '#hcl';
import { parseInWorker } from './parse-async.ts';
import { type RepositoryInput, readRepository } from './repository.ts';

serveWorkerRequest((input) =>
  Object.hasOwn(input as object, 'checkout')
    ? readRepository(input as RepositoryInput)
    : parseInWorker(input),
);
