// SPDX-License-Identifier: MPL-2.0

/** Settings for the introduction tokens that admit new nodes. */
export interface IntroductionOptions {
  /**
   * `strict`: a new node needs a token or a certificate from the built-in CA. `warn`: a node with neither a token nor a
   * certificate is logged. `auto`: `warn` if ACLs are enabled, otherwise `none`.
   */
  readonly enforcement: 'auto' | 'none' | 'warn' | 'strict';
  readonly defaultTtlMs: number;
  readonly maxTtlMs: number;
}
