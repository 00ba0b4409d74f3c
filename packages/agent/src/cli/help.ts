// SPDX-License-Identifier: MPL-2.0
// Renders help from the command table and the flag declarations.

import { apiFlags } from './api-flags.ts';
import type { Command } from './command.ts';
import { shortcuts } from './command-list.ts';
import { type CommandEntry, groupSynopsis } from './command-table.ts';
import type { FlagSpec, FlagSpecs } from './flags.ts';

const textWidth = 78;

/** The sections of `serai -help`. Commands that none of them names are listed last. */
const sections: Readonly<Record<string, string>> = {
  'Get started': 'up join job compose ui',
  'Run workloads': 'alloc apply deployment eval fmt git image scaling var volume',
  'Connect services': 'consul ingress mesh network service',
  'Inspect and monitor': 'status attention top monitor notify agent-info',
  'Manage access and security': 'login context acl audit ca cert tls join-token sentinel vault',
  'Operate the cluster':
    'agent down reset backup restore config machine node server namespace quota operator plugin system import setup',
  'Shortcuts for job and alloc commands': Object.keys(shortcuts).join(' '),
};

/** Renders the output of `serai -help`. */
export function mainHelp(table: readonly CommandEntry[]): string {
  const rows = new Map<string, string>();
  for (const { name, synopsis, listed } of table) {
    const [word = name] = name.split(' ');
    if (listed && !rows.has(word)) rows.set(word, groupSynopsis(word) ?? synopsis);
  }
  const width = Math.max(...[...rows.keys()].map((name) => name.length));
  const named = Object.entries(sections).map(([title, names]) => [title, names.split(' ')] as const);
  const others = [...rows.keys()].filter((name) => !named.some(([, names]) => names.includes(name)));
  return [
    'Usage: serai [-version] [-help] [-autocomplete-(un)install] <command> [args]',
    ...[...named, ['Other commands', others] as const].map(
      ([title, names]) =>
        `${title}:\n${columns(names.map((name) => [name.padEnd(width), rows.get(name) ?? '']))}`,
    ),
  ].join('\n\n');
}

/** Renders the help of a command group, such as `serai job -help`. */
export function groupHelp(group: string, table: readonly CommandEntry[]): string {
  const rows = table
    .filter((entry) => entry.listed && entry.name.startsWith(`${group} `))
    .map((entry) => [entry.name.slice(group.length + 1), entry.synopsis] as const);
  return [
    `Usage: serai ${group} <subcommand> [options] [args]`,
    '',
    wrap(`${groupSynopsis(group) ?? `Commands for ${group}`}. Run a subcommand with -help for details.`, ''),
    '',
    'Subcommands:',
    columns(rows),
  ].join('\n');
}

/** Renders a command's usage, description and options. */
export function commandHelp(command: Command): string {
  const parts = [`Usage: serai ${command.usage}`, '', ...paragraphs(command.help)];
  if (command.usesApi) parts.push('', 'General Options:', '', flagHelp(apiFlags));
  if (Object.values(command.flags).some((flag) => !flag.hidden))
    parts.push('', 'Options:', '', flagHelp(command.flags));
  return parts.join('\n');
}

/** Rewraps each paragraph. Indented paragraphs (examples) are left as they are. */
function paragraphs(text: string): string[] {
  return text
    .trim()
    .split(/\n\s*\n/)
    .map((paragraph) => (paragraph.startsWith('    ') ? paragraph : wrap(paragraph, '')))
    .flatMap((paragraph, i) => (i === 0 ? [paragraph] : ['', paragraph]));
}

function flagHelp(specs: FlagSpecs): string {
  return Object.entries(specs)
    .filter(([, spec]) => !spec.hidden)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, spec]) => `  -${name}${valueHint(spec)}\n${wrap(helpText(spec), '    ')}`)
    .join('\n\n');
}

function valueHint(spec: FlagSpec): string {
  if (spec.kind === 'bool') return '';
  return `=<${spec.hint ?? { text: 'value', list: 'value', int: 'number', duration: 'duration' }[spec.kind]}>`;
}

function helpText(spec: FlagSpec): string {
  const repeated = spec.kind === 'list' ? ' May be given several times.' : '';
  const fallback =
    spec.default === undefined || spec.default === '' ? '' : ` Default: ${String(spec.default)}.`;
  return `${spec.help}${repeated}${fallback}`;
}

function wrap(text: string, indent: string): string {
  const lines: string[] = [];
  let line = indent;
  for (const word of text.trim().split(/\s+/)) {
    if (line.length + word.length + 1 > textWidth && line.trim() !== '') {
      lines.push(line.trimEnd());
      line = indent;
    }
    line += `${word} `;
  }
  lines.push(line.trimEnd());
  return lines.join('\n');
}

function columns(rows: readonly (readonly [string, string])[]): string {
  const width = Math.max(0, ...rows.map(([name]) => name.length));
  return rows.map(([name, text]) => `    ${name.padEnd(width + 4)}${text}`).join('\n');
}
