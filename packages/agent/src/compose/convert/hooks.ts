// SPDX-License-Identifier: MPL-2.0
// Converts a Compose service's `post_start` and `pre_stop` hooks to the task's blocks of those names. Pure.

import { formatDuration, hour, minute, parseDuration } from '@serai/api';
import { AppError } from '#base';
import {
  commandWords,
  isYamlTrue,
  keyValuePairs,
  mappingOf,
  scalarString,
  type YamlMapping,
} from '../read/values.ts';
import type { ServiceEnvironment } from './environment.ts';
import { attribute, block, type HclNode } from './hcl.ts';
import { rejection } from './key-warnings.ts';
import type { ComposeService, ServiceContext } from './service-context.ts';

/** How long a `post_start` hook may run. A release has its own deadline, which is usually shorter. */
const postStartNs = hour;
/** How long a `pre_stop` hook may run, unless `stop_grace_period` is longer. */
const preStopNs = 5 * minute;

const hooksIn = (section: YamlMapping, key: string): YamlMapping[] =>
  [section[key] ?? []].flat().map(mappingOf);

/**
 * Returns the blocks for a service's hooks. Values that may be secret are concealed: the job gets a reference to an environment
 * variable instead. Call this before `environment.toHcl`, which writes those variables.
 */
export function hookBlocks(
  { section }: ComposeService,
  context: ServiceContext,
  environment: ServiceEnvironment,
): HclNode[] {
  const graceNs = parseDuration(scalarString(section['stop_grace_period']) ?? '') ?? 0;
  const timeouts = { post_start: postStartNs, pre_stop: Math.max(preStopNs, graceNs) };
  return Object.entries(timeouts).flatMap(([key, timeoutNs]) =>
    hooksIn(section, key).map((hook, at) => {
      const hookIn = (own: YamlMapping): YamlMapping => hooksIn(own, key)[at] ?? {};
      const wordsIn = (own: YamlMapping): string[] => commandWords(hookIn(own)['command']);
      const noEarlierCommand = undefined;
      const [command, ...args] = environment.conceal(wordsIn, noEarlierCommand);
      if (!command)
        throw new AppError('invalid', `hook ${at + 1} of "${key}" has no command: write "- command: …"`);
      const variables = Object.entries(keyValuePairs(hook['environment'])).flatMap(([name, value]) => {
        const markedIn = (own: YamlMapping) => keyValuePairs(hookIn(own)['environment'])[name];
        if (value !== undefined) return [[name, environment.concealAlways(value, markedIn)] as const];
        const problem = `${name} in "${key}" has no value, and a hook can't unset a variable: write ${name}=\${${name}}`;
        context.findings.push(rejection(context, `${key}.environment.${name}`, problem));
        return [];
      });
      return block(
        key,
        [],
        [
          ...attribute('command', command),
          ...attribute('args', args),
          ...attribute('user', scalarString(hook['user'])),
          ...attribute('privileged', isYamlTrue(hook['privileged']) || undefined),
          ...attribute('work_dir', scalarString(hook['working_dir'])),
          ...attribute('env', Object.fromEntries(variables)),
          ...attribute('timeout', formatDuration(timeoutNs)),
        ],
      );
    }),
  );
}
