// SPDX-License-Identifier: MPL-2.0
// Finds the fields of a JSON file that decoding would drop. Pure.

import type { Schema } from '@serai/api';
import { closestMatch } from '#base';

/** Yields a message for each field of a JSON value that has content but is not in its schema. Names ignore case, as in Go. */
export function* unknownFieldMessages(schema: Schema, value: unknown, path = ''): Generator<string> {
  if (value === null || typeof value !== 'object') return;
  const of = schema.of?.();
  if (of && schema.kind === 'pointer') {
    yield* unknownFieldMessages(of, value, path);
    return;
  }
  const names = Object.keys(schema.fields ?? {});
  for (const [key, inner] of Object.entries(value)) {
    const place = path === '' ? key : `${path}.${key}`;
    const name = names.find((each) => each.toLowerCase() === key.toLowerCase());
    const known = name === undefined ? of : schema.fields?.[name];
    if (known) yield* unknownFieldMessages(known, inner, place);
    else if (schema.fields && inner) {
      const near = closestMatch(key, names);
      yield `the unknown field ${JSON.stringify(place)} is ignored${near === undefined ? '' : `; did you mean "${near}"?`}`;
    }
  }
}
