// SPDX-License-Identifier: MPL-2.0
// types, json, base64, units and runtime.

import { AppError } from '#base';
import { fromJson, toJson } from '../value/json.ts';
import { NativeFunction, NativeObject, typeOf, type Value } from '../value/value.ts';
import { type Import, objectOf, ofTexts } from './define.ts';

/** The last version of the language whose description this follows. */
const languageVersion = '0.40.0';

export const types: Import = () =>
  objectOf('types', {
    type_of: new NativeFunction('types.type_of', [1, 1], ([value = null]) => typeOf(value)),
  });

export const json: Import = () =>
  objectOf('json', {
    unmarshal: ofTexts('json.unmarshal', [1, 1], (caller, text = '') => {
      caller.charge(text.length >> 2);
      try {
        return fromJson(JSON.parse(text));
      } catch (error) {
        return caller.fail(`this is no JSON: ${AppError.from(error).message}`);
      }
    }),
    marshal: new NativeFunction('json.marshal', [1, 1], ([value = null], caller) => toJson(value, caller)),
    valid: ofTexts('json.valid', [1, 1], (caller, text = '') => {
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
  ofTexts(`base64.${name}`, [1, 1], (caller, text = '') => {
    if (encode) {
      const plain = Buffer.from(text).toString(encoding);
      return encoding === 'base64url' ? plain + '='.repeat((4 - (plain.length % 4)) % 4) : plain;
    }
    const alphabet = encoding === 'base64' ? /^[A-Za-z0-9+/\r\n]*={0,2}$/ : /^[A-Za-z0-9_\r\n-]*={0,2}$/;
    if (!alphabet.test(text) || text.replace(/[\r\n]/g, '').length % 4 !== 0)
      return caller.fail(`this is no ${encoding}`);
    return Buffer.from(text, encoding).toString();
  }),
];

const base64Fields = Object.fromEntries([
  coded('encode', 'base64', true),
  coded('decode', 'base64', false),
  coded('urlencode', 'base64url', true),
  coded('urldecode', 'base64url', false),
]);
export const base64: Import = () => objectOf('base64', base64Fields);

const unitFields = Object.fromEntries(
  ['kilobyte', 'megabyte', 'gigabyte', 'terabyte', 'petabyte'].map((name, i) => [
    name,
    1024n ** BigInt(i + 1),
  ]),
);
export const units: Import = () => objectOf('units', unitFields);

export const runtime: Import = () =>
  new NativeObject('runtime', (name) => (name === 'version' ? languageVersion : undefined));
