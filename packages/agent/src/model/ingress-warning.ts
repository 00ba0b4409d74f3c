// SPDX-License-Identifier: MPL-2.0
// A warning that the servers give and the CLI recognizes.

/** The warning for a job with ingress tags in a region without an ingress node. */
export const noIngressNodeWarning =
  'the job has ingress tags, but no node serves the ingress: add "ingress { enabled = true }" to a client\'s configuration';
