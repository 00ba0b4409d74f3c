// SPDX-License-Identifier: MPL-2.0
// The navigation menu.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { Icon } from '../design/index.ts';
import { useLive } from '../live/index.ts';
import { frameStrings as strings } from '../strings/frame.ts';
import { to } from './location.ts';
import type { MenuItem, PageEntry } from './page.ts';

const groups = ['top', 'run', 'cluster', 'access'] as const;
/** Milliseconds between two requests for the features in use. A change made in this tab repeats it at once. */
const featuresEveryMs = 60_000;

interface NavigationProps {
  readonly pages: readonly PageEntry[];
  readonly current: PageEntry | undefined;
}

/** Lists the pages by group. Those of unused features are under "More". */
export function Navigation({ pages, current }: NavigationProps): JSX.Element {
  const used = useLive(routes.overview.features, {}, { everyMs: featuresEveryMs }).value ?? [];
  const entriesOf = (group: MenuItem['group']): PageEntry[] =>
    pages.filter(
      ({ menu }) => group === (menu?.feature && !used.includes(menu.feature) ? 'more' : menu?.group),
    );
  const more = entriesOf('more');
  return (
    <nav class="menu" aria-label={strings.navigation}>
      {groups.map((group) => {
        const entries = entriesOf(group);
        if (entries.length === 0) return null;
        return (
          <section key={group}>
            {group !== 'top' && <h2>{strings.groups[group]}</h2>}
            <Links pages={entries} current={current} />
          </section>
        );
      })}
      {more.length > 0 && (
        <details>
          <summary>
            <Icon name="right" />
            {strings.groups.more}
          </summary>
          <Links pages={more} current={current} />
        </details>
      )}
    </nav>
  );
}

function Links({ pages, current }: NavigationProps): JSX.Element {
  return (
    <>
      {pages.map((page) => (
        <a key={page.path} href={to(page.path)} aria-current={isWithin(page, current) ? 'page' : undefined}>
          {page.menu && <Icon name={page.menu.icon} />}
          {page.title}
        </a>
      ))}
    </>
  );
}

/** Whether the current page belongs under a menu entry, as `jobs/:job*@:namespace` does under `jobs`. */
function isWithin(entry: PageEntry, current: PageEntry | undefined): boolean {
  const path = current?.under ?? current?.path;
  return entry.path === path || (entry.path !== '' && path?.startsWith(`${entry.path}/`) === true);
}
