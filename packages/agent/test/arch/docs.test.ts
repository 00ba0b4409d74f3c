// SPDX-License-Identifier: MPL-2.0
// Checks the documentation: links resolve, commands and flags exist, and HCL examples load.

import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { test } from 'node:test';
import { systemRandom } from '#base';
import { parseNamespace } from '#jobspec';
import { parseExpectations, parsePolicy } from '../../src/acl/index.ts';
import { seededRandom } from '../../src/base/index.ts';
import { apiFlags } from '../../src/cli/api-flags.ts';
import { resolveCommand } from '../../src/cli/command-table.ts';
import { parseFlags } from '../../src/cli/flags.ts';
import { type ConfigFiles, checkConfig, loadConfig } from '../../src/config/index.ts';
import { parseIntentions, parseJob } from '../../src/jobspec/index.ts';
import { canonicalizeJob, validateJob } from '../../src/model/index.ts';
import { anchorsOf, type CodeBlock, codeBlocks, commandLines, links, pages } from './pages.ts';
import { root } from './sources.ts';

/** A lower count would mean that the scan looked in the wrong place. */
const leastPages = 15;
const leastCommands = 60;

const indexPage = 'docs/README.md';

const must = [
  'README.md',
  'ARCHITECTURE.md',
  'AGENTS.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
  'LICENSE',
  indexPage,
  'docs/compatibility.md',
  'docs/adr/README.md',
  'examples/README.md',
];

test('the standard project pages exist', () => {
  assert.deepEqual(
    must.filter((path) => !existsSync(join(root, path))),
    [],
  );
  assert.ok(pages().length >= leastPages, `found only ${pages().length} pages`);
  assert.match(readFileSync(join(root, 'LICENSE'), 'utf8'), /Mozilla Public License Version 2\.0/);
});

test('links lead to files and headings that exist', () => {
  const byPath = new Map(pages().map((page) => [page.path, page]));
  const wrong: string[] = [];
  for (const page of pages()) {
    for (const { target, anchor } of links(page)) {
      const path = target === '' ? page.path : normalize(join(dirname(page.path), target));
      if (!existsSync(join(root, path))) wrong.push(`${page.path}: ${target}`);
      const linked = byPath.get(path);
      if (anchor !== '' && linked && !anchorsOf(linked).has(anchor))
        wrong.push(`${page.path}: ${path}#${anchor}`);
    }
  }
  assert.deepEqual(wrong, []);
});

test('every page below docs is linked from another page', () => {
  const linked = new Set(
    pages().flatMap((page) => links(page).map(({ target }) => normalize(join(dirname(page.path), target)))),
  );
  const lonely = pages().filter(
    ({ path }) =>
      path.startsWith('docs/') && path !== indexPage && !linked.has(path) && !linked.has(`${dirname(path)}`),
  );
  assert.deepEqual(
    lonely.map(({ path }) => path),
    [],
  );
});

