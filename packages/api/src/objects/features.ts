// SPDX-License-Identifier: MPL-2.0
// The optional features that a cluster uses. Not in Nomad.

/** A feature that the web UI's menu lists only once it is in use. */
export type OptionalFeature =
  | 'git-sources'
  | 'jobs'
  | 'kv'
  | 'namespaces'
  | 'notifications'
  | 'sentinel'
  | 'servers'
  | 'volumes';
