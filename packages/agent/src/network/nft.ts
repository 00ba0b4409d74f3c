// SPDX-License-Identifier: MPL-2.0
// Applies nftables tables to a host, and reads them back.

import { isDeepStrictEqual } from 'node:util';
import { type HostCommand, mustRun, type RunHostCommand } from './host-command.ts';
import { isTableListed, type NftTable, nftChanges, nftRefill, nftRemoval } from './nft-table.ts';

/** Returns the command that runs an nftables script as one transaction. */
export const nftCommand = (input: string): HostCommand => ({ file: 'nft', args: ['-f', '-'], input });

/** One of the agent's nftables tables on a host. It applies only the changes while it knows what the host has. */
export class HostNftTable {
  readonly #run: RunHostCommand;
  readonly #name: string;
  readonly #isTerse: boolean;
  #applied: NftTable | undefined;
  /** Each chain as it was first listed after its last change. nft rewords rules, so they can't be compared with the input. */
  readonly #listedChains = new Map<string, string>();

  /** With `isTerse`, the elements of sets are not read back, so they may change. */
  constructor(run: RunHostCommand, name: string, { isTerse = false } = {}) {
    this.#isTerse = isTerse;
    this.#run = run;
    this.#name = name;
  }

  get isApplied(): boolean {
    return this.#applied !== undefined;
  }

  async apply(table: NftTable): Promise<void> {
    await this.#commit(table, nftChanges(this.#name, this.#applied, table));
  }

  /** Like `apply`, but it doesn't delete a table with unknown content. It fails if that declares a set or chain differently. */
  async applyInPlace(table: NftTable): Promise<void> {
    const listing = this.#applied ? '' : await this.#list();
    if (listing === '') await this.apply(table);
    else await this.#commit(table, nftRefill(this.#name, listing, table));
  }

  async #commit(table: NftTable, input: string): Promise<void> {
    for (const name of this.#listedChains.keys())
      if (!this.#applied || !isDeepStrictEqual(this.#applied.chains.get(name), table.chains.get(name)))
        this.#listedChains.delete(name);
    this.forget();
    if (input !== '') await mustRun(this.#run, nftCommand(input));
    this.#applied = table;
  }

  async isIntact(): Promise<boolean> {
    return this.matches(await this.#list());
  }

  /** Returns '' if the table is missing or can't be listed. */
  async #list(): Promise<string> {
    const args = [...(this.#isTerse ? ['--terse'] : []), `list table ${this.#name}`];
    const { exitCode, stdout } = await this.#run({ file: 'nft', args });
    return exitCode === 0 ? stdout : '';
  }

  /** Whether a listing of this table shows what was last applied. */
  matches(listing: string): boolean {
    const expected = this.#applied && this.#isTerse ? { ...this.#applied, sets: new Map() } : this.#applied;
    if (!expected || !isTableListed(expected, listing)) return false;
    return [...listing.matchAll(/^\tchain (\S+)\s(?:(?!^\tchain ).)*?^\t\}/gms)].every(
      ([listed, name = '']) => {
        if (!this.#listedChains.has(name)) this.#listedChains.set(name, listed);
        return this.#listedChains.get(name) === listed;
      },
    );
  }

  async remove(): Promise<void> {
    this.forget();
    await mustRun(this.#run, nftCommand(nftRemoval(this.#name)));
  }

  /** Makes the next `apply` replace the whole table. */
  forget(): void {
    this.#applied = undefined;
  }
}
