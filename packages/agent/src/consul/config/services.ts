// SPDX-License-Identifier: MPL-2.0
// Converts the services and checks in Consul configuration files to the HTTP API's format.

import { AppError } from '#base';
import { isPlainObject, type Plain, type PlainObject, parseConsul } from './read.ts';

/** Objects whose keys are user data and must not be renamed, in lowercase without underscores. */
const ownKeys = new Set(['meta', 'header', 'taggedaddresses', 'config']);

/** A service from a Consul configuration file, with the HTTP API's field names. */
export interface ConsulService {
  readonly Name: string;
  readonly ID?: string;
  readonly [key: string]: Plain | undefined;
}

/** Parses the service definitions in a Consul configuration file. @throws AppError `invalid` if there are none */
export function readConsulServices(file: { readonly name: string; readonly text: string }): ConsulService[] {
  const found = servicesOf(parseConsul(file).config);
  if (found.length === 0)
    throw new AppError('invalid', `${file.name} describes no service: write service { name = "…" }`);
  return found;
}

/** Returns the services under a Consul configuration's `service` and `services` keys. */
export function servicesOf(config: PlainObject): ConsulService[] {
  const listed = [config['service'], config['services']].flatMap((each) =>
    Array.isArray(each) ? each : [each],
  );
  return listed.filter(isPlainObject).map((service) => {
    const { Name, Check, Checks, ...rest } = apiObject(service);
    if (typeof Name !== 'string' || Name === '') throw new AppError('invalid', 'a service has no name');
    const checks = [Check, Checks]
      .flatMap((each) => (Array.isArray(each) ? each : [each]))
      .filter(isPlainObject);
    return {
      Name,
      ...rest,
      ...(checks.length > 0 ? { Checks: checks.map(ofService) } : {}),
    } as ConsulService;
  });
}

/** Renames a check's `ID` to `CheckID`, as the API requires inside a service. */
const ofService = ({ ID, ...check }: PlainObject): PlainObject =>
  ID === undefined ? check : { CheckID: ID, ...check };

/** Returns the checks under a Consul configuration's top-level `check` and `checks` keys. */
export function checksOf(config: PlainObject): PlainObject[] {
  const listed = [config['check'], config['checks']].flatMap((each) => (Array.isArray(each) ? each : [each]));
  return listed.filter(isPlainObject).map(apiObject);
}

/** `deregister_critical_service_after` → `DeregisterCriticalServiceAfter`; capitals beyond that don't matter to the API. */
function apiObject(value: PlainObject): PlainObject {
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => {
      const name = key
        .split('_')
        .map((word) => word.charAt(0).toUpperCase() + word.slice(1))
        .join('');
      const plain = name.toLowerCase();
      return [name === 'Id' ? 'ID' : name, ownKeys.has(plain) ? ownValue(plain, each) : inside(each)];
    }),
  );
}

function inside(value: Plain): Plain {
  if (isPlainObject(value)) return apiObject(value);
  return Array.isArray(value) ? value.map(inside) : value;
}

/** Of tagged addresses only the outer keys are the user's. */
function ownValue(key: string, value: Plain): Plain {
  if (key !== 'taggedaddresses' || !isPlainObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([tag, each]) => [tag, inside(each)]));
}
