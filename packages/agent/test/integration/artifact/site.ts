// SPDX-License-Identifier: MPL-2.0
// A local web server with the files that the tests download, and a directory for it.

import { execFileSync } from 'node:child_process';
import { lstatSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';

export type Page = string | Buffer | ((request: IncomingMessage, response: ServerResponse) => void);

export interface Site {
  readonly url: string;
  /** Pages by path. */
  readonly pages: Map<string, Page>;
}

export async function openSite(
  t: TestContext,
  pages: Readonly<Record<string, Page>> = {},
  address = '127.0.0.1',
): Promise<Site> {
  const all = new Map(Object.entries(pages));
  const server = createServer((request, response) => {
    const page = all.get((request.url ?? '').split('?')[0] ?? '') ?? all.get('*');
    if (typeof page === 'function') page(request, response);
    else response.writeHead(page === undefined ? 404 : 200).end(page);
  });
  await new Promise<void>((resolve) => server.listen(0, address, resolve));
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  return { url: `http://${address}:${(server.address() as AddressInfo).port}`, pages: all };
}

export function makeFolder(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'serai-artifact-'));
  t.after(() => rmSync(folder, { recursive: true, force: true, maxRetries: 10 }));
  return folder;
}

/** Serves /repo.git over git's dumb protocol, and returns its two commits. The first has the tag v1. */
export function makeRepository(t: TestContext, site: Site, submoduleUrl?: string): string[] {
  const folder = makeFolder(t);
  const git = (...args: string[]): string =>
    execFileSync('git', ['-c', 'user.name=n', '-c', 'user.email=e@x.test', '-C', folder, ...args], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    }).trim();
  git('init', '--quiet', '--initial-branch=main');
  mkdirSync(join(folder, 'dir'));
  const commits = ['one', 'two'].map((text) => {
    writeFileSync(join(folder, 'dir/file'), text);
    git('add', '.');
    git('commit', '--quiet', '-m', text);
    if (text === 'one') git('tag', 'v1');
    return git('rev-parse', 'HEAD');
  });
  if (submoduleUrl !== undefined) {
    writeFileSync(join(folder, '.gitmodules'), `[submodule "sub"]\npath = sub\nurl = ${submoduleUrl}\n`);
    git('add', '.');
    git('update-index', '--add', '--cacheinfo', `160000,${commits[0]},sub`);
    git('commit', '--quiet', '-m', 'submodule');
  }
  git('update-server-info');
  for (const name of readdirSync(join(folder, '.git'), { recursive: true }).map(String)) {
    const path = join(folder, '.git', name);
    if (lstatSync(path).isFile()) site.pages.set(`/repo.git/${name}`, readFileSync(path));
  }
  return commits;
}
