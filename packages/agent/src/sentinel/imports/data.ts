// SPDX-License-Identifier: MPL-2.0
// types, json, base64, units and runtime.

import { AppError } from '#base';
import { fromJson, toJson } from '../value/json.ts';
import { NativeFunction, NativeObject, typeOf, type Value } from '../value/value.ts';
import { nativeObject, type PolicyImport, stringFunction } from './define.ts';

/** The Sentinel version whose specification this implementation follows. */
const languageVersion = '0.40.0';

/** The `types` module that Sentinel policies can import, which reports the type of a value. */
export const types: PolicyImport = () =>
  nativeObject('types', {
    type_of: new NativeFunction('types.type_of', [1, 1], ([value = null]) => typeOf(value)),
  });

/** The `json` module that Sentinel policies can import, which encodes and decodes JSON. */
export const json: PolicyImport = () =>
  nativeObject('json', {
    unmarshal: stringFunction('json.unmarshal', [1, 1], (caller, text = '') => {
      caller.charge(text.length >> 2);
      try {
        return fromJson(JSON.parse(text));
      } catch (error) {
        return caller.fail(`invalid JSON: ${AppError.from(error).message}`);
      }
    }),
    marshal: new NativeFunction('json.marshal', [1, 1], ([value = null], caller) => toJson(value, caller)),
    valid: stringFunction('json.valid', [1, 1], (caller, text = '') => {
      caller.charge(text.length >> 2);
      try {
        JSON.parse(text);
        return true;
      } catch {
        return false;
      }
    }),
  });

const coded = (name: string, encoding: 'base64' | 'base64url', encode: boolean): readonly [string, Value] => [
  name,
  stringFunction(`base64.${name}`, [1, 1], (caller, text = '') => {
    if (encode) {
      const plain = Buffer.from(text).toString(encoding);
      return encoding === 'base64url' ? plain + '='.repeat((4 - (plain.length % 4)) % 4) : plain;
    }
    const alphabet = encoding === 'base64' ? /^[A-Za-z0-9+/\r\n]*={0,2}$/ : /^[A-Za-z0-9_\r\n-]*={0,2}$/;
    if (!alphabet.test(text) || text.replace(/[\r\n]/g, '').length % 4 !== 0)
      return caller.fail(`invalid ${encoding}`);
    return Buffer.from(text, encoding).toString();
  }),
];

const base64Fields = Object.fromEntries([
  coded('encode', 'base64', true),
  coded('decode', 'base64', false),
  coded('urlencode', 'base64url', true),
  coded('urldecode', 'base64url', false),
]);
/** The `base64` module that Sentinel policies can import, which encodes and decodes base64. */
export const base64: PolicyImport = () => nativeObject('base64', base64Fields);

const unitFields = Object.fromEntries(
  ['kilobyte', 'megabyte', 'gigabyte', 'terabyte', 'petabyte'].map((name, i) => [
    name,
    1024n ** BigInt(i + 1),
  ]),
);
/** Sentinel's `units` import: byte size constants. */
export const units: PolicyImport = () => nativeObject('units', unitFields);

/** Sentinel's `runtime` import: the language version. */
export const runtime: PolicyImport = () =>
  new NativeObject('runtime', (name) => (name === 'version' ? languageVersion : undefined));
