// SPDX-License-Identifier: MPL-2.0
// The secret options of a project's ingress middlewares. Tags are public, so they name an item of the project's variable
// instead, such as `@Ingress_web_login_users`, and the servers fill in its value for the ingress nodes. Pure.

import { hash } from 'node:crypto';
import type { Job } from '@serai/api';
import { mapGroups } from '../job-parts.ts';
import { impossibleHash } from './legacy.ts';

/** Number of characters that an item's name keeps of its service, middleware and option. A user name has up to 128. */
const keptNameLength = 30;

/** Whether a middleware's option is secret. Its dotted key ends with `<middleware>.<kind>.<option>`. */
export const isSecretMiddlewareOption = (key: string): boolean =>
  /\.basicauth\.users$|\.customrequestheaders\./.test(key);

/** Returns the variable key that a secret middleware option refers to, if any. It must start with `Ingress_`. */
export const routeItemKey = (value: string): string | undefined =>
  /^@(Ingress_\w+)$/.exec(value.replace(impossibleHash, ''))?.[1];

/** A tag that sets a secret option. */
interface SecretTag {
  readonly group: string;
  /** `<middleware>.<kind>.<option>` */
  readonly option: string;
  readonly value: string;
}

function parseSecretTag(group: string, tag: string): SecretTag | undefined {
  const [, option = '', value = ''] = /^ingress\.middleware\.([^=]+)=(.+)$/.exec(tag) ?? [];
  return isSecretMiddlewareOption(option) ? { group, option, value } : undefined;
}

/** Lists the tags of a job that set secret options, to a value or to a reference. */
export const secretTags = (job: Job): SecretTag[] =>
  (job.TaskGroups ?? []).flatMap(({ Name, Services }) =>
    (Services ?? []).flatMap(({ Tags }) => Tags ?? []).flatMap((tag) => parseSecretTag(Name, tag) ?? []),
  );

/** Lists those of a job's secret tags that show their values. */
export const plainSecretTags = (job: Job): SecretTag[] =>
  secretTags(job).filter(({ value }) => !routeItemKey(value));

const tagValueForItem = (key: string, option: string): string =>
  `@${key}${option.endsWith('.basicauth.users') ? impossibleHash : ''}`;

/** Returns a job whose secret middleware options refer to the variable keys that `keyFor` returns, if it has one. */
export function withRouteItems(job: Job, keyFor: (tag: SecretTag) => string | undefined): Job {
  const referring = (group: string, tag: string): string => {
    const secret = parseSecretTag(group, tag);
    const key = secret && keyFor(secret);
    return key ? `ingress.middleware.${secret.option}=${tagValueForItem(key, secret.option)}` : tag;
  };

  return mapGroups(job, (group) => {
    const Services = group.Services?.map((service) => ({
      ...service,
      Tags: service.Tags?.map((tag) => referring(group.Name, tag)) ?? null,
    }));
    return { ...group, Services: Services ?? null };
  });
}

/** Returns the name of the variable item for a secret tag. Its hash tells apart names such as `a-b` and `a_b`. */
function itemNameOf({ group, option }: SecretTag): string {
  const path = option.split('.');
  const words = [group, path[0], path.at(-1)].map((word) =>
    word?.replace(/\W/g, '_').slice(0, keptNameLength),
  );
  return ['Ingress', ...words, hash('sha256', `${group}/${option}`).slice(0, 6)].join('_');
}

/** Moves the values of secret options out of a job and its job file. A file that writes them in another way becomes ''. */
export function concealRoutes(
  given: Job,
  givenSource: string,
): { readonly job: Job; readonly source: string; readonly items: ReadonlyMap<string, string> } {
  const items = new Map<string, string>();
  let source = givenSource;

  const job = withRouteItems(given, (tag) => {
    const { option, value } = tag;
    // The job's names and meta are filled in only in tags.
    if (routeItemKey(value) || value.includes('${')) return undefined;

    // The services of one group may each define a middleware of this name.
    const base = itemNameOf(tag);
    const name = (items.get(base) ?? value) === value ? base : `${base}_${items.size}`;
    items.set(name, value);

    const written = JSON.stringify(`.${option}=${value}`).slice(1).replaceAll('%{', '%%{');
    source = source.includes(written)
      ? source.replace(written, () => `.${option}=${tagValueForItem(name, option)}"`)
      : '';
    return name;
  });
  return { job, source, items };
}
