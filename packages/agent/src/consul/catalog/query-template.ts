// SPDX-License-Identifier: MPL-2.0
// Prepared query templates, which match every name with a given prefix and interpolate parts of the name into their
// fields.

import type { PreparedQuery } from '@serai/api';
import type { RE2JS } from 're2js';
import { AppError, checkRegexSize, compileRe2, rejected500 } from '#base';

/** Maximum length in characters of the regular expression in a prepared query template. Longer ones are rejected. */
const maxPattern = 1_024;

/** Validates the template of a Consul prepared query. @throws AppError if it is invalid */
export function checkTemplate(query: PreparedQuery): void {
  const { Type: type, Regexp: pattern } = query.Template;
  if (type === '') return;
  if (type !== 'name_prefix_match') throw rejected500(`Bad template: Bad Template.Type '${type}'`);
  if (pattern.length > maxPattern)
    throw rejected500(`Bad template: Regexp is longer than ${maxPattern} characters`);
  renderQuery(query, query.Name);
}

/**
 * Fills in a Consul prepared query template for the name that was looked up. Queries that are not templates are
 * returned unchanged.
 */
export function renderQuery(query: PreparedQuery, name: string): PreparedQuery {
  if (query.Template.Type === '') return query;
  const values = valuesOf(query, name);
  const fill = (text: string): string =>
    text.replace(/\$\{((?:(?!\$\{)[^}])*)\}/g, (_, expression: string) => partOf(expression.trim(), values));
  const { Service: service, Template } = query;
  const tags = (service.Tags ?? []).map(fill);
  return {
    ...query,
    Service: {
      ...service,
      Service: fill(service.Service),
      Near: fill(service.Near),
      Tags: service.Tags && (Template.RemoveEmptyTags ? tags.filter((tag) => tag !== '') : tags),
      Failover: { ...service.Failover, Datacenters: service.Failover.Datacenters?.map(fill) ?? null },
      NodeMeta: filled(service.NodeMeta, fill),
      ServiceMeta: filled(service.ServiceMeta, fill),
    },
  };
}

function filled(map: Readonly<Record<string, string>> | null, fill: (text: string) => string) {
  return map && Object.fromEntries(Object.entries(map).map(([key, value]) => [key, fill(value)]));
}

interface Values {
  readonly full: string;
  readonly prefix: string;
  readonly suffix: string;
  readonly groups: readonly string[];
}

function valuesOf({ Name: prefix, Template }: PreparedQuery, full: string): Values {
  const base = { full, prefix, suffix: full.slice(prefix.length) };
  if (Template.Regexp === '') return { ...base, groups: [] };
  let pattern: RE2JS;
  try {
    checkRegexSize(Template.Regexp);
    pattern = compileRe2(Template.Regexp);
  } catch (error) {
    throw rejected500(`Bad template: Bad Regexp: ${AppError.from(error).message}`);
  }
  const found = pattern.matcher(full);
  if (!found.find()) return { ...base, groups: [] };
  const groups = Array.from({ length: found.groupCount() + 1 }, (_, i) => found.group(i) ?? '');
  return { ...base, groups };
}

function partOf(expression: string, { full, prefix, suffix, groups }: Values): string {
  switch (expression) {
    case 'name.full':
      return full;
    case 'name.prefix':
      return prefix;
    case 'name.suffix':
      return suffix;
    case 'agent.segment':
      return '';
    default: {
      const group = /^match\((\d{1,3})\)$/.exec(expression)?.[1];
      if (group === undefined) throw rejected500(`Bad template: unknown variable accessed: ${expression}`);
      return groups[Number(group)] ?? '';
    }
  }
}
