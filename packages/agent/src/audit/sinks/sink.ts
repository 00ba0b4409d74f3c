// SPDX-License-Identifier: MPL-2.0
// The interface of audit log destinations (sinks).

/** A destination for audit log lines. */
export interface Sink {
  readonly name: string;
  open(): Promise<void>;
  /**
   * Writes whole lines. After a rejection, the next call starts with the same lines, and the sink must skip the part
   * that it already wrote.
   */
  write(lines: readonly string[]): Promise<void>;
  /** Resolves when what was written survives a loss of power. */
  sync(): Promise<void>;
  /** Reopens a file that was moved or removed externally. */
  reopen(): Promise<void>;
  close(): Promise<void>;
}
