// SPDX-License-Identifier: MPL-2.0
import { isNomadNode, jobMistakes } from '#model';
import type { AdmissionRule } from '../rule.ts';
import { storedJobOf } from '../stored-tasks.ts';

/** Maximum number of errors, and of warnings, about one job's settings that lose data or can never work. */
const maxMistakes = 50;

/**
 * Admission rule: a job may have no setting that loses data or can never work. One that the stored job has too is only a
 * warning, so that the job can still be updated.
 */
export const mistakesRule: AdmissionRule = {
  name: 'mistakes',
  skipForDerivedJobs: true,
  *check(job, { state }) {
    const found = yield* jobMistakes(job);
    if (found.length === 0) return {};
    const stored = storedJobOf(state, job);
    const known = new Set((stored ? yield* jobMistakes(stored) : []).map(({ text }) => text));
    const hasNomad = [...state.nodes()].some(isNomadNode);
    const errors: string[] = [];
    const warnings: string[] = [];
    for (const { text, worksOnNomad } of found)
      (known.has(text) || (worksOnNomad && hasNomad) ? warnings : errors).push(text);
    return { errors: errors.slice(0, maxMistakes), warnings: warnings.slice(0, maxMistakes) };
  },
};
