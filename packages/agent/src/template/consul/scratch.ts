// SPDX-License-Identifier: MPL-2.0
// consul-template's `scratch` function.

import { takes, textOf } from '../values/arguments.ts';
import { GoMap, GoStruct, type Value } from '../values/value.ts';

/** Creates the key-value store that `scratch` returns. It lasts for one rendering. */
export function scratchPad(): GoStruct {
  const values = new Map<string, Value>();
  const inMap = (key: Value): GoMap => {
    const name = textOf(key);
    if (!values.has(name)) values.set(name, new GoMap(new Map()));
    const map = values.get(name);
    if (!(map instanceof GoMap)) throw new Error('the key holds something that is not a map');
    return map;
  };
  const methods = {
    Key: takes(1, (key) => values.has(textOf(key))),
    Get: takes(1, (key) => values.get(textOf(key))),
    Set: takes(2, (key, value) => {
      values.set(textOf(key), value);
      return '';
    }),
    SetX: takes(2, (key, value) => {
      if (!values.has(textOf(key))) values.set(textOf(key), value);
      return '';
    }),
    MapSet: takes(3, (key, name, value) => {
      inMap(key).set(textOf(name), value);
      return '';
    }),
    MapSetX: takes(3, (key, name, value) => {
      const map = inMap(key);
      if (!map.has(textOf(name))) map.set(textOf(name), value);
      return '';
    }),
    MapValues: takes(1, (key) => {
      const map = values.get(textOf(key));
      return map instanceof GoMap ? [...map.entries.values()] : [];
    }),
  };
  return new GoStruct('*template.Scratch', new Map(), null, { methods });
}
