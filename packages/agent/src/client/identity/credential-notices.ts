// SPDX-License-Identifier: MPL-2.0
// The servers' notices that running tasks have lost credentials, because an operator has off-boarded a machine or a team.

import { Notifier } from '#base';

interface NoticeIndexes {
  readonly ReissueIndex?: number | undefined;
  readonly RecheckIndex?: number | undefined;
}

/** Passes on the notices that arrive while the agent runs. Tasks that it restores renew their credentials anyway. */
export class CredentialNotices {
  readonly #withdrawn = new Notifier();
  readonly #recheckers: (() => void)[] = [];
  #seen: { readonly reissue: number; readonly recheck: number } | undefined;
  #withdrawals = 0;

  /** How often all workload identities were withdrawn since the agent started. */
  get withdrawals(): number {
    return this.#withdrawals;
  }

  /** Takes the indexes of a server's response. One that lags behind changes nothing. */
  accept({ ReissueIndex: reissue = 0, RecheckIndex: recheck = 0 }: NoticeIndexes): void {
    const before = this.#seen ?? { reissue, recheck };
    this.#seen = { reissue: Math.max(before.reissue, reissue), recheck: Math.max(before.recheck, recheck) };
    if (reissue > before.reissue) {
      this.#withdrawals += 1;
      this.#withdrawn.notify();
    }
    if (recheck > before.recheck) this.recheck();
  }

  /** Has the Vault tokens of running tasks checked, and replaced if they were revoked. */
  recheck(): void {
    for (const listener of this.#recheckers) listener();
  }

  /** Resolves once there are more `withdrawals` than `known`. */
  async untilWithdrawn(known: number, signal: AbortSignal): Promise<void> {
    while (this.#withdrawals <= known) await this.#withdrawn.next(signal);
  }

  /** Calls `listener` whenever Vault tokens of running tasks may have been revoked. */
  onRecheck(listener: () => void): void {
    this.#recheckers.push(listener);
  }
}
