// SPDX-License-Identifier: MPL-2.0

import type { Secret } from '#base';

/** A `log_sink` block of the client's configuration: a receiver to which task logs are shipped. */
export interface LogSinkOptions {
  /** `syslog` or `otlp`. */
  readonly type: string;
  readonly address: string;
  /** Empty for the system's CAs. */
  readonly caFile: string;
  /** The `Authorization` header of OTLP requests. */
  readonly authorization: Secret | null;
  /** Empty for all. */
  readonly namespaces: readonly string[];
}
