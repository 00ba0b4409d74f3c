// SPDX-License-Identifier: MPL-2.0
// docs/reference/compose.md: what becomes of each key of the Compose specification.

import { type ComposeKeyRule, composeKeys, publicKeys } from '../../packages/agent/src/compose/index.ts';
import { type Sections, table } from './page.ts';

const shown = (path: string): string => `\`${path.replace('services.*.', '').replaceAll('.[]', '[]')}\``;

/** Keeps the prefix of a service's key if a top-level key in another row would otherwise look the same. */
const shownIn = (rule: ComposeKeyRule, path: string): string =>
  composeKeys.some((other) => other !== rule && other.paths.some((each) => `services.*.${each}` === path))
    ? `\`${path}\``
    : shown(path);

function rowsOf(wanted: ComposeKeyRule['support']): string[][] {
  return composeKeys
    .filter(({ support }) => support === wanted)
    .map((rule) => {
      const { paths, text, except = [] } = rule;
      return [
        [...new Set(paths.map((path) => shownIn(rule, path)))].join(', '),
        except.length > 0
          ? `${text} (${wanted === 'rejected' ? 'except' : 'no warning for'} ${except.map(shown).join(' or ')})`
          : text,
      ];
    });
}

/** Returns the generated tables of Compose keys. */
export function composeSections(): Sections {
  return {
    public: [...new Set(publicKeys.map(shown))].join(', '),
    honored: table(['Key', 'In the job'], rowsOf('honored')),
    swarm: table(['Key', 'In the job'], rowsOf('swarm')),
    rejected: table(['Key', 'Why, or what to do instead'], rowsOf('rejected')),
    warned: table(['Key', 'Warning'], rowsOf('warned')),
  };
}
