// SPDX-License-Identifier: MPL-2.0
// The contract between pages and the application frame.

import type { ComponentType } from 'preact';
import type { IconName } from '../design/index.ts';

/** The props that the web UI's router passes to every page component. */
export interface PageProps {
  /** Values of the parameters in the page's path pattern. */
  readonly params: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
}

/** A lazily loaded JavaScript module that exports the component of one web UI page. */
export interface PageModule {
  readonly Page: ComponentType<PageProps>;
}

/** A page's entry in the web UI's navigation menu. `key` is its keyboard shortcut, pressed after `g`. */
export interface MenuItem {
  /** `search` is found by the global search, but not listed in the menu. */
  readonly group: 'top' | 'run' | 'cluster' | 'access' | 'search';
  readonly icon: IconName;
  readonly key?: string;
  /** Actions in the syntax of `acl explain`. The menu omits the entry if the token is denied all of them. */
  readonly needs?: readonly string[];
}

/** One page in the web UI's route table: its URL path pattern, title, code loader and menu entry. */
export interface PageEntry {
  /** Path pattern below /ui/. See `findPage`. */
  readonly path: string;
  readonly title: string;
  /** Loads the page's chunk. */
  readonly load: () => Promise<PageModule>;
  readonly menu?: MenuItem;
}
