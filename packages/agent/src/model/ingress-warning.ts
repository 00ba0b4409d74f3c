// SPDX-License-Identifier: MPL-2.0
// Warnings that the servers give and the CLI recognizes. Nomad's format has room only for their text.

/** The warning for a job with ingress tags in a region without an ingress node. */
export const noIngressNodeWarning =
  'the job has ingress tags, but no node serves the ingress: add "ingress { enabled = true }" to a client\'s configuration';

const notInEffectPrefix = 'Not in effect: ';

/** Marks a warning about something that is stored as requested, but does not work. */
export const notInEffect = (warning: string): string => notInEffectPrefix + warning;

/** Whether a list of warnings has one that `notInEffect` has marked, so that the command exits with 2. */
export const isPartlyInEffect = (warnings: string): boolean => warnings.includes(notInEffectPrefix);
