// SPDX-License-Identifier: MPL-2.0
// Reads the documentation pages for the tests that check them against the code.

import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './sources.ts';

export interface Page {
  /** The path relative to the repository root. */
  readonly path: string;
  readonly text: string;
  readonly lines: readonly string[];
}

export interface CodeBlock {
  readonly page: string;
  /** The number of the first line inside the block. */
  readonly line: number;
  /** The info string after the opening fence, such as `hcl task`. */
  readonly info: string;
  readonly text: string;
}

export interface CommandLine {
  readonly place: string;
  /** The arguments after `serai`. */
  readonly words: readonly string[];
}

export function pages(): Page[] {
  const paths = globSync('{*.md,docs/**/*.md,examples/**/*.md}', {
    cwd: root,
    exclude: ['docs/site/**'],
  }).sort();
  return paths.map((path) => {
    const text = readFileSync(join(root, path), 'utf8');
    return { path, text, lines: text.split('\n') };
  });
}

/** Returns the text of `docs/reference/<name>.md`, followed by the pages in `docs/reference/<name>/`. */
export function referenceText(name: string): string {
  const parts = globSync(`docs/reference/${name}/*.md`, { cwd: root }).sort();
  return [`docs/reference/${name}.md`, ...parts]
    .map((path) => readFileSync(join(root, path), 'utf8'))
    .join('\n');
}

export function codeBlocks(page: Page): CodeBlock[] {
  const blocks: CodeBlock[] = [];
  let open: { info: string; line: number; lines: string[] } | undefined;
  for (const [at, line] of page.lines.entries()) {
    const fence = /^\s*```(.*)$/.exec(line);
    if (!fence) open?.lines.push(line);
    else if (open) {
      blocks.push({ page: page.path, line: open.line, info: open.info, text: `${open.lines.join('\n')}\n` });
      open = undefined;
    } else open = { info: (fence[1] ?? '').trim(), line: at + 2, lines: [] };
  }
  return blocks;
}

/** Returns the `serai` invocations in non-HCL code blocks and in inline code. */
export function commandLines(page: Page): CommandLine[] {
  const found: CommandLine[] = [];
  for (const block of codeBlocks(page)) {
    const shell = /^(hcl|json|ts)\b/.test(block.info) ? '' : block.text.replaceAll(/\\\n\s*/g, ' ');
    // A shell block without prompts holds only commands. Elsewhere, a line without a prompt or a path may be output.
    const onlyCommands = /^(sh|shell)$/.test(block.info) && !/^\s*\$ /m.test(shell);
    for (const [at, line] of shell.split('\n').entries()) {
      const call = /^(?:\$ |# )?(?:sudo )?(?:\w+=\S+ )*(\.\/)?serai (.+)$/.exec(line.trim());
      if (!call || !(onlyCommands || call[1] !== undefined || /^[$#]|^sudo/.test(line.trim()))) continue;
      found.push({ place: `${page.path}:${block.line + at}`, words: wordsOf(call[2] ?? '') });
    }
  }
  const prose = page.text.replaceAll(/^\s*```[\s\S]*?^\s*```/gm, (block) => block.replaceAll(/[^\n]/g, ''));
  for (const match of prose.matchAll(/`(?:\w+=\S+ )*(?:\.\/)?serai ([^`]+)`/g)) {
    const line = prose.slice(0, match.index).split('\n').length;
    found.push({ place: `${page.path}:${line}`, words: wordsOf(match[1] ?? '') });
  }
  return found;
}

/** Splits a command line into words, up to a pipe, a redirection or a comment. Quoted text stays one word. */
function wordsOf(text: string): string[] {
  const words: string[] = [];
  for (const [word] of text.matchAll(/(?:[^\s'"]|'[^']*'|"[^"]*")+/g)) {
    if (/^(\||\|\||&&|>|>>|2>|&|;|#.*)$/.test(word)) break;
    words.push(word.replaceAll(/['"]/g, ''));
  }
  return words;
}

/** Returns the links that are not URLs, each split at `#` into a target and an anchor. */
export function links(page: Page): { readonly target: string; readonly anchor: string }[] {
  const prose = page.text.replaceAll(/^\s*```[\s\S]*?^\s*```/gm, '').replaceAll(/`[^`\n]*`/g, '');
  return Array.from(prose.matchAll(/\]\(([^)\s]+)\)/g), (match) => {
    const [target, anchor] = (match[1] ?? '').split('#');
    return { target: target ?? '', anchor: anchor ?? '' };
  }).filter(({ target }) => !/^[a-z]+:/.test(target));
}

/** Returns the anchors of a page's headings. Comments in code blocks are not headings. */
export function anchorsOf(page: Page): Set<string> {
  const headings = page.text
    .replaceAll(/^\s*```[\s\S]*?^\s*```/gm, '')
    .split('\n')
    .filter((line) => /^#{1,6} /.test(line));
  return new Set(
    headings.map((line) =>
      line
        .replace(/^#+ /, '')
        .toLowerCase()
        .replaceAll(/[^\w\- ]/g, '')
        .replaceAll(' ', '-'),
    ),
  );
}
