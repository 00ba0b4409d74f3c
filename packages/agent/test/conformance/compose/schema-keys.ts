// SPDX-License-Identifier: MPL-2.0
// Lists the keys of the Compose specification's JSON schema.

import { fileURLToPath } from 'node:url';

/** Has one line per key: its path and its types. In a path, `*` is any name and `[]` an item of a list. */
export const composeKeysFile = fileURLToPath(new URL('keys.txt', import.meta.url));

interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly oneOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly patternProperties?: Readonly<Record<string, Schema>>;
}

/** Returns the contents of keys.txt for the text of compose-spec.json. */
export function composeKeysOf(schemaText: string): string {
  const root = JSON.parse(schemaText) as Schema;
  const formsOf = (schema: Schema): Schema[] => {
    if (schema.$ref === undefined) return [schema, ...(schema.oneOf ?? schema.anyOf ?? []).flatMap(formsOf)];
    const steps = schema.$ref.split('/').slice(1);
    return formsOf(steps.reduce((at, step) => (at as Record<string, Schema>)[step] ?? {}, root));
  };
  const linesOf = (schema: Schema, path: readonly string[]): string[] =>
    formsOf(schema).flatMap(({ properties = {}, patternProperties = {}, items }) => [
      ...Object.entries(properties).flatMap(([key, each]) => [
        `${[...path, key].join('.')} ${[...new Set(formsOf(each).flatMap(({ type = [] }) => type))].join()}`,
        ...linesOf(each, [...path, key]),
      ]),
      ...Object.entries(patternProperties).flatMap(([key, each]) =>
        key === '^x-' ? [] : linesOf(each, [...path, '*']),
      ),
      ...(items ? linesOf(items, [...path, '[]']) : []),
    ]);
  return `${linesOf(root, []).join('\n')}\n`;
}

/** Returns the schema that is embedded in Docker Compose's binary. */
export function embeddedSchema(binary: Buffer): string {
  const id = binary.indexOf('"$id": "compose_spec.json"');
  return binary.toString('utf8', binary.lastIndexOf('{', id), binary.indexOf('\n}', id) + 2);
}
