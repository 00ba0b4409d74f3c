// SPDX-License-Identifier: MPL-2.0

export interface IntroductionOptions {
  /**
   * `strict`: each new node needs a token, unless the region's own CA has certified it. `warn`: who comes with neither
   * token nor certificate is logged. `auto`: as `warn` where ACLs are on, else as `none`.
   */
  readonly enforcement: 'auto' | 'none' | 'warn' | 'strict';
  readonly defaultTtlMs: number;
  readonly maxTtlMs: number;
}
