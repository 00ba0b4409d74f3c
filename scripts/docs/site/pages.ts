// SPDX-License-Identifier: MPL-2.0
// Converts the repository's Markdown into the pages and the sidebar of the documentation site.

import { posix } from 'node:path';

/** The page that becomes the site's home page and defines its sidebar. */
export const indexPage = 'docs/README.md';

export interface SitePage {
  readonly text: string;
  /** Linked files that are not pages: their path among the staged files, by their path in the repository. */
  readonly files: ReadonlyMap<string, string>;
}

export interface SidebarItem {
  readonly text: string;
  readonly link?: string;
  readonly items?: SidebarItem[];
}

/** Where a page or an image of the repository is on the site. `docs/` is the site's root. */
export function sitePath(path: string): string {
  const moved = path.includes('/') ? path.replace(/^docs\//, '') : `project/${path}`;
  return moved.replace(/(^|\/)README\.md$/, '$1index.md');
}

/** Matches code first, so that comments and links inside code stay as they are. */
const codeCommentOrLink =
  /^\s*```[\s\S]*?^\s*```|`[^`\n]*`|(<!--[\s\S]*?-->|<\/?sub>)|\]\(([^)\s#]+)(#[^)\s]*)?\)/gm;

/** Rewrites a page's relative links for the site's layout, and drops its comments and `<sub>` tags. `fileOf` resolves a link target to a file. */
export function sitePage(path: string, text: string, fileOf: (path: string) => string): SitePage {
  const files = new Map<string, string>();
  const here = posix.dirname(sitePath(path));
  const rewritten = text.replaceAll(
    codeCommentOrLink,
    (match, comment?: string, target?: string, anchor = '') => {
      if (comment !== undefined) return '';
      if (target === undefined || /^[a-z]+:/.test(target)) return match;
      const file = fileOf(posix.join(posix.dirname(path), target));
      const isImage = /\.(png|svg|jpg|gif)$/.test(file);
      if (isImage) files.set(file, sitePath(file));
      if (isImage || file.endsWith('.md')) return `](./${posix.relative(here, sitePath(file))}${anchor})`;
      // Browsers display a file that ends in .txt instead of downloading it.
      files.set(file, `public/files/${file}.txt`);
      return `](/files/${file}.txt)`;
    },
  );
  return { text: rewritten, files };
}

/** Builds the sidebar from the index page: a group per heading, and an entry per table row that starts with a link. */
export function sidebarOf(index: string): SidebarItem[] {
  const sections: SidebarItem[] = [];
  let section: SidebarItem[] = [];
  let group = section;
  for (const line of index.split('\n')) {
    const [, level, heading = ''] = /^(##|###) (.+)/.exec(line) ?? [];
    const [, text, target = ''] = /^\| \[([^\]]+)\]\(([^)]+)\)/.exec(line) ?? [];
    if (level !== undefined) {
      group = [];
      (level === '##' ? sections : section).push({ text: heading, items: group });
      if (level === '##') section = group;
    } else if (text !== undefined) {
      group.push({ text, link: `/${sitePath(posix.join(posix.dirname(indexPage), target))}` });
    }
  }
  return sections;
}
