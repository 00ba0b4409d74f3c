// SPDX-License-Identifier: MPL-2.0
// The contract between pages and the application frame.

import type { OptionalFeature } from '@serai/api';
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
  /** `more` is listed under "More". `search` is found by the global search, but not listed in the menu. */
  readonly group: 'top' | 'run' | 'cluster' | 'access' | 'more' | 'search';
  /** The entry is under "More" until this feature is in use. */
  readonly feature?: OptionalFeature;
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
  /** The path of the menu entry that the page belongs under, unless its own path starts with that. */
  readonly under?: string;
}
