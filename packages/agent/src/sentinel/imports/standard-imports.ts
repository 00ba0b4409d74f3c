// SPDX-License-Identifier: MPL-2.0
// The table of standard imports.

import { collection } from './collection.ts';
import { base64, json, runtime, types, units } from './data.ts';
import { decimal } from './decimal.ts';
import type { PolicyImport } from './define.ts';
import { lists } from './lists.ts';
import { maps } from './maps.ts';
import { sockaddr } from './sockaddr.ts';
import { strings } from './strings.ts';
import { time } from './time.ts';
import { version } from './version.ts';

/** The modules that every Sentinel policy can import, by import path. None of them performs I/O. */
export const standardImports: ReadonlyMap<string, PolicyImport> = new Map([
  ['base64', base64],
  ['collection', collection],
  ['collection/lists', lists],
  ['collection/maps', maps],
  ['decimal', decimal],
  ['json', json],
  ['runtime', runtime],
  ['sockaddr', sockaddr],
  ['strings', strings],
  ['time', time],
  ['types', types],
  ['units', units],
  ['version', version],
]);
