// SPDX-License-Identifier: MPL-2.0
// Which items of its variable a Compose project's job reads. A stored item never changes: a new value of the name
// `web__TOKEN` gets a key of its own, such as `web__TOKEN__v2`, so that a job version always has the same values. Pure.

import type { Job, Task, Template } from '@serai/api';
import { mapTasks, tasksOf } from '../job-parts.ts';
import { maxVariableBytes } from '../validate/variable.ts';
import { routeItemKey, secretTags, withRouteItems } from './route-items.ts';

/** Maximum size in bytes of the environments and secrets of all services of a Compose project together. */
export const maxProjectEnvironmentBytes = 256 * 1024;

/** Returns the path of a project's variable. */
export const projectVariablePath = (id: string): string => `nomad/jobs/${id}`;

/** Returns the name of a variable item from the key of one of its values: `web__TOKEN` for `web__TOKEN__v2`. */
export const unversionedKey = (key: string): string => key.replace(/__v\d+$/, '');

/** Starts the names of the items that hold the variables of one-off runs. No item of a Compose file is capitalized. */
export const runItemPrefix = 'Serai_run_';

/** Starts the name of a service's item that holds a file of one of its bind mounts. The file's path follows. */
export const mountedFileItemPrefix = 'file';

/** Whether an item holds a file of a bind mount, such as `web__file_app__env`. */
export const isMountedFileItem = (key: string): boolean => key.includes(`__${mountedFileItemPrefix}_`);

const itemPattern = /(?<=\{\{ \.)\w+/g;
const readsBinaryItem = (template: string): boolean => template.includes('| base64Decode');

/** Whether a template reads the project's variable in the converter's form: one `with nomadVar` block around everything. */
const isGeneratedTemplate = (job: Job, { EmbeddedTmpl: text }: Template): boolean =>
  text.trimStart().startsWith(`{{ with nomadVar "${projectVariablePath(job.ParentID || job.ID)}" }}`) &&
  text.match(/\{\{-? *(with|range)\b/g)?.length === 1;

/** Whether a job reads its variable in a handwritten template, whose keys can't be replaced. */
export const hasHandwrittenReader = (job: Job): boolean =>
  tasksOf(job).some(({ Templates }) =>
    Templates?.some(
      (each) =>
        each.EmbeddedTmpl.includes(`"${projectVariablePath(job.ID)}"`) &&
        (!isGeneratedTemplate(job, each) || /\{\{(-\s*)?\.\w/.test(each.EmbeddedTmpl)),
    ),
  );

/** A service's use of an item in the project's variable. `key` is the versioned `name` that stores the value. */
interface ItemUse {
  readonly service: string;
  readonly name: string;
  readonly key: string;
  /** The environment variable or middleware option that it sets, or undefined if it is a file. */
  readonly variable: string | undefined;
  /** Set for a secret that is stored in base64. */
  readonly isBinary?: true;
}

/** Lists the items of a project's variable that its services and their ingress routes read. */
export const itemUses = (job: Job): ItemUse[] => [...itemsReadByTemplates(job), ...itemsReadByRoutes(job)];

function itemsReadByRoutes(job: Job): ItemUse[] {
  return secretTags(job).flatMap(({ group, option, value }) => {
    const key = routeItemKey(value);
    return key ? { service: group, name: unversionedKey(key), key, variable: option } : [];
  });
}

function itemsReadByTemplates(job: Job): ItemUse[] {
  return tasksOf(job).flatMap(({ Name: service, Templates }) =>
    (Templates ?? [])
      .filter((template) => isGeneratedTemplate(job, template))
      .flatMap(({ EmbeddedTmpl, Envvars }) =>
        EmbeddedTmpl.split('\n').flatMap((line) => {
          const variable = Envvars ? line.split('=', 1)[0]?.trim() : undefined;
          return (line.match(itemPattern) ?? []).map((key) => ({
            service,
            name: unversionedKey(key),
            key,
            variable,
            ...(readsBinaryItem(line) && { isBinary: true as const }),
          }));
        }),
      ),
  );
}

/** Whether a task mounts an item that is stored in base64, given the item's name without a version. */
export const mountsBinaryItem = (task: Task | undefined, name: string): boolean =>
  (task?.Templates ?? []).some(
    ({ EmbeddedTmpl: text }) =>
      readsBinaryItem(text) && text.match(itemPattern)?.map(unversionedKey).includes(name),
  );

/** Maps each variable item that a job reads to the versioned key of its value, such as `web__TOKEN__v2`. */
export const bindingsOf = (job: Job | undefined): Map<string, string> =>
  new Map(job && itemUses(job).map(({ name, key }) => [name, key]));

/** Returns a job whose templates and routes read `keyFor(key)` instead of each variable key, unless that is undefined. */
export function withBindings(job: Job, keyFor: (key: string) => string | undefined): Job {
  const bound = (template: Template): Template =>
    isGeneratedTemplate(job, template)
      ? { ...template, EmbeddedTmpl: template.EmbeddedTmpl.replace(itemPattern, (key) => keyFor(key) ?? key) }
      : template;
  const boundTask = (task: Task): Task => ({ ...task, Templates: task.Templates?.map(bound) ?? null });
  return withRouteItems(mapTasks(job, boundTask), ({ value }) => {
    const key = routeItemKey(value);
    return key && keyFor(key);
  });
}

/** Returns a job that reads each item of its variable from the stored key that `keys` has for the item's name. */
export const withKeys = (job: Job, keys: ReadonlyMap<string, string>): Job =>
  withBindings(job, (key) => keys.get(unversionedKey(key)));

/** Returns why a project's variable can't hold these items, or undefined. A shared value counts once. */
export function environmentSizeError(items: ReadonlyMap<string, string>): string | undefined {
  const bytes = (texts: Iterable<string>): number => Buffer.byteLength([...texts].join(''));
  if (
    bytes(new Set(items.values())) <= maxVariableBytes &&
    bytes([...items].flat()) <= maxProjectEnvironmentBytes
  )
    return undefined;
  const [largest] = [...items].reduce((a, b) => (b[1].length > a[1].length ? b : a));
  return `the environment and secrets are limited to ${maxVariableBytes / 1024} KiB of distinct values, and ${maxProjectEnvironmentBytes / 1024} KiB for all services together. The largest is ${largest}: mount large values as files`;
}

/** Says how to supply a secret that a project's files have no value for. */
export function missingSecretError(
  name: string,
  { Namespace, ID }: Pick<Job, 'Namespace' | 'ID'>,
  hasVariable: boolean,
): string {
  const scope = ` -out=none -namespace ${Namespace}`;
  return `the secret ${name} has no value: add it as an item of the variable, as in "serai var ${hasVariable ? 'patch' : 'put'}${scope} ${projectVariablePath(ID)} ${name}=…"`;
}
