// SPDX-License-Identifier: MPL-2.0
// Generates docs/reference/configuration.md: every agent configuration key with its type, default and effect.

import { withoutEffect } from '../../packages/agent/src/config/compile/without-effect.ts';
import { type AnyField, agentShape, type Shape } from '../../packages/agent/src/config/index.ts';
import { compiledName } from '../../packages/agent/src/config/schema/field.ts';
import { keyNotes } from './key-notes.ts';
import { bytesText, durationText, type Sections, table } from './page.ts';
import { findKeyUse, type KeyUse } from './used-keys.ts';

/** One row of the configuration reference. */
export interface KeyRow {
  /** `client.host_volume.<name>.path` */
  readonly key: string;
  readonly type: string;
  readonly default: string;
  readonly use: 'yes' | 'no';
  readonly note: string;
}

interface KeyLocation {
  readonly key: string;
  /** The path in the compiled configuration. */
  readonly path: string;
  readonly use: KeyUse;
}

/** Returns a row for each key of the agent's configuration schema. */
export function configurationRows(): KeyRow[] {
  return rowsOf(agentShape, { key: '', path: '', use: findKeyUse() });
}

function rowsOf(shape: Shape, at: KeyLocation): KeyRow[] {
  return Object.entries(shape).flatMap(([name, field]) => {
    const place = { ...at, key: `${at.key}${name}`, path: `${at.path}${compiledName(name, field)}` };
    return fieldRows(field, place);
  });
}

function fieldRows(field: AnyField, at: KeyLocation): KeyRow[] {
  switch (field.kind) {
    case 'block':
      return rowsOf(field.shape, { ...at, key: `${at.key}.`, path: `${at.path}.` });
    case 'named': {
      if (field.hidden) return [];
      // Users name these entries, so their reads cannot be tracked. A key counts as used if it has a description.
      const inside = { ...at, key: `${at.key}.<name>.`, path: `${at.path}.*.` };
      const rows = rowsOf(field.shape, inside);
      const isUsed = at.use.used.has(at.path);
      return rows.map((row) => (isUsed && keyNotes[row.key] !== undefined ? { ...row, use: 'yes' } : row));
    }
    case 'opaque':
      return [{ key: at.key, type: 'block', default: '', use: useOf(at), note: keyNotes[at.key] ?? '' }];
    case 'value':
      return [
        {
          key: at.key,
          type: typeOf(field.suffix, field.default),
          default: defaultText(field.suffix, field.default),
          use: useOf(at),
          note: [keyNotes[at.key], boundsOf(field), field.notice?.(field.default)]
            .filter((each) => each !== undefined && each !== '')
            .join(' '),
        },
      ];
  }
}

function useOf({ path, use }: KeyLocation): KeyRow['use'] {
  return use.used.has(path) ? 'yes' : 'no';
}

function typeOf(suffix: string, initial: unknown): string {
  if (suffix === 'Ms') return 'duration';
  if (suffix === 'Bytes') return 'size';
  if (initial === null) return 'string, secret';
  if (Array.isArray(initial)) return 'list of strings';
  if (typeof initial === 'object') return 'map of strings';
  return { boolean: 'bool', number: 'number', string: 'string' }[typeof initial as string] ?? '';
}

function defaultText(suffix: string, initial: unknown): string {
  if (suffix === 'Ms') return initial === 0 ? '' : durationText(Number(initial));
  if (suffix === 'Bytes') return sizeText(Number(initial));
  if (initial === null || initial === '') return '';
  if (Array.isArray(initial)) return initial.map((each) => `\`${String(each)}\``).join(', ');
  if (typeof initial === 'object') return '';
  return `\`${String(initial)}\``;
}

/** Formats a size, in decimal units if it is a whole number of them. */
function sizeText(bytes: number): string {
  if (bytes === 0 || bytes % 1e6 !== 0) return bytesText(bytes);
  return bytes % 1e9 === 0 ? `${bytes / 1e9} GB` : `${bytes / 1e6} MB`;
}

/** Derives a description of a key's constraint from the error that its validator returns for an invalid value. */
function boundsOf(field: Extract<AnyField, { kind: 'value' }>): string {
  const wrong = { number: -1, string: '?' }[typeof field.default as string];
  const said = wrong === undefined ? undefined : field.check?.(wrong as never);
  if (said === undefined || !/^must (be|not)/.test(said)) return '';
  // Validators state the bounds of durations and sizes in milliseconds and bytes.
  const withUnit = (bound: string): string =>
    field.suffix === '' ? bound : defaultText(field.suffix, Number(bound));
  return `${said.replace(/^m/, 'M').replace(/(?<=at least )[1-9]\d*$/, withUnit)}.`;
}

/** Returns the generated sections of the configuration reference. */
export function configurationSections(): Sections {
  const groups = new Map<string, KeyRow[]>();
  for (const row of configurationRows()) {
    const [first, rest] = row.key.split('.');
    const block = rest === undefined ? '' : (first ?? '');
    groups.set(block, [...(groups.get(block) ?? []), row]);
  }
  const parts = [...groups].map(([block, rows]) => blockText(block, rows));
  return { keys: `\n${parts.join('\n\n')}\n` };
}

/** The section of one top-level block: the keys that work, then those that have no effect. */
function blockText(block: string, rows: readonly KeyRow[]): string {
  const working = rows
    .filter(({ use }) => use === 'yes')
    .map((row) => [`\`${row.key}\``, row.type, row.default, row.note]);
  const ignored = rows
    .filter(({ use }) => use === 'no')
    .map((row) => [`\`${row.key}\``, row.type, withoutEffect[row.key] ?? '']);
  const parts = [block === '' ? '## Top level' : `## \`${block}\``];
  if (working.length > 0) parts.push(table(['Key', 'Type', 'Default', 'Description'], working));
  if (ignored.length > 0) {
    parts.push(
      block === '' ? '### Top-level keys without effect' : `### Keys without effect in \`${block}\``,
      table(['Key', 'Type', 'Note'], ignored),
    );
  }
  return parts.join('\n\n');
}
