// SPDX-License-Identifier: MPL-2.0
// Converts the `x-serai-backup` key of Compose volumes to the `backup` blocks of the services that write to them. Pure.

import { AppError } from '#base';
import { backupModes, backupRecipes } from '#model';
import {
  commandWords,
  isCutCommand,
  isMultilineCommand,
  isYamlMapping,
  mappingOf,
  scalarString,
  type YamlMapping,
} from '../read/values.ts';
import type { ServiceEnvironment } from './environment.ts';
import { attribute, block, type HclNode } from './hcl.ts';
import type { ServiceContext } from './service-context.ts';
import { declaredMounts, volumeLabelOf } from './volumes.ts';

const extension = 'x-serai-backup';
const scalarKeys = [
  'recipe',
  'mode',
  'max_pause',
  'interval',
  'stall_timeout',
  'may_shrink',
  'skip_rehearsal',
];
const commandKeys = ['dump_command', 'restore_command'];
const knownKeys = [...scalarKeys, ...commandKeys, 'service'];

const invalid = (volume: string, problem: string): AppError =>
  new AppError('invalid', `"${extension}" of the volume ${volume} ${problem}`);

const isDump = (policy: YamlMapping): boolean => Boolean(policy['recipe'] ?? policy['dump_command']);

/** Returns the `backup` block of a service's task, if it needs one. @throws AppError if a policy is invalid */
export function backupBlock(context: ServiceContext, environment: ServiceEnvironment): HclNode[] {
  const { file, serviceName } = context;
  if (Object.hasOwn(file.services[serviceName] ?? {}, extension))
    throw new AppError('invalid', `"${extension}" belongs on a volume in the top-level "volumes"`);
  const running = context.earlier?.get(serviceName)?.task?.Backup;
  const policies = Object.entries(file.volumes).flatMap(([volume, declared]) => {
    const policy = policyOf(volume, mappingOf(declared));
    if (!policy || !servicesOf(volume, policy, context).includes(serviceName)) return [];
    const label = volumeLabelOf(volume, context);
    const before = [running, ...(running?.ForVolumes ?? [])].find((each) => each?.Volume === label);
    const marked = mappingOf(mappingOf(context.marked.volumes[volume])[extension]);
    const command = (key: string, earlier: readonly string[] | null | undefined): readonly HclNode[] =>
      attribute(
        key,
        environment.concealBeside(commandWords(policy[key]), () => commandWords(marked[key]), earlier ?? []),
      );
    const body = [
      ...scalarKeys.flatMap((key) => attribute(key, scalarString(policy[key]))),
      ...command('dump_command', before?.DumpCommand),
      ...command('restore_command', before?.RestoreCommand),
    ];
    return [{ label, body }];
  });
  const [first, ...others] = policies;
  if (!first) return [];
  const nested = others.map(({ label, body }) => block('for_volume', [label], body));
  return [block('backup', [], [...attribute('volume', first.label), ...first.body, ...nested])];
}

/** The values of its keys are validated with the job. */
function policyOf(volume: string, declared: YamlMapping): YamlMapping | undefined {
  const misspelled = Object.keys(declared).find((key) => /^x-serai.?back/.test(key) && key !== extension);
  if (misspelled) throw invalid(volume, `is misspelled as "${misspelled}"`);
  const given = declared[extension];
  if (given === undefined) return undefined;
  if ((declared['driver'] ?? 'local') !== 'local' || declared['driver_opts'])
    throw invalid(volume, 'has no effect: volumes with "driver" or "driver_opts" are not backed up');
  if (!isYamlMapping(given)) {
    const word = scalarString(given) ?? '';
    if (backupRecipes.includes(word)) return { recipe: word };
    if (backupModes.includes(word)) return { mode: word };
    throw invalid(volume, `must be a mapping, or one of ${[...backupRecipes, ...backupModes].join(', ')}`);
  }
  for (const [key, value] of Object.entries(given)) {
    if (!knownKeys.includes(key))
      throw invalid(volume, `has the unknown key "${key}": use ${knownKeys.join(', ')}`);
    if (!(commandKeys.includes(key) ? commandWords(value)[0] : scalarString(value)))
      throw invalid(volume, `needs a value for "${key}"`);
    // The command may hold a password, so it is not quoted.
    if (commandKeys.includes(key) && (isCutCommand(value) || isMultilineCommand(value)))
      throw invalid(
        volume,
        `has a "${key}" with ; & | < > or a line break, but it runs without a shell. Write it as [sh, -c, "…"], or as a list of its arguments. If it was released like this, earlier backups and restores may be incomplete: back up again after the next release`,
      );
  }
  return given;
}

/** Returns the services whose tasks get a volume's policy. A dump runs in only one. */
function servicesOf(volume: string, policy: YamlMapping, { services, file }: ServiceContext): string[] {
  const writes = (service: YamlMapping): boolean =>
    declaredMounts(service, file.services).some(
      ({ type, source, readOnly }) => type === 'volume' && source === volume && !readOnly,
    );
  const writers = services.filter(({ section }) => writes(section)).map(({ name }) => name);
  const named = scalarString(policy['service']);
  const isAmbiguous = writers.length > 1 && isDump(policy);
  if (named ? writers.length > 0 && !writers.includes(named) : isAmbiguous)
    throw invalid(volume, `needs "service" to name the one that runs its dump: ${writers.join(' or ')}`);
  return writers.filter((name) => !named || name === named);
}
