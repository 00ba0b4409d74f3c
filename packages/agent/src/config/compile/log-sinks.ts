// SPDX-License-Identifier: MPL-2.0
// Validates the client's `log_sink` blocks.

import { isLoopbackHost } from '#base';
import type { AgentSettings } from '../schema/agent.ts';
import type { ConfigProblems } from './problems.ts';

/** Checks that each `log_sink` block has an address that fits its type, and no key without effect. */
export function checkLogSinks({ client }: AgentSettings, problems: ConfigProblems): void {
  for (const [name, { type, address, caFile, authorization, namespaces }] of Object.entries(client.logSink)) {
    const key = `client.log_sink.${name}`;
    for (const namespace of namespaces.filter((each) => !/^[a-zA-Z0-9-]{1,128}$/.test(each)))
      problems.error(
        `${key}.namespaces`,
        `${JSON.stringify(namespace)} is not a namespace name; list exact names, or omit namespaces to ship all logs`,
      );
    const isSyslog = type === 'syslog';
    const form = isSyslog ? /^(tcp|tls):\/\/[^/@?#]+:\d+$/ : /^https?:\/\/[^/@?#]+(\/.*)?$/;
    const url = form.test(address) ? URL.parse(address) : null;
    if (!url) {
      const expected = isSyslog
        ? 'tcp://host:port or tls://host:port'
        : 'an http or https URL without a password';
      problems.error(`${key}.address`, `the address of a log_sink of type "${type}" must be ${expected}`);
      continue;
    }
    if (isSyslog && authorization)
      problems.error(`${key}.authorization`, 'authorization requires type = "otlp"');
    if (['tls:', 'https:'].includes(url.protocol)) continue;
    if (caFile !== '') problems.error(`${key}.ca_file`, 'ca_file requires a tls:// or https:// address');
    if (isLoopbackHost(url.hostname)) continue;
    if (authorization && !isSyslog)
      problems.error(
        `${key}.authorization`,
        'authorization would cross the network unencrypted: use https://',
      );
    else
      problems.warning(
        `${key}.address`,
        `task logs are sent to ${url.host} unencrypted: use ${isSyslog ? 'tls' : 'https'}://`,
      );
  }
}
