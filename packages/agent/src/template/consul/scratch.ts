// SPDX-License-Identifier: MPL-2.0
// consul-template's `scratch` function.

import { defineFunction, stringArg } from '../values/arguments.ts';
import { GoMap, GoStruct, type Value } from '../values/value.ts';

/** Creates the key-value store that the template function `scratch` returns. It lasts for one rendering. */
export function scratchPad(): GoStruct {
  const values = new Map<string, Value>();
  const inMap = (key: Value): GoMap => {
    const name = stringArg(key);
    if (!values.has(name)) values.set(name, new GoMap(new Map()));
    const map = values.get(name);
    if (!(map instanceof GoMap)) throw new Error('the key holds something that is not a map');
    return map;
  };
  const methods = {
    Key: defineFunction(1, (key) => values.has(stringArg(key))),
    Get: defineFunction(1, (key) => values.get(stringArg(key))),
    Set: defineFunction(2, (key, value) => {
      values.set(stringArg(key), value);
      return '';
    }),
    SetX: defineFunction(2, (key, value) => {
      if (!values.has(stringArg(key))) values.set(stringArg(key), value);
      return '';
    }),
    MapSet: defineFunction(3, (key, name, value) => {
      inMap(key).set(stringArg(name), value);
      return '';
    }),
    MapSetX: defineFunction(3, (key, name, value) => {
      const map = inMap(key);
      if (!map.has(stringArg(name))) map.set(stringArg(name), value);
      return '';
    }),
    MapValues: defineFunction(1, (key) => {
      const map = values.get(stringArg(key));
      return map instanceof GoMap ? [...map.entries.values()] : [];
    }),
  };
  return new GoStruct('*template.Scratch', new Map(), null, { methods });
}
