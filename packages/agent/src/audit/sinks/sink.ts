// SPDX-License-Identifier: MPL-2.0
// The interface of audit log destinations (sinks).

export interface Sink {
  readonly name: string;
  open(): Promise<void>;
  /**
   * Whole lines. After a rejection it is called again with the same lines in front: what had got out already is
   * remembered by the sink and not written twice.
   */
  write(lines: readonly string[]): Promise<void>;
  /** Resolves when what was written survives a loss of power. */
  sync(): Promise<void>;
  /** Takes up a file that was moved or removed from outside. */
  reopen(): Promise<void>;
  close(): Promise<void>;
}
