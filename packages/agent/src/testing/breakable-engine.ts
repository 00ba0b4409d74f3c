// SPDX-License-Identifier: MPL-2.0
// A state engine whose writes a test can make fail.

import { AppError } from '#base';
import { type Batch, type CommitOutcome, MemoryEngine } from '#engine';

/** An engine that fails commits to the rows that match `broken`. */
export class BreakableEngine extends MemoryEngine {
  broken: RegExp | undefined;
  failures = 0;

  override commit(batch: Batch): Promise<CommitOutcome> {
    if (batch.changes.some(({ key }) => this.broken?.test(key))) {
      this.failures += 1;
      return Promise.reject(new AppError('internal', 'no space left on device'));
    }
    return super.commit(batch);
  }
}
