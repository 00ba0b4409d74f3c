// SPDX-License-Identifier: MPL-2.0
// The public names that users' programs may rely on, taken from the reference pages. Other tests check those pages
// against the code.

/** For each reference page, a function that extracts its names. */
const readers: Readonly<Record<string, (text: string) => readonly string[]>> = {
  cli: (text) => [...commands(text), ...exitCodes(text)],
  configuration: (text) => underHeadings(text, /^\| `([^`]+)`/, /^## (.+)/),
  'http-api': (text) => [...text.matchAll(/^\| ([A-Z ]+) \| `(\/v1[^`]*)`/gm)].flatMap(routes),
  metrics: (text) => [...text.matchAll(/`((?:nomad|serai)[._][\w.<>]+)`/g)].map(([, name = '']) => name),
};

export const referencePages: readonly string[] = Object.keys(readers);

/** Returns the sorted names, each as a line such as `cli job run -detach`. */
export function offeredNames(pages: Readonly<Record<string, string>>): readonly string[] {
  const names = Object.entries(readers).flatMap(([page, read]) =>
    read(pages[page] ?? '').map((name) => `${page} ${name}`),
  );
  return [...new Set(names)].sort();
}

/**
 * Returns the names that the changelog's newest section does not mention. It mentions a name if it has the name's last
 * word, such as the flag, the key or the route's path.
 */
export function unmentioned(names: readonly string[], changelog: string): string[] {
  const [, newest = ''] = changelog.split(/^## /m);
  return names.filter((name) => !newest.includes(name.replace(/.* /, '').replace(/[=[].*/, '')));
}

function underHeadings(text: string, row: RegExp, heading: RegExp): string[] {
  let under = '';
  return text.split('\n').flatMap((line) => {
    under = heading.exec(line)?.[1] ?? under;
    const name = row.exec(line)?.[1];
    return name === undefined ? [] : [`${under.replaceAll('`', '')}: ${name}`];
  });
}

function commands(text: string): string[] {
  const flags = underHeadings(text, /^\| `(-[^`=\s]+)/, /^#+ (.+)/);
  const names = [...text.matchAll(/^#+ `?([a-z][a-z -]*)/gm)].map(([, name = '']) => name.trim());
  return [...flags, ...names];
}

/** Lists the general exit codes, and those that the help of each command names. */
function exitCodes(text: string): string[] {
  const common = [...text.matchAll(/^\| (\d+) \| /gm)].map(([, code]) => `exit ${code}`);
  let command = '';
  const own = text.split('\n\n').flatMap((paragraph) => {
    command = /^#+ `?([a-z][a-z -]*)/.exec(paragraph)?.[1] ?? command;
    if (command === '') return [];
    const sentences = paragraph.match(/\b(?:exits?\s+with|exit\s+code)[^.]*/gi) ?? [];
    return sentences
      .flatMap((each) => each.match(/\b\d+\b/g) ?? [])
      .map((code) => `exit ${code} of ${command}`);
  });
  return [...common, ...own];
}

function routes([, methods = '', path = '']: RegExpExecArray | RegExpMatchArray): string[] {
  return methods.split(' ').map((method) => `${method} ${path}`);
}
