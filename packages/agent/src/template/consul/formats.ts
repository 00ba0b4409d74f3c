// SPDX-License-Identifier: MPL-2.0
// JSON, YAML and TOML, read and written.

import { takes, takesTexts } from '../values/arguments.ts';
import { jsonText, parseJson } from '../values/json.ts';
import { type FunctionTable, GoMap } from '../values/value.ts';
import { tomlText } from './toml-writer.ts';
import { parseYaml } from './yaml-reader.ts';
import { yamlText } from './yaml-writer.ts';

const emptyMap = (): GoMap => new GoMap(new Map());

/** consul-template's functions that parse and serialize JSON, YAML and TOML. */
export const formatFunctions: FunctionTable = {
  parseJSON: takesTexts(1, (text = '') => (text === '' ? emptyMap() : parseJson(text))),
  parseYAML: takesTexts(1, (text = '') => (text === '' ? emptyMap() : parseYaml(text))),
  toJSON: takes(1, (value) => jsonText(value, { pretty: false, html: true })),
  toJSONPretty: takes(1, (value) => jsonText(value, { pretty: true, html: true })),
  toUnescapedJSON: takes(1, (value) => jsonText(value, { pretty: false, html: false })),
  toUnescapedJSONPretty: takes(1, (value) => jsonText(value, { pretty: true, html: false })),
  toYAML: takes(1, yamlText),
  toTOML: takes(1, tomlText),
};
