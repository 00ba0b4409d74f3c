// SPDX-License-Identifier: MPL-2.0
// Translates messages about a job into the terms of a Compose project. Admission, the scheduler and the drivers write
// them for all jobs, in Nomad's terms. Pure.

const terms: readonly (readonly [RegExp, string])[] = [
  // The name that "serai image list" shows.
  [/serai\.invalid\/([\w.-]+\/[\w.-]+(?::[\w.-]+)?)(?:@sha256:[0-9a-f]+)?/g, '$1'],
  [/\btask ("[\w.-]+") in group "[\w.-]+"/g, 'service $1'],
  [/\b(?:Task [Gg]roup|Group(?= "))/g, 'Service'],
  [/\b(?:[Jj]ob )?task group\b|\bgroup(?=s? ")/g, 'service'],
  [/\bunhealthy allocations\b/g, 'unhealthy instances'],
  [/\bno stable job version to auto revert to\b/g, 'no earlier release to go back to'],
  [/\b(?:stable )?job version \d+/g, 'the last successful release'],
];

/** Rewrites a message to name services and releases instead of groups, job versions and internal image references. */
export const inProjectTerms = (message: string): string =>
  terms.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), message);
