// SPDX-License-Identifier: MPL-2.0
import { soleWriterCanaryErrors, volumeWriterErrors, volumeWriterWarnings } from '#model';
import type { AdmissionRule } from '../rule.ts';

/** Admission rule: a single-writer volume has one writer. A new count or a revert must pass it too. */
export const volumeWritersRule: AdmissionRule = {
  name: 'volume writers',
  check: (job) => ({
    errors: volumeWriterErrors(job),
    warnings: (job.TaskGroups ?? []).flatMap((group) => volumeWriterWarnings(job, group)),
  }),
};

/** Admission rule: a volume's only writer has no canary. A scaled or reverted job is updated without it. */
export const soleWriterCanaryRule: AdmissionRule = {
  name: 'sole writer canary',
  skipForDerivedJobs: true,
  check: (job) => ({ errors: soleWriterCanaryErrors(job) }),
};
