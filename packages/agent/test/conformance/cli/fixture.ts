// SPDX-License-Identifier: MPL-2.0
// Parses test/fixtures/cli/commands.txt.

import { readFileSync } from 'node:fs';

export interface ExpectedFlag {
  readonly name: string;
  /** The flag's kind, as in FlagSpec. */
  readonly kind: string;
  readonly default: string | undefined;
}

export interface ExpectedCommand {
  readonly name: string;
  readonly flags: readonly ExpectedFlag[];
}

export interface ExpectedAlias {
  readonly name: string;
  readonly of: string;
  readonly how: 'shown' | 'hidden' | 'warning';
}

export interface Contract {
  readonly commands: readonly ExpectedCommand[];
  readonly general: readonly ExpectedFlag[];
  /** Commands without the general flags. */
  readonly local: readonly string[];
  readonly aliases: readonly ExpectedAlias[];
  /** Exit codes other than 0 and 1, by command. */
  readonly exits: ReadonlyMap<string, readonly string[]>;
}

function flagOf(text: string): ExpectedFlag {
  const [, name = '', kind = 'bool', fallback] = /^([\w-]+?)(?:=(\w+))?(?:\((.*)\))?$/.exec(text) ?? [];
  return { name, kind, default: fallback };
}

export function readContract(): Contract {
  const text = readFileSync(new URL('../../fixtures/cli/commands.txt', import.meta.url), 'utf8');
  const commands: ExpectedCommand[] = [];
  const local: string[] = [];
  const aliases: ExpectedAlias[] = [];
  const exits = new Map<string, readonly string[]>();
  let general: readonly ExpectedFlag[] = [];
  for (const line of text.split('\n').filter((one) => one !== '' && !one.startsWith('#'))) {
    const alias = /^(?:later|alias) (\S.*) = (\S.*?)(?:, (shown|hidden|warning))?$/.exec(line);
    if (alias) {
      const how = (alias[3] ?? 'shown') as ExpectedAlias['how'];
      aliases.push({ name: alias[1] ?? '', of: alias[2] ?? '', how });
      continue;
    }
    const at = line.indexOf(':');
    if (at < 0) throw new Error(`not understood: ${line}`);
    const head = line.slice(0, at);
    const words = line.slice(at + 1).match(/\S+/g) ?? [];
    if (head === 'general') general = words.map(flagOf);
    else if (head === 'local') local.push(words.join(' '));
    else if (head.startsWith('exit ')) exits.set(head.slice('exit '.length), words);
    else commands.push({ name: head.replace(/^later /, ''), flags: words.map(flagOf) });
  }
  return { commands, general, local, aliases, exits };
}