test('the index lists every guide', () => {
  const index = pages().find(({ path }) => path === indexPage);
  assert.ok(index);
  const listed = new Set(links(index).map(({ target }) => join('docs', target)));
  const guides = pages().filter(({ path }) => /^docs\/(guides|security)\//.test(path));
  assert.deepEqual(
    guides.map(({ path }) => path).filter((path) => !listed.has(path)),
    [],
  );
});

test('commands and flags on the pages exist', async () => {
  const wrong: string[] = [];
  let seen = 0;
  for (const page of pages()) {
    for (const { place, words } of commandLines(page)) {
      seen += 1;
      const problem = await problemOf(words);
      if (problem !== undefined) wrong.push(`${place}: serai ${words.join(' ')}: ${problem}`);
    }
  }
  assert.deepEqual(wrong, []);
  assert.ok(seen >= leastCommands, `found only ${seen} commands`);
});

/** Returns the error that the CLI would report for these arguments, as far as it can be determined without an agent. */
async function problemOf(words: readonly string[]): Promise<string | undefined> {
  if (/^--?(help|version|h|v)$/.test(words[0] ?? '')) return undefined;
  const found = resolveCommand(words);
  if (found.kind === 'group') {
    return found.unknown === undefined || /^-h/.test(found.unknown) ? undefined : 'no such subcommand';
  }
  if (found.kind === 'none') return 'no such command';
  if (found.kind === 'absent') return found.instead;
  if (found.rest.some((word) => /^--?h(elp)?$/.test(word))) return undefined;
  const command = await found.entry.load();
  const specs = command.usesApi ? { ...apiFlags, ...command.flags } : command.flags;
  try {
    const { args } = parseFlags(specs, found.rest, { anywhere: command.flagsAnywhere ?? false });
    const late = args.find((arg) => /^-\w/.test(arg));
    return late === undefined ? undefined : `${late} comes after an argument, so it is no flag`;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

test('problemOf accepts valid commands and reports invalid ones', async () => {
  assert.equal(await problemOf(['job', 'run', '-var', 'a=b', 'x.nomad.hcl']), undefined);
  assert.equal(await problemOf(['jbo', 'run']), 'no such command');
  assert.equal(await problemOf(['job', 'rnu']), 'no such subcommand');
  assert.match((await problemOf(['job', 'run', '-vra', 'x'])) ?? '', /-vra/);
  assert.match((await problemOf(['job', 'status', 'x', '-json'])) ?? '', /after an argument/);
});

/** Wraps HCL fragments in their enclosing blocks. For example, a ```hcl group fragment goes inside a group. */
const frames: Readonly<Record<string, (text: string) => string>> = {
  'hcl job': (text) =>
    `job "x" {\n${text}\ngroup "g" {\ntask "t" {\ndriver = "raw_exec"\nconfig {\ncommand = "x"\n}\n}\n}\n}`,
  'hcl group': (text) =>
    `job "x" {\ngroup "g" {\n${text}\ntask "t" {\ndriver = "raw_exec"\nconfig {\ncommand = "x"\n}\n}\n}\n}`,
  'hcl task': (text) => `job "x" {\ngroup "g" {\ntask "t" {\n${text}\n}\n}\n}`,
  hcl: (text) => text,
};

/** Parsers for the HCL blocks that are not jobs. */
const aclReaders: Readonly<Record<string, (text: string, source: { name: string }) => unknown>> = {
  'hcl namespace': (source, { name }) =>
    parseNamespace({ source, filename: name, json: false }, systemRandom),
  'hcl policy': parsePolicy,
  'hcl policy-test': parseExpectations,
  'hcl intentions': (source, { name }) =>
    parseIntentions({ source, filename: name, json: false }, seededRandom(1)),
};

function problemOfBlock(block: CodeBlock): string | undefined {
  if (block.info === 'hcl agent') {
    const files: ConfigFiles = { kind: () => 'file', list: () => [], read: () => Buffer.from(block.text) };
    const raw = loadConfig({ paths: ['shown.hcl'], flags: { dev: true } }, files);
    const network = { hostName: 'host', addresses: [], defaultInterface: '' };
    return checkConfig(raw, { network }).errors[0]?.detail;
  }
  const frame = frames[block.info];
  const read = aclReaders[block.info];
  if (!frame && !read) return `unknown kind of block "${block.info}"`;
  try {
    read?.(block.text, { name: 'shown.hcl' });
    if (!frame) return undefined;
    const parsed = parseJob(
      { source: frame(block.text), filename: 'shown.hcl' },
      { random: seededRandom(1) },
    );
    return validateJob(canonicalizeJob(parsed.job)).errors[0];
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

test('HCL on the pages loads', () => {
  const blocks = pages()
    .flatMap(codeBlocks)
    .filter(({ info }) => info.startsWith('hcl'));
  assert.ok(blocks.length >= 10, `found only ${blocks.length} blocks of HCL`);
  const wrong = blocks.flatMap((block) => {
    const problem = problemOfBlock(block);
    return problem === undefined ? [] : [`${block.page}:${block.line}: ${problem}`];
  });
  assert.deepEqual(wrong, []);
});

test('each example is explained in examples/README.md', () => {
  const page = readFileSync(join(root, 'examples/README.md'), 'utf8');
  const files = globSync('examples/*/*', { cwd: root });
  assert.ok(files.length >= 6);
  const missing = files.filter((path) => !page.includes(`(${path.slice('examples/'.length)})`));
  assert.deepEqual(missing, []);
});

test("no procedure deletes a data directory, and the one that copies it keeps the node's volumes", () => {
  for (const { path } of pages())
    assert.doesNotMatch(readFileSync(join(root, path), 'utf8'), /rm -rf? \/var\/lib\/serai\b(?!\/)/, path);
  const page = readFileSync(join(root, 'docs/guides/clients.md'), 'utf8');
  // Without the flag, the list has only the current namespace's volumes.
  const listings = page.match(/serai volume status[^`\n]*/g) ?? [];
  // Without the flag, tar maps owners by name, and containers lose access to their files.
  const archives = page.match(/\btar -.*/g) ?? [];
  assert.ok(listings.length > 0 && archives.length > 0);
  for (const command of listings) assert.match(command, / -namespace='\*'/);
  for (const command of archives) assert.match(command, / --numeric-owner /);
});
