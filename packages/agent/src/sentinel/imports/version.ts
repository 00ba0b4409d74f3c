// SPDX-License-Identifier: MPL-2.0

import { AppError } from '#base';
import { compareVersions, parseVersion, parseVersionConstraint, type Version } from '#model';
import { type CallContext, NativeObject, type Value } from '../value/value.ts';
import { nativeObject, type PolicyImport, stringFunction } from './define.ts';

const comparisons: Readonly<Record<string, (sign: number) => Value>> = {
  greater_than: (sign) => sign > 0,
  greater_than_or_equals: (sign) => sign >= 0,
  less_than: (sign) => sign < 0,
  less_than_or_equals: (sign) => sign <= 0,
  equals: (sign) => sign === 0,
  compare: (sign) => BigInt(Math.sign(sign)),
};
const aliases: Readonly<Record<string, string>> = {
  gt: 'greater_than',
  gte: 'greater_than_or_equals',
  lt: 'less_than',
  lte: 'less_than_or_equals',
  eq: 'equals',
  cmp: 'compare',
  sat: 'satisfies',
};

/** Steps for parsing a version, in addition to one per character. */
const parseSteps = 20;

/** Sentinel's `version` import: parses and compares semantic versions. */
export const version: PolicyImport = () =>
  nativeObject('version', {
    new: stringFunction('version.new', [1, 1], (caller, text = '') => versionOf(text, parsed(caller, text))),
  });

function versionOf(text: string, own: Version): NativeObject {
  const fields: Readonly<Record<string, Value>> = {
    major: BigInt(own.segments[0] ?? 0),
    minor: BigInt(own.segments[1] ?? 0),
    patch: BigInt(own.segments[2] ?? 0),
    prerelease: own.prerelease,
    metadata: /\+(.*)$/.exec(text.trim())?.[1] ?? '',
    version: own.segments.join('.') + (own.prerelease === '' ? '' : `-${own.prerelease}`),
    string: text.trim(),
  };
  return new NativeObject('version', (given) => {
    const name = Object.hasOwn(aliases, given) ? (aliases[given] ?? given) : given;
    if (name === 'satisfies')
      return stringFunction('version.satisfies', [1, 1], (caller, constraint = '') =>
        satisfies(caller, text, constraint),
      );
    const judge = Object.hasOwn(comparisons, name) ? comparisons[name] : undefined;
    if (judge)
      return stringFunction(`version.${name}`, [1, 1], (caller, other = '') =>
        judge(compareVersions(own, parsed(caller, other))),
      );
    return Object.hasOwn(fields, name) ? fields[name] : undefined;
  });
}

function satisfies(caller: CallContext, text: string, constraint: string): boolean {
  caller.charge(parseSteps + text.length + constraint.length);
  try {
    return parseVersionConstraint(constraint, 'version').matches(text);
  } catch (error) {
    return caller.fail(AppError.from(error).message);
  }
}

function parsed(caller: CallContext, text: string): Version {
  caller.charge(parseSteps + text.length);
  return parseVersion(text) ?? caller.fail(`${JSON.stringify(text)} is not a version: write 1.2.3`);
}
