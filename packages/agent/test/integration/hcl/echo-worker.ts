// SPDX-License-Identifier: MPL-2.0
// A worker thread for worker.test.ts that behaves as its input specifies.

import { AppError } from '#base';
import { serveWorkerRequest } from '#hcl';

serveWorkerRequest((input) => {
  if (input === 'fail') throw new AppError('invalid', 'no good');
  if (input === 'hang') for (;;);
  if (input === 'grow') {
    const all: unknown[] = [];
    for (;;) all.push(new Array(1000).fill({}));
  }
  return { got: input };
});
