// SPDX-License-Identifier: MPL-2.0
// Computes the diffs of a job's history, and bounds the size of the history.

import type { Job, JobDiff } from '@serai/api';
import { AppError, runCooperatively, Semaphore, type SlicedWork } from '#base';
import { diffInSlices, jobBytes } from '#model';

/** Maximum total size in bytes of the job versions in one response. Requests for more get a 400. */
const maxHistoryBytes = 128 * 1024 * 1024;
/**
 * Maximum total size in bytes of the job versions that one request compares, counting both sides of each diff. Requests
 * for more get a 400.
 */
const maxComparedBytes = 32 * 1024 * 1024;
/**
 * Maximum number of values, such as tags and arguments, in the job versions that one request compares, counting both
 * sides of each diff. Requests for more get a 400.
 */
const maxComparedValues = 1_000_000;
/** Comparisons above this size run one at a time. */
const largeComparisonBytes = 1024 * 1024;

type Pair = readonly [old: Job, next: Job];

const mebibytes = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20)} MiB`;
const totalBytes = (jobs: readonly Job[]): number => jobs.reduce((sum, job) => sum + jobBytes(job), 0);

/** Counts the strings, numbers and other scalars in a value. Each can become an entry of a diff, however short it is. */
function countValues(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 1;
  return Object.values(value).reduce((sum: number, each) => sum + countValues(each), 0);
}

/**
 * Checks that a job's version history fits in one response.
 * @throws AppError `invalid` if the versions are too large
 */
export function checkHistorySize(versions: readonly Job[]): void {
  const bytes = totalBytes(versions);
  if (bytes > maxHistoryBytes)
    throw new AppError(
      'invalid',
      `the versions of the job have ${mebibytes(bytes)}, and the limit is ${mebibytes(maxHistoryBytes)}; remove tags from old versions`,
    );
}

/** Computes the diffs between job versions, running large comparisons one at a time. */
export class VersionDiffs {
  readonly #large = new Semaphore(1);

  /**
   * Compares each version to `base`, or to its predecessor if there is no base.
   * @throws AppError `invalid` if the versions are too large to compare
   */
  async compute(versions: readonly Job[], base: Job | undefined, signal: AbortSignal): Promise<JobDiff[]> {
    const pairs = versions.flatMap((job, i): Pair[] => {
      const old = base ?? versions[i + 1];
      return old ? [[old, job]] : [];
    });
    const bytes = totalBytes(pairs.flat());
    if (bytes > maxComparedBytes)
      throw new AppError(
        'invalid',
        `the versions of the job are too large to compare: ${mebibytes(bytes)}, and the limit is ${mebibytes(maxComparedBytes)}; request them without diffs`,
      );
    if (countValues(pairs) > maxComparedValues)
      throw new AppError(
        'invalid',
        `the versions of the job are too large to compare: they have more than ${maxComparedValues} values; request them without diffs`,
      );
    const work = () => runCooperatively(diffAll(pairs));
    return await (bytes > largeComparisonBytes ? this.#large.run(signal, work) : work());
  }
}

function* diffAll(pairs: readonly Pair[]): SlicedWork<JobDiff[]> {
  const diffs: JobDiff[] = [];
  for (const [old, next] of pairs) {
    diffs.push(yield* diffInSlices(old, next, true));
    yield;
  }
  return diffs;
}
