// SPDX-License-Identifier: MPL-2.0
// Describes a kind of object to the shared list and form.

import { recordStrings as strings } from '../../strings/records.ts';

/**
 * One field of the web UI's generic form for editing objects such as namespaces, node pools and quotas, with the
 * conversions from and to its text.
 */
export interface RecordField<T> {
  readonly label: string;
  readonly get: (record: T) => string;
  /** Called only if the text was changed. @throws Error if the text is invalid */
  readonly set: (record: T, text: string) => T;
  readonly hint?: string;
  readonly lines?: number;
  /** Makes the field a drop-down list, with a label for each value. */
  readonly options?: Readonly<Record<string, string>>;
  /** Required, and shown only while the object is created. */
  readonly isFixed?: boolean;
}

/** How the web UI names, reads, saves and deletes one kind of configuration object, such as a namespace. */
export interface RecordKind<T extends { readonly ModifyIndex: number }> {
  readonly strings: {
    readonly noun: string;
    readonly none: string;
    readonly noneHint: string;
    readonly deleteHint: string;
  };
  /** Its kind in `/v1/operator/impact/change`, if other objects can depend on it. */
  readonly impact?: string;
  /** The name or ID by which the API addresses the object. */
  readonly idOf: (record: T) => string;
  /** The permission to change the object, in the syntax of `usePermissions`. */
  readonly permission: (id: string, action: 'write' | 'delete') => string;
  readonly blank: T;
  readonly fields: readonly RecordField<T>[];
  readonly read: (id: string) => Promise<T>;
  readonly save: (record: T) => Promise<unknown>;
  readonly remove: (id: string) => Promise<unknown>;
}

/**
 * Returns the name and description fields of the web UI's form for editing an object such as a namespace or node pool.
 */
export const nameFields = <
  T extends { readonly Name: string; readonly Description: string },
>(): RecordField<T>[] => [
  {
    label: strings.name,
    isFixed: true,
    get: ({ Name }) => Name,
    set: (record, text) => ({ ...record, Name: text.trim() }),
  },
  {
    label: strings.description,
    get: ({ Description }) => Description,
    set: (record, Description) => ({ ...record, Description }),
  },
];

/**
 * Returns the metadata field, with one `name=value` per line, of the web UI's form for editing an object such as a
 * namespace or node pool.
 */
export const metaField = <
  T extends { readonly Meta: Readonly<Record<string, string>> | null },
>(): RecordField<T> => ({
  label: strings.meta,
  hint: strings.metaHint,
  lines: 2,
  get: ({ Meta }) =>
    Object.entries(Meta ?? {})
      .map(([name, value]) => `${quoteIf(name, /^$|^["\s]|[=\r\n]|\s$/)}=${quoteIf(value, /^"|[\r\n]/)}`)
      .join('\n'),
  set: (record, text) => {
    const lines = text.split('\n').filter((line) => line.trim() !== '');
    return { ...record, Meta: Object.fromEntries(lines.map(parseMetaLine)) };
  },
});

/** Quotes text that would otherwise be read back as something else. */
const quoteIf = (text: string, ambiguous: RegExp): string =>
  ambiguous.test(text) ? JSON.stringify(text) : text;

function parseMetaLine(line: string): [name: string, value: string] {
  const [, name, value] = /^("(?:[^"\\]|\\.)*"\s*|[^"=][^=]*)=(.*)$/s.exec(line.trimStart()) ?? [];
  if (name === undefined || value === undefined) throw new Error(strings.notPair);
  return [unquote(name.trim()), unquote(value)];
}

function unquote(text: string): string {
  if (!text.startsWith('"')) return text;
  try {
    return String(JSON.parse(text));
  } catch (error) {
    throw new Error(strings.notQuoted(text), { cause: error });
  }
}

/** Parses the comma-separated names of a form field. */
export const commaList = (text: string): string[] =>
  text
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '');

/** Parses the whole number of a form field. @throws Error if it is anything else */
export function wholeNumber(text: string): number {
  if (!/^-?\d{1,12}$/.test(text.trim())) throw new Error(strings.notWhole);
  return Number(text);
}
