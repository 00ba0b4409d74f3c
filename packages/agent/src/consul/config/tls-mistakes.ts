// SPDX-License-Identifier: MPL-2.0
// Finds mistakes in Consul's `tls` block that would silently leave verification off.

import { closestMatch } from '#base';
import { isPlainObject, type Plain } from './read.ts';

const listeners = ['defaults', 'https', 'internal_rpc', 'grpc'];
const switches = ['verify_incoming', 'verify_outgoing', 'verify_server_hostname'];

/** Returns an error message for each misspelled key or invalid verification setting in Consul's `tls` block. */
export function tlsMistakes(tls: Plain | undefined): string[] {
  if (!isPlainObject(tls)) return [];
  return Object.entries(tls).flatMap(([listener, block]) => {
    if (!listeners.includes(listener))
      return [`invalid config key tls.${listener}: the tls block contains ${listeners.join(', ')}.`];
    return Object.entries(isPlainObject(block) ? block : {}).flatMap(([key, value]) => {
      const path = `tls.${listener}.${key}`;
      if (switches.includes(key))
        return /^(true|false|null)$/.test(String(value)) ? [] : [`${path} must be true or false.`];
      const meant = closestMatch(key, switches);
      return meant === undefined ? [] : [`invalid config key ${path}. Did you mean "${meant}"?`];
    });
  });
}
